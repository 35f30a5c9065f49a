/** examples/answers, in Chromium and under load. Each cluster also has a node of the last release. */
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { buildSync } from 'esbuild';
import type { Page } from 'playwright-core';
import { describe, expect, onTestFinished, test } from 'vitest';
import { blockOf, everyBlockOf } from '../../harness/manual/blocks.ts';
import { describeLastRelease } from '../compatibility/release.ts';
import { replaced, sourceOf } from '../manual/programs/load-source.ts';
import { describeBrowser, openBrowser } from '../support/browser.ts';
import { freePort } from '../support/free-port.ts';
import { describeNginx, startNginx } from '../support/nginx.ts';
import type { Program } from '../support/program.ts';
import { LONG } from './agent-project.ts';
import { answersProject, startAnswers } from './answers-project.ts';
import { picture } from './pages.ts';

const CHAT = sourceOf('examples/answers/chat.ts');
const SLOTS = 50;
const END = 'event: end\ndata: [DONE]\n\n';
const range = (length: number) => [...Array(length).keys()];

test('the code blocks of the recipe are excerpts of the example, whose server has at most 145 lines', () => {
  for (const block of everyBlockOf('docs/recipes/answers.md', 'ts')) {
    const [, file = '', code = ''] = /^\/\/ (\S+)\n(.+)$/s.exec(block) ?? [];
    expect(sourceOf(`examples/answers/${file}`)).toContain(code);
  }
  const server = ['chat', 'gateway', 'node'].map((name) => sourceOf(`examples/answers/${name}.ts`));
  expect(server.join('').trimEnd().split('\n').length).toBeLessThanOrEqual(145);
});

async function openTabs() {
  const browser = await openBrowser();
  onTestFinished(() => browser.close());
  return async (url: string) => {
    const tab = await browser.newPage();
    await tab.goto(url);
    return tab;
  };
}

async function expectShown(tabs: readonly Page[], text: string, status: string) {
  for (const tab of tabs) {
    const shown = async () => [await tab.textContent('#text'), await tab.textContent('#status')];
    await expect.poll(shown).toEqual([text, status]);
  }
}

function ask(url: string, prompt: string, id = randomUUID(), signal: AbortSignal | null = null) {
  const messages = prompt
    ? [{ id: prompt, role: 'user', parts: [{ type: 'text', text: prompt }] }]
    : [];
  const [headers, body] = [
    { 'content-type': 'application/json' },
    JSON.stringify({ id, messages }),
  ];
  return fetch(`${url}/api/chat`, { method: 'POST', headers, body, signal });
}

/** Returns a function that reads on until the body contains a string, and returns all so far. */
function readerOf({ body }: Response) {
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
  let text = '';
  return async (wanted: string) => {
    while (!text.includes(wanted)) {
      const read = await reader?.read();
      if (!read || read.done) throw new Error(`the body has ended without ${wanted}: ${text}`);
      text += read.value;
    }
    return text;
  };
}

/** An open call would hold the stop for two minutes, which is longer than `exit` waits. */
async function expectCleanExit(program: Program, code: 0 | 'SIGTERM' = 'SIGTERM') {
  expect(await program.exit(), program.log).toBe(code);
  expect(program.stderr).not.toMatch(/CHARTMESH_(DRAIN_TIMEOUT|REQUESTS_CUT_OFF|WEB_FAILED)/);
}

function expectCleanStop(program: Program, code?: 0) {
  program.child.kill('SIGTERM');
  return expectCleanExit(program, code);
}

function buildPage(cwd: string): void {
  const entryPoints = ['page/index.html', 'page/main.ts'];
  const page = { entryPoints, outdir: join(cwd, 'dist'), loader: { '.html': 'copy' } } as const;
  buildSync({ ...page, absWorkingDir: cwd, bundle: true });
}

/** Starts two replicas and a gateway. */
async function startPair() {
  const [answers, port] = [await startAnswers(), await freePort()];
  buildPage(answers.cwd);
  const replicas = [
    await answers.start('chat.ts', 'chat-1'),
    await answers.start('chat.ts', 'chat-2'),
  ];
  const startGateway = () => answers.start('gateway.ts', 'gateway', port);
  const gateway = await startGateway();
  return { ...answers, replicas, gateway, startGateway, url: `http://127.0.0.1:${port}` };
}

/** The class behind `useChat`, with the SDK's default ids and its default request. */
const CHAT_CLIENT = `
  import { AbstractChat, DefaultChatTransport } from 'ai';
  const state = {
    status: 'ready',
    messages: [],
    snapshot: (value) => structuredClone(value),
    pushMessage: (message) => (state.messages = [...state.messages, message]),
    replaceMessage: (index, message) => (state.messages = state.messages.with(index, message)),
  };
  const transport = new DefaultChatTransport({ api: process.argv[2] + '/api/chat' });
  const chat = new AbstractChat({ state, transport, onError: console.error });
  const print = () =>
    console.log(chat.messages.map(({ parts }) => parts.map(({ text }) => text).join('')).join());
  for (const text of ['one', 'two', 'three']) await chat.sendMessage({ text });
  await chat.resumeStream();
  print();
  await chat.regenerate();
  print();`;

/** `front` gets the ports of the old and the new gateway, and returns the address for browsers. */
async function survivesAll(front: (ports: readonly [number, number]) => Promise<string>) {
  const { cwd, start, callOf } = await startAnswers();
  buildPage(cwd);
  const ports = [await freePort(), await freePort()] as const;
  const oldChat = await start('chat.ts', 'chat-1');
  const oldGateway = await start('gateway.ts', 'gateway-1', ports[0]);
  const [url, open] = [await front(ports), await openTabs()];
  const askIn = async (prompt: string) => {
    const tab = await open(url);
    await tab.fill('input', prompt);
    await tab.click('#ask');
    const model = await callOf(prompt);
    model.write('one');
    await expectShown([tab], 'one', 'Answering');
    return { tab, model };
  };

  const [kept, stopped, closed] = [await askIn('kept'), await askIn('stop'), await askIn('closed')];
  await expect.poll(() => kept.tab.textContent('#tool')).toBe('Looked up order o-17: shipped');
  await kept.tab.reload();
  const second = await open(kept.tab.url());
  kept.model.write(' two');
  await expectShown([kept.tab, second], 'one two', 'Answering');
  const closedUrl = closed.tab.url();
  await closed.tab.close();

  const chat = await start('chat.ts', 'chat-2');
  await start('gateway.ts', 'gateway-2', ports[1]);
  for (const { child } of [oldChat, oldGateway]) child.kill('SIGTERM');
  const isClosed = () =>
    fetch(`http://127.0.0.1:${ports[0]}`).then(
      () => false,
      () => true,
    );
  await expect.poll(isClosed).toBe(true);
  await second.reload();
  kept.model.write(' three');
  await expectShown([kept.tab, second], 'one two three', 'Answering');
  await stopped.tab.click('#stop');
  await expectShown([stopped.tab], 'one', 'Stopped');
  await expect.poll(() => stopped.model.destroyed).toBe(true);
  const killed = await askIn('killed');
  kept.model.end(' four');
  await expectShown([kept.tab, second], 'one two three four', 'Complete');
  await expectCleanExit(oldGateway);

  // No client has read this answer since before the deploy, and it alone now holds the replica.
  const reopened = await open(closedUrl);
  await expectShown([reopened], 'one', 'Answering');
  closed.model.end(' more');
  await expectShown([reopened], 'one more', 'Complete');
  await expectCleanExit(oldChat);

  chat.child.kill('SIGKILL');
  await expectShown([killed.tab], 'one', 'The answer has failed.');
}

describe('the example with answers', () => {
  test('compiles', LONG, async () => {
    const tsc = answersProject().run(['../node_modules/typescript/bin/tsc']);
    expect(await tsc.exit(240_000), tsc.log).toBe(0);
  });

  test('starts with its launcher, serves its page, and completes an answer', LONG, async () => {
    const ports = await Promise.all(range(7).map(() => freePort()));
    const { write, run } = answersProject();
    write('mock.ts', replaced(sourceOf('examples/answers/mock.ts'), 'sleep(400', 'sleep(1'));
    const launcher = run(['main.ts'], { PORTS: ports.join() });
    const [url] = await launcher.until(/http:[/\d.:]+/);
    expect(await (await fetch(url)).text()).toContain('Ask about your order');
    expect(await (await ask(url, 'Where is it?')).text()).toMatch(/ shipped\..*"finish".*DONE/s);
    for (const blank of ['', '  ']) expect((await ask(url, blank)).status).toBe(400);
    expect((await fetch(`${url}/api/chat/${randomUUID()}/stream`)).status).toBe(204);
    await expectCleanStop(launcher, 0);
  });

  describeLastRelease('beside nodes of release', () => {
    describeBrowser(
      'an answer survives a reload, a second tab and a deploy, can be stopped, and fails at a kill',
      () => {
        test('behind Express with `compression`', LONG, () =>
          survivesAll(async (ports) => {
            const { write, run } = answersProject();
            const port = await freePort();
            // Like a Kubernetes Service, this passes on bytes, and chooses a gateway that listens.
            write(
              'balancer.mjs',
              `
            import { connect, createServer } from 'node:net';
            const forward = (client, [port, ...rest]) => {
              const gateway = connect(port, '127.0.0.1', () => {
                client.on('close', () => gateway.destroy()).pipe(gateway).pipe(client);
              });
              gateway.on('error', ({ code }) =>
                code === 'ECONNREFUSED' && rest.length > 0 ? forward(client, rest) : client.destroy());
            };
            createServer((client) => forward(client.on('error', () => {}), [${ports}]))
              .listen(${port}, '127.0.0.1', () => console.log('ready'));`,
            );
            await run(['balancer.mjs']).until(/ready/);
            const { headers } = await fetch(`http://127.0.0.1:${port}/main.js`);
            expect(headers.get('content-encoding')).not.toBeNull();
            return `http://127.0.0.1:${port}`;
          }),
        );

        describeNginx('with nginx', () => {
          test('behind the site of the guide', LONG, () =>
            survivesAll((ports) => {
              const site = blockOf('docs/guides/web-servers.md', 'upstream shop');
              return startNginx(site.replace(/:300([01])/g, (_, index) => `:${ports[index]}`));
            }),
          );
        });
      },
    );

    test(
      'at three times its capacity, the surplus is refused, and the others outlast a pause of 15 s',
      LONG,
      async () => {
        const { start, calls } = await startAnswers();
        const port = await freePort();
        await start('chat.ts', 'chat');
        await start('gateway.ts', 'gateway', port);
        const responses = await Promise.all(
          range(3 * SLOTS).map((index) => ask(`http://127.0.0.1:${port}`, `q${index}`)),
        );
        const outcomes = responses.map(async (response) => {
          if (response.status === 503) return 'refused';
          const until = readerOf(response);
          // On a slow host, a refusal may come after the response has begun.
          if ((await until('data:')).includes('event: failed')) return 'refused';
          await until('}\n\n:\n\n'); // This comment follows 15 s of silence.
          return until;
        });
        const admitted = (await Promise.all(outcomes)).filter((each) => each !== 'refused');
        expect([admitted.length, calls.size]).toEqual([SLOTS, SLOTS]);
        for (const model of calls.values()) model.end('at last');
        for (const until of admitted) expect(await until(END)).toContain('at last');
      },
    );

    test('2,000 abandoned answers leave no call, slot or memory behind', LONG, async () => {
      const { start, write, calls, callOf } = await startAnswers();
      const tracking = 'globalThis.kept.push(new WeakRef(answer.done), new WeakRef(input));';
      // An answer is kept for a minute, and the SDK keeps the timer of `timeout` until it fires.
      const brief = replaced(replaced(CHAT, '60_000', '1'), 'timeout: 110_000,', '');
      write('chat.ts', replaced(brief, 'try {', `${tracking} try {`));
      write(
        'heap.mjs',
        `let count = 0;
        globalThis.kept = [];
        process.on('SIGUSR2', async () => {
          for (let round = 0; round < 3; round++) await new Promise((go) => setTimeout(go, 50, gc()));
          kept = kept.filter((each) => each.deref());
          console.log('heap', ++count, process.memoryUsage().heapUsed, kept.length);
        });`,
      );
      const [port, flags] = [await freePort(), ['--expose-gc', '--import', './heap.mjs']];
      const url = `http://127.0.0.1:${port}`;
      const programs = [
        await start('chat.ts', 'chat', 0, flags),
        await start('gateway.ts', 'gateway', port, flags),
      ];
      const abandon = async () => {
        const [id, left] = [randomUUID(), new AbortController()];
        await readerOf(await ask(url, id, id, left.signal))('"start"');
        const model = await callOf(id);
        model.write('x'.repeat(20_000));
        await readerOf(await fetch(`${url}/api/chat/${id}/stream`, left))('text-delta');
        left.abort();
        model.end('the rest');
        calls.delete(id);
      };
      let round = 0;
      const measure = () => {
        const pattern = new RegExp(`heap ${++round} (\\d+) (\\d+)\\n`);
        return Promise.all(
          programs.map(async (program) => {
            program.child.kill('SIGUSR2');
            const [, bytes, kept] = await program.until(pattern);
            return { bytes: Number(bytes), kept: Number(kept) };
          }),
        );
      };
      const heapsAfter = async (count: number) => {
        await Promise.all(
          range(10).map(async () => {
            for (const _ of range(count / 10)) await abandon();
          }),
        );
        await expect.poll(async () => (await measure())[0]?.kept).toBe(0);
        return (await measure()).map(({ bytes }) => bytes);
      };
      const [before, after] = [await heapsAfter(200), await heapsAfter(2_000)];
      // The text of these answers takes 40 MB, whereas compiled code adds about 1 MB.
      for (const [index, bytes] of after.entries())
        expect(bytes - (before[index] ?? 0)).toBeLessThan(4_000_000);

      const last = await Promise.all(range(SLOTS).map((index) => ask(url, `q${index}`)));
      for (const index of range(SLOTS)) (await callOf(`q${index}`)).end('free');
      for (const response of last) expect(await response.text()).toContain(END);
      for (const program of programs) await expectCleanStop(program);
    });

    test(
      'a chat of three questions with the default ids of the SDK gets three answers from three runs of the model, and a regeneration gets a fourth',
      LONG,
      async () => {
        const { url, write, run, runs, calls, callOf } = await startPair();
        write('client.mjs', CHAT_CLIENT);
        const client = run(['client.mjs', url]);
        for (const [index, prompt] of ['one', 'two', 'three', 'three'].entries()) {
          (await callOf(prompt)).end(`run ${index + 1}`);
          calls.delete(prompt);
        }
        expect([await client.exit(), client.stderr, client.stdout, runs]).toEqual([
          0,
          '',
          'one,run 1,two,run 2,three,run 3\none,run 1,two,run 2,three,run 4\n',
          ['one', 'two', 'three', 'three'],
        ]);
      },
    );

    test(
      'a question that is posted four times to two replicas runs the model once',
      LONG,
      async () => {
        const { url, runs, callOf } = await startPair();
        const id = randomUUID();
        const responses = await Promise.all(range(4).map(() => ask(url, 'same', id)));
        const model = await callOf('same');
        model.end('the answer');
        expect(runs).toEqual(['same']);
        for (const response of responses) expect(await response.text()).toContain('the answer');
        expect(runs).toEqual(['same']);
      },
    );

    test(
      'a chat whose answer has ended gets 204 unless it names the question, and 503 without a replica',
      LONG,
      async () => {
        const { url, replicas, gateway, callOf } = await startPair();
        const id = randomUUID();
        const response = await ask(url, 'ended', id);
        (await callOf('ended')).end('the answer');
        await response.text();
        const follow = (query = '') => fetch(`${url}/api/chat/${id}/stream${query}`);
        expect((await follow()).status).toBe(204);
        expect(await (await follow('?question=ended')).text()).toContain('the answer');
        for (const replica of replicas) await expectCleanStop(replica);
        await expect.poll(async () => (await follow()).status).toBe(503);
        expect(gateway.stderr).toBe('');
      },
    );

    describeBrowser('the page', () => {
      test(
        'refuses a blank question, reports a lost Stop, and stops an answer that six tabs read',
        LONG,
        async () => {
          const { url, runs, callOf } = await startPair();
          const browser = await openBrowser();
          onTestFinished(() => browser.close());
          // The tabs of one profile share its six connections.
          const profile = await browser.newContext();
          const open = async (address: string) => {
            const page = await profile.newPage();
            await page.goto(address);
            return page;
          };
          const tab = await open(url);
          await tab.fill('input', '  ');
          await tab.click('#ask');
          await tab.locator('input:invalid:focus').waitFor();
          await tab.fill('input', 'Shipped');
          await tab.click('#ask');
          const model = await callOf('Shipped');
          model.write('Your order');

          await tab.route('**/stop?*', (route) => route.abort(), { times: 1 });
          await tab.click('#stop');
          await expect
            .poll(() => tab.textContent('#problem'))
            .toBe('Stop was not confirmed. If the answer continues, press Stop again.');
          model.write(' has');
          await expectShown([tab], 'Your order has', 'Answering');
          await picture(tab, 'answers-lost-stop');

          const tabs = [tab, ...(await Array.fromAsync(range(5), () => open(tab.url())))];
          await expectShown(tabs, 'Your order has', 'Answering');
          await tab.click('#stop');
          await expectShown(tabs, 'Your order has', 'Stopped');
          await expect.poll(() => tab.textContent('#problem')).toBe('');
          await expect.poll(() => model.destroyed).toBe(true);
          expect(runs).toEqual(['Shipped']);
        },
      );

      test(
        'asks once for a double click, keeps its question in a reload, resumes after a lost connection, and follows its address',
        LONG,
        async () => {
          const { url, gateway, startGateway, runs, callOf } = await startPair();
          const tab = await (await openTabs())(url);
          const expectQuestion = (text: string) =>
            expect.poll(() => tab.inputValue('input')).toBe(text);
          await tab.fill('input', 'Shipped');
          await tab.dblclick('#ask');
          const model = await callOf('Shipped');
          model.write('Your order');
          await tab.reload();
          await expectShown([tab], 'Your order', 'Answering');
          await expectQuestion('Shipped');

          gateway.child.kill('SIGKILL');
          await gateway.exit();
          await expectShown([tab], 'Your order', 'Reconnecting…');
          await picture(tab, 'answers-reconnecting');
          model.end(' has left.');
          await startGateway();
          await expectShown([tab], 'Your order has left.', 'Complete');
          await picture(tab, 'answers-complete');

          const first = tab.url();
          await tab.fill('input', 'When');
          await tab.click('#ask');
          const second = await callOf('When');
          second.write('Today');
          await expectShown([tab], 'Today', 'Answering');
          await tab.goto(first);
          await expectShown([tab], 'Your order has left.', 'Complete');
          await expectQuestion('Shipped');
          await tab.goto(`${url}/#chat=unknown`);
          await expectShown([tab], '', 'This answer is not available. Please ask again.');
          expect(runs).toEqual(['Shipped', 'When']);
        },
      );
    });

    test('an answer keeps its slot after its reader has left', LONG, async () => {
      const { start, write, calls, callOf } = await startAnswers();
      write('chat.ts', replaced(CHAT, `answer: ${SLOTS}`, 'answer: 1'));
      const port = await freePort();
      const url = `http://127.0.0.1:${port}`;
      await start('chat.ts', 'chat');
      await start('gateway.ts', 'gateway', port);
      await (await ask(url, 'first')).body?.cancel();
      const model = await callOf('first');
      for (const prompt of ['second', 'third']) {
        model.write('more');
        expect(await (await ask(url, prompt)).text()).toMatch(/try again|event: failed/);
      }
      expect([...calls.keys()]).toEqual(['first']);
    });

    test(
      'a gateway finds and stops an answer on an old replica, and an old caller reads one during a stop',
      LONG,
      async () => {
        const { start, write, onOld, callOf } = await startAnswers();
        write('old-chat.ts', onOld(CHAT));
        write(
          'old-caller.ts',
          onOld(`import { Cluster } from 'chartmesh';
        import { startNode } from './node.ts';
        await startNode();
        const chat = Cluster.actors.service('chat');
        await chat.waitFor('answer');
        const messages = [{ id: 'q', role: 'user', parts: [{ type: 'text', text: 'new' }] }];
        for await (const { type, delta } of chat.stream('answer', { id: 'chat', messages }))
          console.log(type === 'start' ? 'ready' : (delta ?? type));
        await Cluster.stop();`),
        );
        const [port, id] = [await freePort(), randomUUID()];
        const url = `http://127.0.0.1:${port}`;
        const oldChat = await start('old-chat.ts', 'old-chat');
        await start('gateway.ts', 'gateway', port);
        await (await ask(url, 'old', id)).body?.cancel();
        (await callOf('old')).write('from the old replica');
        const chat = await start('chat.ts', 'chat');
        const until = readerOf(await fetch(`${url}/api/chat/${id}/stream`));
        await until('from the old replica');
        await fetch(`${url}/api/chat/${id}/stop`, { method: 'POST' });
        expect(await until(END)).toContain('"abort"');
        await expectCleanStop(oldChat, 0);

        const caller = await start('old-caller.ts', 'old-caller');
        const model = await callOf('new');
        chat.child.kill('SIGTERM');
        await expect.poll(async () => (await ask(url, '')).status).toBe(503);
        model.end('in the stop');
        expect([await caller.exit(), caller.stdout]).toEqual([
          0,
          expect.stringMatching(/in the stop.*finish\n$/s),
        ]);
        await expectCleanExit(chat);
      },
    );
  });
});
