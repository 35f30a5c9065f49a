// The files from which VitePress builds the site: docs/, and whatever its pages link to outside it.
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { posix } from 'node:path';

export const HOME = 'docs/home.md';
export const MAP = 'docs/README.md';

/**
 * The home page becomes the site's index, so docs/README.md, the table of contents, gets another
 * name.
 */
const MOVED = { [HOME]: 'index.md', [MAP]: 'manual.md' };
const HOME_SETTINGS = '---\nlayout: home\npageClass: home-page\nsearch: false\n---\n\n';

const IMAGE = /\.(?:png|svg|jpg|gif)$/;
const LANGUAGES = {
  '.mjs': 'js',
  '.ts': 'ts',
  '.tsx': 'tsx',
  '.json': 'json',
  '.sql': 'sql',
  '.yml': 'yaml',
  '.yaml': 'yaml',
};

/** If a folder has more files than this, its page lists their names without their contents. */
const MAX_SHOWN_FILES = 12;

export const manualPages = () =>
  readdirSync('docs', { recursive: true })
    .filter((name) => name.endsWith('.md'))
    .map((name) => `docs/${name}`)
    .sort();

/** The place of a file or folder of the repository among the sources of the site. */
export function sitePathOf(path) {
  if (Object.hasOwn(MOVED, path)) return MOVED[path];
  // VitePress reads brackets as parameters of a route, and skips names that begin with a dot.
  const placed = path.startsWith('docs/') ? path.slice('docs/'.length) : `repository/${path}`;
  const safe = placed.replace(/[[\]]|(?<=\/)\./g, '_');
  if (IMAGE.test(path)) return safe;
  return safe.endsWith('.md') ? safe.replace(/README\.md$/, 'index.md') : `${safe}.md`;
}

/** The content of each source of the site, by its path. */
export function siteFiles() {
  const files = new Map();
  const paths = new Set([...manualPages(), 'README.md']);
  // The loop also visits the paths that it adds.
  for (const path of paths) {
    if (IMAGE.test(path)) files.set(sitePathOf(path), readFileSync(path));
    else if (path === HOME) files.set(sitePathOf(path), HOME_SETTINGS + relinked(path, paths));
    else if (path.endsWith('.md')) files.set(sitePathOf(path), relinked(path, paths));
    else files.set(sitePathOf(path), codePage(path));
  }
  return files;
}

/** A page without its comments, and with links to places in the site. Adds their targets. */
function relinked(page, paths) {
  const link = (href) => {
    const linked = posix.join(posix.dirname(page), decodeURI(href)).replace(/\/$/, '');
    if (!existsSync(linked)) throw new Error(`${page} links to ${href}, which does not exist`);
    const target = existsSync(`${linked}/README.md`) ? `${linked}/README.md` : linked;
    paths.add(target);
    const relative = posix.relative(posix.dirname(sitePathOf(page)), sitePathOf(target));
    return `](./${relative}`;
  };
  const parts = /^ *(```+).*?^ *\1$|(<!--.*?-->)|\]\((?!\w+:)([^)#\s]+)/gms;
  return readFileSync(page, 'utf8').replace(parts, (whole, _fence, comment, href) => {
    if (comment) return '';
    return href ? link(href) : whole;
  });
}

/** The site has no address of the repository to link to, so it shows the code itself. */
function codePage(path) {
  const head = `---\nsearch: false\nprev: false\nnext: false\n---\n\n# \`${path}\`\n\n`;
  if (!statSync(path).isDirectory()) return head + fenced(path);
  const files = filesIn(path);
  const nameOf = (file) => `\`${posix.relative(path, file)}\``;
  const shown = (file) =>
    files.length > MAX_SHOWN_FILES || IMAGE.test(file)
      ? `- ${nameOf(file)}`
      : `## ${nameOf(file)}\n\n${fenced(file)}`;
  return head + files.map(shown).join('\n');
}

function filesIn(folder) {
  return readdirSync(folder, { withFileTypes: true })
    .filter(({ name }) => !name.startsWith('.') && name !== 'node_modules')
    .flatMap((each) =>
      each.isDirectory() ? filesIn(`${folder}/${each.name}`) : `${folder}/${each.name}`,
    );
}

function fenced(file) {
  const fence = '`'.repeat(6);
  return `${fence}${LANGUAGES[posix.extname(file)] ?? 'text'}\n${readFileSync(file, 'utf8').trimEnd()}\n${fence}\n`;
}
