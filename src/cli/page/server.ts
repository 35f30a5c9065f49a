/** The HTTP server of the page. */
import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { thrownText } from '../../errors/short-text.ts';
import { isCalled, readNumbered } from '../inventory/ids.ts';
import type { Drawings } from './drawings.ts';
import { cookieFor, type Door, refusalOf } from './guards.ts';
import { type Place, readPlace } from './place.ts';
import type { FoundView, Source } from './source.ts';
import { zipped } from './stream.ts';
import type { Watch } from './watch.ts';

export interface Pages {
  readonly door: Door;
  readonly source: Source;
  readonly watch: Watch;
  readonly drawings: Drawings;
  /** The folder with the files of the browser. */
  readonly files: URL;
}

const FILES: Readonly<Record<string, string>> = {
  'page.html': 'text/html',
  'plex.woff2': 'font/woff2',
  ...Object.fromEntries(
    ['page', 'panels', 'cluster', 'drawing', 'small'].map((name) => [`${name}.css`, 'text/css']),
  ),
  ...Object.fromEntries(
    [
      'page',
      'live',
      'markup',
      'words',
      'cluster',
      'mesh',
      'drawing',
      'panels',
      'kind',
      'instance',
    ].map((name) => [`${name}.js`, 'text/javascript']),
  ),
};

/** Nothing from elsewhere, and no script or style inside the markup: text from users stays text. */
const POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "font-src 'self'",
  "connect-src 'self'",
  'img-src data:',
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join('; ');

const HEADERS = {
  'content-security-policy': POLICY,
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
  'cache-control': 'no-store',
};

/** Each open tab has one; hidden tabs have none. */
const MAX_STREAMS = 64;

export function pageServer(pages: Pages): Server {
  let streams = 0;
  const server = createServer((request, response) => {
    const [path = '', query] = (request.url ?? '').split('?', 2);
    const asked = { path, query: new URLSearchParams(query) };
    const cookie = cookieFor(pages.door, request.headers.host, asked.query);
    const refusal = refusalOf(pages.door, request.method, {
      ...request.headers,
      ...(cookie === null ? {} : { cookie }),
    });
    if (refusal) return end(response, refusal.status, 'text/plain', refusal.text);
    // The token leaves the address, which people may show to others.
    if (cookie !== null) {
      return end(response, 303, 'text/plain', '', { 'set-cookie': cookie, location: '/' });
    }
    if (path !== '/live') {
      answer(pages, asked, response).catch((error: unknown) => {
        end(response, 503, 'text/plain', thrownText(error));
      });
      return;
    }
    if (streams >= MAX_STREAMS) return end(response, 503, 'text/plain', 'Too many open pages.');
    streams += 1;
    response.on('close', () => {
      streams -= 1;
    });
    follow(pages.watch, readPlace(asked.query), request, response);
    return;
  });
  return server;
}

function follow(watch: Watch, place: Place, request: IncomingMessage, response: ServerResponse) {
  const isZipped = /\bgzip\b/.test(request.headers['accept-encoding'] ?? '');
  const encoding = isZipped ? { 'content-encoding': 'gzip' } : {};
  response.writeHead(200, { ...HEADERS, 'content-type': 'text/event-stream', ...encoding });
  response.flushHeaders();
  if (request.method === 'HEAD') response.end();
  else response.on('close', watch.follow(place, isZipped ? zipped(response) : response));
}

interface Asked {
  readonly path: string;
  readonly query: URLSearchParams;
}

async function answer(pages: Pages, { path, query }: Asked, response: ServerResponse) {
  const { source, drawings, files } = pages;
  const name = path === '/' ? 'page.html' : path.slice(1);
  const type = Object.hasOwn(FILES, name) ? FILES[name] : undefined;
  if (type) return end(response, 200, type, readFileSync(new URL(name, files)));
  if (name === 'chart') {
    const width = (['narrow', 'wide'] as const).find((each) => query.has(each)) ?? null;
    const machine = query.get('machine') ?? '';
    return json(response, await drawings.of(machine, width, await source.counts()));
  }
  if (name === 'find') {
    const place = await find(source, query.get('id') ?? '');
    return place ? json(response, place) : end(response, 404, 'text/plain', NOT_FOUND);
  }
  end(response, 404, 'text/plain', 'There is no such page.');
}

const NOT_FOUND = 'No instance has this id now. It may have ended.';

/** The place of an instance, given by its key, as `KIND/KEY`, or as the page names it. */
async function find(source: Source, text: string): Promise<Place | undefined> {
  const id = text.trim();
  if (id === '') return undefined;
  const [kind, key] = [id.split('/')[0], id.slice(id.indexOf('/') + 1)];
  const machines = ['entity', 'actor', 'node'].map((type) => `${type}:${kind}`);
  const asked = [source.find(id), ...(key === id ? [] : [source.find(key, { machines })])];
  const answers = await Promise.allSettled([...asked, findActor(source, id)]);
  const [row] = answers.flatMap((answer) => (answer.status === 'fulfilled' ? answer.value : []));
  const failed = answers.find((answer) => answer.status === 'rejected');
  if (row === undefined && failed) throw failed.reason;
  return (
    row && { machine: row.machine, key: row.key, ...(row.node === null ? {} : { node: row.node }) }
  );
}

/** `cart 16`, as in lists, or `cart/16@web`, as in commands. */
async function findActor(source: Source, id: string): Promise<readonly FoundView[]> {
  const numbered = readNumbered(id.replace(/ (?=\d+(?:@|$))/, '/'));
  if (!numbered) return [];
  const { kind, number, at } = numbered;
  const views = await source.find(number, { machines: [`actor:${kind}`] });
  return views.filter(({ node }) => at === undefined || isCalled(node ?? '', at));
}

function json(response: ServerResponse, value: unknown): void {
  if (value === undefined) return end(response, 404, 'text/plain', 'The cluster has none.');
  end(response, 200, 'application/json', JSON.stringify(value));
}

function end(
  response: ServerResponse,
  status: number,
  type: string,
  body: string | Uint8Array,
  more: Readonly<Record<string, string>> = {},
): void {
  const isText = type.startsWith('text/');
  const headers = { ...HEADERS, 'content-type': isText ? `${type}; charset=utf-8` : type, ...more };
  response.writeHead(status, headers).end(body);
}
