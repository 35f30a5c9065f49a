// The sidebar of the site, in the order of the map, docs/README.md.
import { readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { HOME, MAP, manualPages, sitePathOf } from './sources.mjs';

const isIndex = (page) => /^docs\/.+\/README\.md$/.test(page);

/** A section for each heading of the map. A page that the map omits joins others of its folder. */
export function sidebar() {
  const sections = sectionsOfMap();
  const further = { text: 'Further pages', pages: [] };
  for (const page of omittedPages()) {
    const isBeside = (other) => posix.dirname(other) === posix.dirname(page);
    (sections.find(({ pages }) => pages.some(isBeside)) ?? further).pages.push(page);
  }
  return [...sections, further]
    .filter(({ pages }) => pages.length > 0)
    .map(({ text, pages }, at) => ({ text, collapsed: at > 0, items: pages.map(itemOf) }));
}

/** The pages of docs/ that neither the map lists, nor a README.md that it lists. */
export function omittedPages() {
  const listed = new Set([HOME, MAP, ...sectionsOfMap().flatMap(({ pages }) => pages)]);
  return manualPages().filter((page) => !listed.has(page));
}

function sectionsOfMap() {
  const [, ...sections] = readFileSync(MAP, 'utf8').split(/^## /m);
  return sections.map((text) => ({ text: text.split('\n')[0], pages: listedIn(MAP, text) }));
}

/** The pages that a text links to. A folder's README.md brings the pages that it lists. */
function listedIn(page, text) {
  const links = [...text.matchAll(/\]\((?!\w+:)([^)#]+\.md)\)/g)];
  const pages = links.map(([, href]) => posix.join(posix.dirname(page), href));
  const withListed = (each) => {
    if (page !== MAP || !isIndex(each)) return each;
    const isBeside = (other) => posix.dirname(other) === posix.dirname(each);
    return [each, ...listedIn(each, readFileSync(each, 'utf8')).filter(isBeside)];
  };
  return [...new Set(pages.flatMap(withListed))];
}

function itemOf(page) {
  const [, title] = /^# (.+)$/m.exec(readFileSync(page, 'utf8')) ?? [];
  if (!title) throw new Error(`${page} needs a title`);
  const text = isIndex(page) ? 'Overview' : title.replaceAll('`', '');
  return { text, link: `/${sitePathOf(page).replace(/(?:index)?\.md$/, '')}` };
}
