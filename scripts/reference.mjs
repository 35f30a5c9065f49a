// `npm run docs:reference`: writes docs/reference/ from the comments of the source, with TypeDoc,
// and from the files in reference/rules/.
// With `--check` it writes nothing, and fails for a page that is out of date.
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { flag, readOptions } from '../harness/options.mjs';
import { Packages } from '../harness/packages.mjs';
import { Model } from './reference/model.mjs';
import { pagesOf, withAnchors } from './reference/pages.mjs';
import { readRules, withRules } from './reference/rules.mjs';

/** TypeDoc needs the compiler's API, which TypeScript 7 lacks. So it has a folder of its own. */
const TOOLS = ['typedoc@0.28.20', 'typedoc-plugin-markdown@4.14.2', 'typescript@6.0.3'];
const FOLDER = 'docs/reference';

process.chdir(fileURLToPath(new URL('..', import.meta.url)));
const { check } = readOptions({ check: flag });

const pages = await generate();
if (check) {
  const names = new Set([...readdirSync(FOLDER), ...pages.keys()]);
  const stale = [...names].filter((name) => pages.get(name) !== textOf(join(FOLDER, name)));
  if (stale.length > 0) console.error(`out of date: ${stale.join(', ')}: npm run docs:reference`);
  process.exitCode = stale.length > 0 ? 1 : 0;
} else {
  rmSync(FOLDER, { recursive: true, force: true });
  mkdirSync(FOLDER);
  for (const [name, text] of pages) writeFileSync(join(FOLDER, name), text);
}

/** The text of each page, by the name of its file. */
async function generate() {
  const packages = new Packages(join(process.cwd(), '.tmp/reference'));
  const problem = packages.has(...TOOLS) ? null : packages.install(...TOOLS);
  if (problem !== null) throw new Error(`TypeDoc cannot be installed: ${problem}`);
  const { load } = await import(packages.importer());
  const typedoc = await load('typedoc');
  const markdown = await load('typedoc-plugin-markdown');
  const modules = modulesOf(JSON.parse(readFileSync('package.json', 'utf8')));
  const out = mkdtempSync(join(tmpdir(), 'chartmesh-reference-'));
  const app = await typedoc.Application.bootstrapWithPlugins({
    ...JSON.parse(readFileSync(new URL('reference/typedoc.json', import.meta.url), 'utf8')),
    plugin: [markdown.load],
    entryPoints: [...modules.keys()],
    out,
  });
  const model = new Model(typedoc, app.converter, modules);
  const targets = new Map();
  app.renderer.on(typedoc.Renderer.EVENT_END, () => {
    const { router } = app.renderer;
    for (const each of router.getLinkTargets()) {
      // The URL of a member has the anchor of its owner too, but a link to that member does not.
      const url = router.getFullUrl(each).replace(/#.*#/, '#');
      targets.set(url, each.getFriendlyFullName().split('.').slice(1));
    }
  });
  try {
    const project = await app.convert();
    model.arrange();
    await app.generateOutputs(project);
    const texts = pagesOf(model, (name) => textOf(join(out, `${name}.md`)));
    return withRules(withAnchors(texts, targets), readRules());
  } finally {
    rmSync(out, { recursive: true });
  }
}

/** The name under which programs import each source file. */
function modulesOf({ name, exports }) {
  const modules = Object.entries(exports).filter(([, files]) => files.types);
  return new Map(
    modules.map(([path, files]) => [
      files.types.replace(/^\.\/dist(.*)\.d\.ts$/, 'src$1.ts'),
      path.replace('.', name),
    ]),
  );
}

function textOf(file) {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return null;
  }
}
