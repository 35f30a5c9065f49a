// The configuration of VitePress. scripts/site.mjs copies this folder beside the pages.
import { readFileSync } from 'node:fs';
import { sections } from './sections.mjs';

const sidebar = JSON.parse(readFileSync(new URL('../sidebar.json', import.meta.url), 'utf8'));

/** The anchors of GitHub, so that a link works in the repository and on the site. */
const slugify = (heading) =>
  heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N} _-]/gu, '')
    .replaceAll(' ', '-');

function extend({ renderer: { rules } }) {
  // Vue would evaluate `{{ }}` in text.
  for (const name of ['text', 'code_inline']) {
    const render = rules[name];
    rules[name] = (...args) => render(...args).replaceAll('{', '&#123;');
  }
  const { fence, image, table_open: table } = rules;
  rules.image = (tokens, at, ...rest) => {
    if (tokens[at].attrGet('src').includes('charts/')) tokens[at].attrSet('class', 'chart');
    return image(tokens, at, ...rest);
  };
  // Names, types and descriptions do not fit side by side, so the styles stack them.
  rules.table_open = (tokens, at, ...rest) => {
    const [, second, third] = tokens.slice(at, at + 12).filter(({ type }) => type === 'inline');
    if (second?.content !== 'Type' || !third) return table(tokens, at, ...rest);
    return `<table class="members${third.content === 'Default' ? ' defaults' : ''}">`;
  };
  rules.fence = (tokens, at, ...rest) =>
    tokens[at].info === 'mermaid'
      ? `<Diagram code="${encodeURIComponent(tokens[at].content)}" />`
      : fence(tokens, at, ...rest);
}

// biome-ignore lint/style/noDefaultExport: VitePress reads the default export.
export default {
  title: 'chartmesh',
  description: 'A cluster of XState statecharts for Node.js',
  head: [['link', { rel: 'icon', href: '/logo.svg' }]],
  metaChunk: true,
  markdown: {
    // The pages are plain Markdown, in which `<T>` and `{ key }` are text.
    html: false,
    linkify: false,
    attrs: { disable: true },
    anchor: { slugify },
    // The comments of the default dark theme have too little contrast.
    theme: { light: 'github-light', dark: 'github-dark-default' },
    config: (markdown) => markdown.use(extend).use(sections),
  },
  vite: { build: { chunkSizeWarningLimit: 2_000 } },
  themeConfig: {
    logo: '/logo.svg',
    sidebar,
    nav: [
      { text: 'Tutorial', link: '/start/tutorial' },
      { text: 'Manual', link: '/manual' },
      { text: 'Recipes', link: '/recipes/' },
      { text: 'Reference', link: '/reference/' },
    ],
    search: {
      provider: 'local',
      options: {
        detailedView: true,
        miniSearch: {
          searchOptions: {
            combineWith: 'AND',
            // The guide comes before the reference, whose long tables match most words.
            boostDocument: (id) => (/^\/(?:start|entities|cluster|production)\//.test(id) ? 2 : 1),
          },
        },
      },
    },
  },
};
