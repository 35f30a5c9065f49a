/** examples/agent with `useChat` in Chromium, on real processes and PostgreSQL. */
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import { connect, createServer as createProxy, type Socket } from 'node:net';
import type { Page } from 'playwright-core';
import { describe, expect, onTestFinished, test } from 'vitest';
import { replaced, sourceOf } from '../manual/programs/load-source.ts';
import { frameworkProject } from '../package/framework-project.ts';
import { packedTarball } from '../package/packed.ts';
import { describeBrowser, openBrowser } from '../support/browser.ts';
import { freePort } from '../support/free-port.ts';
import { describePostgres } from '../support/postgres-server.ts';
import { copyExample, LONG, PACKAGE_FILE } from './agent-project.ts';
import { failNext, picture } from './pages.ts';

const FIRST_WRITE_WINS = `
  import { pool, services } from './services.ts';
  const save = (content) =>
    services.transcript.save('ann:1', { turn: 1, position: 0 }, { role: 'user', content });
  console.log(JSON.stringify([await save('a\\0'), await save('b')].map(({ content }) => content)));
  await pool.end();`;

async function agent() {
  const app = await frameworkProject(packedTarball().path, 'module', PACKAGE_FILE);
  copyExample(app.folder);
  const { build } = JSON.parse(sourceOf(PACKAGE_FILE)).scripts;
  await app.run(...`node_modules/esbuild/bin/${build}`.split(' '));
  const startInstance = async () => {
    const port = await freePort();
    app.env.PORT = `${port}`;
    const program = app.start(['main.ts']);
    await program.until(/The agent is at/);
    return { port, program };
  };
  return { ...app, startInstance };
}

async function openPage(port: number): Promise<Page> {
  const browser = await openBrowser();
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  page.setDefaultTimeout(60_000);
  const errors: Error[] = [];
  page.on('pageerror', (error) => errors.push(error));
  onTestFinished(() => expect(errors).toEqual([]));
  // Chromium says that it is offline on a machine that has only loopback.
  await page.addInitScript("Object.defineProperty(navigator, 'onLine', { value: true })");
  await page.goto(`http://127.0.0.1:${port}`);
  return page;
}

/**
 * A fake model provider, whose responses the test writes. Each call records the port of the app
 * instance that made it.
 */
async function provider() {
  const calls: { from: number; response: ServerResponse }[] = [];
  const port = await freePort();
  const server = createServer(({ url = '' }, response) => {
    calls.push({ from: Number(url.slice(1)), response });
  }).listen(port, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  const script = `async function* (_, signal) {
    const { body } = await fetch('http://127.0.0.1:${port}/' + process.env.PORT, { signal });
    yield* body.pipeThrough(new TextDecoderStream());
  }`;
  const call = async (index: number) => {
    await expect.poll(() => calls.length).toBeGreaterThan(index);
    return calls[index] ?? expect.unreachable();
  };
  return { calls, call, model: `mockModel(${script})` };
}

/** A load balancer that sends everything to the instance that the test chooses. */
async function balancer(first: number) {
  let target = first;
  const sockets: Socket[] = [];
  const port = await freePort();
  const server = createProxy((outer) => {
    const inner = connect(target, '127.0.0.1');
    outer.pipe(inner).pipe(outer);
    inner.on('error', () => outer.destroy());
    outer.on('error', () => inner.destroy());
    sockets.push(outer, inner);
  });
  await once(server.listen(port, '127.0.0.1'), 'listening');
  const switchTo = (next: number) => {
    target = next;
    for (const socket of sockets.splice(0)) socket.destroy();
  };
  onTestFinished(() => {
    server.close();
    switchTo(0);
  });
  return { port, switchTo };
}

const button = (page: Page, name: string) => page.getByRole('button', { name });
const shown = (page: Page) =>
  page.locator('article p, article output, [role=alert]').allTextContents();
const expectShown = (page: Page, ...texts: string[]) =>
  expect.poll(() => shown(page)).toEqual(texts);
const untilIdle = (page: Page) => expect.poll(() => button(page, 'Stop').isDisabled()).toBe(true);

const UNSENT = 'If your message is not shown above, send it again.';
const expectStatus = (page: Page, ...texts: string[]) =>
  expect.poll(() => page.locator('p[role=status]').allTextContents()).toEqual(texts);

async function say(page: Page, text: string) {
  await page.getByLabel('Message').fill(text);
  await button(page, 'Send').click();
}

describe('the agent example', () => {
  describePostgres('on PostgreSQL', () => {
    describeBrowser('in Chromium', () => {
      test(
        'keeps a streamed answer across page reloads, kill -9 of the process that generates it, and a click on Stop',
        LONG,
        async () => {
          const [app, model] = [await agent(), await provider()];
          const services = sourceOf('examples/agent/services.ts');
          app.write('services.ts', replaced(services, 'mockModel(demo)', model.model));
          const [a, b] = [await app.startInstance(), await app.startInstance()];
          const front = await balancer(a.port);
          const page = await openPage(front.port);

          await say(page, 'Tell a story');
          const first = await model.call(0);
          const [owner, other] = first.from === a.port ? [a, b] : [b, a];
          first.response.write('Once upon');
          await expectShown(page, 'Tell a story', 'Once upon');
          front.switchTo(other.port);
          await page.reload();
          await expectShown(page, 'Tell a story', 'Once upon');
          first.response.write(' a time');
          await expectShown(page, 'Tell a story', 'Once upon a time');
          front.switchTo(owner.port);
          first.response.write(', there was');
          await expectShown(page, 'Tell a story', 'Once upon a time, there was');

          owner.program.child.kill('SIGKILL');
          await owner.program.exit();
          front.switchTo(other.port);
          const second = await model.call(1);
          expect(second.from).toBe(other.port);
          second.response.write('Long ago');
          await expectShown(page, 'Tell a story', 'Long ago');
          await say(page, 'Another');
          await expectShown(page, 'Tell a story', 'Long ago', 'Another');
          second.response.end(', a "<b>" met a 🐉.\nThe end.');
          const story = ['Tell a story', 'Long ago, a "<b>" met a 🐉.\nThe end.', 'Another'];
          await expectShown(page, ...story);

          const third = await model.call(2);
          third.response.write('Far away');
          await expectShown(page, ...story, 'Far away');
          const aborted = once(third.response, 'close');
          await button(page, 'Stop').click();
          await aborted;
          await untilIdle(page);
          await page.reload();
          await expectShown(page, ...story, 'Far away');
          expect(model.calls).toHaveLength(3);
        },
      );

      test(
        'shows the results of parallel tool calls, and still asks for a pending approval after a reload',
        LONG,
        async () => {
          const app = await agent();
          const { port, program } = await app.startInstance();
          const page = await openPage(port);

          await say(page, 'Where is my parcel?');
          const searched = [
            ...['Where is my parcel?', 'Let me search your orders and our manuals.'],
            ...['The orders have 2 matches.', 'The manuals have 2 matches.'],
            'Here is the outcome. The orders have 2 matches. The manuals have 2 matches.',
          ];
          await expectShown(page, ...searched);
          await untilIdle(page);
          await say(page, 'A refund, please');
          const offered = [...searched, 'A refund, please', 'I can refund 20 EUR, if you approve.'];
          await button(page, 'Approve').waitFor();
          await page.reload();
          await expectShown(page, ...offered);
          await button(page, 'Approve').waitFor();
          expect(program.stdout).not.toContain('refund');
          await failNext(page, 'ask', 'timeout', 'maybe');
          await say(page, 'Lost');
          await expectStatus(page, UNSENT);
          await failNext(page, 'ask', 'forbidden', 'no');
          await button(page, 'Deny').click();
          await expectShown(page, ...offered, 'The request failed: forbidden (delivered: no)');
          // The second click is refused, which the page must not show as a failure.
          await button(page, 'Approve').evaluate((approve) => {
            for (const _ of [1, 2]) Object(approve).click();
          });
          const refunded = '20 EUR were refunded.';
          await expectShown(page, ...offered, refunded, `Here is the outcome. ${refunded}`);
          expect(program.stdout.match(/refund of 20 EUR/g)).toHaveLength(1);

          const saves = await app.run('--input-type=module', '--eval', FIRST_WRITE_WINS);
          expect(JSON.parse(saves.stdout)).toEqual(['a\0', 'a\0']);
          program.child.kill('SIGTERM');
          expect(await program.exit(), program.log).toBe(0);
          expect(program.stderr).toBe('');
          await expectStatus(page, UNSENT, 'Reconnecting…');
          await picture(page, 'agent-reconnecting');
        },
      );
    });
  });
});
