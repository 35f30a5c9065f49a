/** Runs in the browser, on the page that server.ts has rendered. */
import { createElement } from 'react';
import { hydrateRoot } from 'react-dom/client';
import type { FirstState } from '../../../src/client/index.ts';
import { App, type ShopClient } from './app.ts';

declare const document: { querySelector(selector: string): Element };
declare const first: readonly FirstState[];
/** From probe.ts. */
declare const client: ShopClient;

const root = hydrateRoot(document.querySelector('main'), createElement(App, { client, first }));
const show = (ids: readonly string[]) =>
  root.render(createElement(App, { client, first: [], ids }));
Object.assign(globalThis, { show });
