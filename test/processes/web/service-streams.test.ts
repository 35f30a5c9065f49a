/** Streams of a service on their way to HTTP clients, through the gateway of the guide. */
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import type { ServiceCall } from '../../../src/index.ts';
import { describeBrowser, openBrowser } from '../../support/browser.ts';
import { eventsOf, gate, gatewayWith, startGuide } from '../../support/stream-guide.ts';

/** Serves `ai` by passing on the streams of `model`, which the test itself serves. */
const RELAY = {
  'relay.ts': `
    import { Cluster } from 'chartmesh';
    import { startNode } from './node.ts';
    const model = Cluster.actors.service('model');
    await startNode('relay');
    await model.waitFor('answer');
    await Cluster.actors.serve('ai', {
      answer: (input, call) => model.stream('answer', input, call),
      download: (input, call) => model.stream('download', input, call),
    });
    console.log('ready');`,
};

const PAGE = `<p></p><script>
  const source = new EventSource('/answer?q=hello');
  source.onmessage = ({ data }) => document.querySelector('p').append(JSON.parse(data) + ' ');
</script>`;

/** Resolves to a response of which nothing is read yet. */
const request = (url: string) =>
  new Promise<IncomingMessage>((resolve, reject) => {
    get(url, { agent: false }, resolve).on('error', reject);
  });

const untilClosed = (url: string) =>
  expect.poll(() => fetch(`${url}/livez`).catch(() => 'closed')).toBe('closed');

describeBrowser('a stream of a service in a browser', () => {
  test('tokens arrive one by one through a gateway and a relay, and closing the tab ends the method', async () => {
    const page = `response.setHeader('content-type', 'text/html').end(${JSON.stringify(PAGE)})`;
    const guide = await startGuide({
      ...RELAY,
      ...gatewayWith(`if (path === '/') return ${page};`),
    });
    const next = gate();
    let hasEnded = false;
    await guide.cluster.actors.serve('model', {
      async *answer(prompt: string, { signal }: ServiceCall) {
        try {
          yield prompt;
          await next.opened;
          yield 'world';
          await once(signal, 'abort');
        } finally {
          hasEnded = true;
        }
      },
    });
    const relay = await guide.start('relay.ts');
    const { url } = await guide.startGateway();
    const browser = await openBrowser();
    onTestFinished(() => browser.close());
    const tab = await browser.newPage();
    await tab.goto(url);
    await expect.poll(() => tab.textContent('p')).toBe('hello ');
    next.open();
    await expect.poll(() => tab.textContent('p')).toBe('hello world ');
    expect(hasEnded).toBe(false);
    await tab.close();
    await expect.poll(() => hasEnded).toBe(true);
    expect(relay.stderr).toBe('');
  });
});

test('a rolling deploy of a relay and of the gateway cuts none of their open streams', async () => {
  const guide = await startGuide(RELAY);
  const rest = gate();
  await guide.cluster.actors.serve('model', {
    async *answer(prompt: string) {
      yield prompt;
      await rest.opened;
      yield* ['second', 'third'];
    },
  });
  let replicas: string[] = [];
  guide.cluster.actors.service('ai').replicas$.subscribe((ids) => {
    replicas = ids.map((id) => id.replace(/@.*/, ''));
  });
  const oldRelay = await guide.start('relay.ts', { NODE_NAME: 'old' });
  const oldGateway = await guide.startGateway();
  const answers = [await request(`${oldGateway.url}/answer?q=before`)];

  await guide.start('relay.ts');
  const gateway = await guide.startGateway();
  oldRelay.child.kill('SIGTERM');
  await expect.poll(() => replicas).toEqual(['relay']);
  answers.push(await request(`${oldGateway.url}/answer?q=between`));
  oldGateway.program.child.kill('SIGTERM');
  await untilClosed(oldGateway.url);
  answers.push(await request(`${gateway.url}/answer?q=after`));

  rest.open();
  expect(await Promise.all(answers.map((answer) => text(answer)))).toEqual(
    ['before', 'between', 'after'].map((first) => eventsOf([first, 'second', 'third'], 'end')),
  );
  expect([await oldRelay.exit(), await oldGateway.program.exit()]).toEqual(['SIGTERM', 'SIGTERM']);
  expect(oldRelay.stderr + oldGateway.program.stderr).toBe('');
});

test('a stopping gateway sends a whole download to a client that has held it back until the signal', async () => {
  const guide = await startGuide();
  await guide.cluster.actors.serve('ai', {
    answer() {},
    async *download() {
      for (let index = 0; index < 200; index++) yield Buffer.alloc(50_000, 'x');
    },
  });
  const { url, program } = await guide.startGateway();
  const download = await request(`${url}/download`);
  program.child.kill('SIGTERM');
  await untilClosed(url);
  expect((await text(download)).length).toBe(10_000_000);
  expect(await program.exit()).toBe('SIGTERM');
});

test.each([
  ['download', 600_000, true],
  ['answer', 600_000, true],
  ['answer', 200, false],
])(
  'with a client that holds back the end of its %s and a `leaveTimeoutMs` of %i, a stopping gateway sends all of it: %s',
  async (path, leaveTimeoutMs, isWhole) => {
    const guide = await startGuide(
      {
        // The item arrives at once, and then exceeds the buffers of the operating system.
        ...gatewayWith(`if (path === '/large') {
          Cluster.status$.subscribe((status) => console.log(status));
          if (input === 'answer') response.setHeader('content-type', 'text/event-stream');
          for await (const size of ai.stream('answer', '')) response.write('x'.repeat(Number(size)));
          return void response.end();
        }`),
      },
      leaveTimeoutMs,
    );
    await guide.cluster.actors.serve('ai', { answer: () => 40_000_000 });
    const { url, program } = await guide.startGateway();
    const response = await request(`${url}/large?q=${path}`);
    program.child.kill('SIGTERM');
    if (!isWhole) await program.exit();
    else await (path === 'download' ? untilClosed(url) : program.until(/stopped/));
    const length = await text(response).then(({ length }) => length, String);
    expect([length === 40_000_000, await program.exit()]).toEqual([isWhole, 'SIGTERM']);
    expect(program.stderr.includes('CHARTMESH_REQUESTS_CUT_OFF')).toBe(!isWhole);
  },
);

test('a client that reads only after the gateway has exited gets all tokens of its answer', async () => {
  const guide = await startGuide();
  const rest = gate();
  const tokens = Array.from({ length: 2_000 }, (_, index) => `token ${index}`);
  await guide.cluster.actors.serve('ai', {
    async *answer() {
      yield 'first';
      await rest.opened;
      yield* tokens;
    },
  });
  const { url, program } = await guide.startGateway();
  const answer = await request(`${url}/answer`);
  program.child.kill('SIGTERM');
  await untilClosed(url);
  rest.open();
  expect([await program.exit(), program.stderr]).toEqual(['SIGTERM', '']);
  expect(await text(answer)).toBe(eventsOf(['first', ...tokens], 'end'));
});

test('a subscription through the gateway and a relay does not delay the stop of either', async () => {
  const guide = await startGuide({
    ...RELAY,
    ...gatewayWith(`if (path === '/follow')
      return sendEvents(response, ai.stream('answer', input, { timeoutMs: Infinity }));`),
  });
  let open = 0;
  await guide.cluster.actors.serve('model', {
    async *answer(prompt: string, { signal }: ServiceCall) {
      open += 1;
      signal.addEventListener('abort', () => {
        open -= 1;
      });
      if (prompt) yield prompt;
      await once(signal, 'abort');
    },
  });
  const relay = await guide.start('relay.ts');
  const { url, program, readyStatus } = await guide.startGateway();
  const first = await request(`${url}/follow?q=first`);
  relay.child.kill('SIGTERM');
  const frames = async (response: IncomingMessage) =>
    (await text(response)).replace(/ \{"type":"error".*/, '');
  expect(await frames(first)).toBe(eventsOf(['first'], 'failed'));
  expect([await relay.exit(), relay.stderr]).toEqual(['SIGTERM', '']);

  await expect.poll(readyStatus).toBe(503);
  await guide.start('relay.ts');
  await expect.poll(readyStatus).toBe(200);
  const second = await request(`${url}/follow?q=second`);
  const silent = request(`${url}/follow`);
  await expect.poll(() => open).toBe(2);
  program.child.kill('SIGTERM');
  expect(await frames(second)).toBe(eventsOf(['second'], 'failed'));
  expect(await frames(await silent)).toBe(`:\n\n${eventsOf([], 'failed')}`);
  // A wait for the response would cause a warning, and one for the stream would last ten minutes.
  expect(await program.exit()).toBe('SIGTERM');
  expect(program.stderr).not.toMatch(/CHARTMESH_(?!WEB_FAILED)/);
  await expect.poll(() => open).toBe(0);
});
