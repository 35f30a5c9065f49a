// VitePress checks links to pages. This also checks anchors, the sidebar and images.
import { existsSync, readdirSync, readFileSync } from 'node:fs';

const ORIGIN = 'http://site.invalid';

/** Each link of the built site that leads nowhere, as `page: link`. */
export function deadLinks(folder) {
  const names = readdirSync(folder, { recursive: true }).filter((name) => name.endsWith('.html'));
  const pages = new Map(
    names.map((name) => [`/${name}`, readFileSync(`${folder}/${name}`, 'utf8')]),
  );
  const isDead = (page, link) => {
    const { origin, pathname, hash } = new URL(link, ORIGIN + page);
    if (origin !== ORIGIN) return false;
    const target = decodeURI(pathname).replace(/\/$/, '/index.html');
    if (!pages.has(target)) return !existsSync(folder + target);
    return hash !== '' && !pages.get(target).includes(` id="${decodeURIComponent(hash.slice(1))}"`);
  };
  return [...pages].flatMap(([page, html]) => {
    const links = [...html.matchAll(/<(?:a|img)\b[^>]*? (?:href|src)="([^"]+)"/g)];
    const distinct = [...new Set(links.map(([, link]) => link))];
    return distinct.filter((link) => isDead(page, link)).map((link) => `${page}: ${link}`);
  });
}
