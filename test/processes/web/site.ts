/** Two processes on one SQLite file behind a gateway, and a browser. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { type BuildOptions, build } from 'esbuild';
import type { Browser, BrowserContext, Page } from 'playwright-core';
import { expect, onTestFinished } from 'vitest';
import type { ContextFrom } from 'xstate';
import { connect } from '../../../src/client/index.ts';
import { openBrowser } from '../../support/browser.ts';
import { freePort } from '../../support/free-port.ts';
import { Program } from '../../support/program.ts';
import type { order } from '../../web/orders.ts';
import { Gateway } from './gateway.ts';
import type { Api, ServerOptions } from './server.ts';

const pathOf = (name: string) => fileURLToPath(new URL(name, import.meta.url));

async function bundle(name: string, options: BuildOptions = { write: false }): Promise<string> {
  const built = await build({ entryPoints: [pathOf(name)], bundle: true, ...options });
  return built.outputFiles?.[0]?.text ?? '';
}

export class Server {
  readonly port: number;
  readonly #script: string;
  readonly #options: Omit<ServerOptions, 'version'>;
  #program: Program | undefined;

  constructor(script: string, options: Omit<ServerOptions, 'version'>) {
    this.port = options.port;
    this.#script = script;
    this.#options = options;
  }

  get url(): string {
    return `http://127.0.0.1:${this.port}`;
  }

  async start(version: ServerOptions['version'] = 1): Promise<void> {
    this.#program = new Program([this.#script, JSON.stringify({ ...this.#options, version })]);
    await this.#program.until(/ready/);
  }

  /** Resolves with the exit code, or with the signal. */
  async stop(signal: 'SIGKILL' | 'SIGTERM'): Promise<unknown> {
    this.#program?.child.kill(signal);
    return this.#program?.exit();
  }

  async call(action: 'stored' | 'forget' | 'ban', argument: string): Promise<unknown> {
    return (await fetch(`${this.url}/${action}/${argument}`)).json();
  }
}

export type Site = Awaited<ReturnType<typeof openSite>>;

/** `onEnd` gets a cleanup function for each resource, as soon as the resource exists. */
export async function openSite(onEnd: (undo: () => unknown) => void) {
  // Inside the checkout, where the bundle finds its packages.
  mkdirSync(pathOf('../../../.tmp'), { recursive: true });
  const folder = mkdtempSync(pathOf('../../../.tmp/web-'));
  onEnd(() => rmSync(folder, { recursive: true }));
  const script = `${folder}/server.mjs`;
  const [probe, hydrate] = await Promise.all([
    bundle('probe.ts'),
    bundle('hydrate.ts'),
    bundle('server.ts', { outfile: script, platform: 'node', format: 'esm', packages: 'external' }),
  ]);

  const listen = async (gateway: Gateway) => {
    onEnd(() => gateway.close());
    return gateway.listen();
  };
  const [friend, stranger] = [await listen(new Gateway()), await listen(new Gateway())];
  const newServer = async () => {
    const ports = { port: await freePort(), nodePort: await freePort() };
    const server = new Server(script, { ...ports, file: `${folder}/db`, friend: friend.url });
    onEnd(() => server.stop('SIGKILL'));
    return server;
  };
  const servers = [await newServer(), await newServer()] as const;
  const ports = servers.map(({ port }) => port);
  const gateway = await listen(new Gateway(ports, { '/hydrate.js': hydrate }));
  const browser: Browser = await openBrowser();
  onEnd(() => browser.close());
  await Promise.all(servers.map((server) => server.start()));

  const logIn = (profile: BrowserContext, user: string) =>
    profile.addCookies([{ name: 'user', value: user, url: gateway.url, sameSite: 'Lax' }]);
  /** A direct client for an order, which bypasses the gateway and its faults. */
  const direct = (key: string, user = 'ann') =>
    connect<Api>(`${servers[0].url}/api`, { headers: () => ({ token: user }) }).entity(
      'orders',
      key,
    );
  let placed = 0;

  return {
    servers,
    gateway,
    friend: friend.url,
    stranger: stranger.url,
    logIn,
    direct,
    stored: (key: string) => servers[1].call('stored', key) as Promise<ContextFrom<typeof order>>,

    async place(cents = 0, user = 'ann'): Promise<string> {
      placed += 1;
      const key = `o-${placed}`;
      await direct(key, user).create({ cents });
      return key;
    },

    /** The browser of one user, until the end of the test. No script of its pages may throw. */
    async profile(user: string): Promise<BrowserContext> {
      const profile = await browser.newContext();
      const errors: unknown[] = [];
      profile.setDefaultTimeout(60_000);
      profile.on('weberror', (error) => errors.push(error.error()));
      onTestFinished(async () => {
        await profile.close();
        expect(errors).toEqual([]);
      });
      await logIn(profile, user);
      await profile.addInitScript(probe);
      return profile;
    },

    async tab(profile: BrowserContext, url = `${gateway.url}/blank`): Promise<Page> {
      const page = await profile.newPage();
      await page.goto(url);
      return page;
    },
  };
}
