// `npm run docs:site`: builds the manual as a site with search into .tmp/site, and fails for a dead
// link. With `--serve` it then shows the site on a port of 127.0.0.1.
import { cpSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { flag, readOptions } from '../harness/options.mjs';
import { Packages } from '../harness/packages.mjs';
import { deadLinks } from './site/dead-links.mjs';
import { sidebar } from './site/sidebar.mjs';
import { siteFiles } from './site/sources.mjs';

/** Only the site needs these, so they have a folder of their own, like TypeDoc. */
const TOOLS = ['vitepress@1.6.4', 'vite@5.4.21', 'vue@3.5.49', 'mermaid@13.0.0'];

process.chdir(fileURLToPath(new URL('..', import.meta.url)));
const { serve } = readOptions({ serve: flag });

const tools = resolve('.tmp/site-tools');
/** Inside the folder of the tools, from which the pages import Vue. */
const sources = `${tools}/sources`;
const outDir = resolve('.tmp/site');

const packages = new Packages(tools);
const problem = packages.has(...TOOLS) ? null : packages.install(...TOOLS);
if (problem !== null) throw new Error(`VitePress cannot be installed: ${problem}`);
const { load } = await import(packages.importer());

rmSync(sources, { recursive: true, force: true });
cpSync('scripts/site/vitepress', `${sources}/.vitepress`, { recursive: true });
cpSync(`${tools}/node_modules/mermaid/dist/mermaid.min.js`, `${sources}/public/mermaid.min.js`);
cpSync('scripts/site/vitepress/logo.svg', `${sources}/public/logo.svg`);
// The site has the font of the console.
for (const name of ['plex.woff2', 'plex-license.txt']) {
  cpSync(`src/console/browser/styles/${name}`, `${sources}/public/${name}`);
}
for (const [path, content] of [...siteFiles(), ['sidebar.json', JSON.stringify(sidebar())]]) {
  mkdirSync(dirname(`${sources}/${path}`), { recursive: true });
  writeFileSync(`${sources}/${path}`, content);
}
await (await load('vitepress')).build(sources, { outDir });

const dead = deadLinks(outDir);
if (dead.length > 0) {
  console.error(`dead links:\n${dead.join('\n')}`);
  process.exitCode = 1;
} else if (serve) {
  const { preview } = await load('vite');
  const server = await preview({
    ...{ root: sources, configFile: false, appType: 'mpa' },
    ...{ build: { outDir }, preview: { host: '127.0.0.1' } },
  });
  console.log(`The site is at ${server.resolvedUrls.local[0]}`);
} else {
  console.log('The site is in .tmp/site. To see it: npm run docs:site -- --serve');
}
