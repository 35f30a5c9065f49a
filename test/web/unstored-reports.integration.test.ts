/**
 * Progress reports of steps that reach a page on another node before they are stored ("live"
 * reports).
 */
import { expect, onTestFinished, test, vi } from 'vitest';
import { assign, setup } from 'xstate';
import { connect } from '../../src/client/index.ts';
import { defineKind, type EntitiesOf, entities } from '../../src/durable/index.ts';
import { LiveReports, withLiveReports } from '../../src/durable/machine/live-reports.ts';
import { Response as Reply } from '../../src/durable/routing/entity-mesh.ts';
import { type StepArgs, step } from '../../src/machine.ts';
import { createSimulation, type SimulationOptions, seededRandom } from '../../src/testing/index.ts';
import { StoreLink } from '../../src/transport/store-link.ts';
import { expose, web } from '../../src/web/index.ts';
import { callerOf, framesOf, type Options, requestOf } from './web-nodes.ts';

interface Attempt extends Pick<StepArgs<unknown>, 'report'> {
  readonly node: string;
  fail(error: Error): void;
}

/** Each step has the same idempotency key, and reports what the test dictates. */
function kindOn(node: string, attempts: Map<unknown, Attempt>, reportMs: number) {
  const work = step<void, string>(
    ({ input, report }) => new Promise((_, fail) => attempts.set(input, { node, report, fail })),
    { key: () => 'same', minDelayMs: 200, timeoutMs: 600_000, reportMs },
  );
  const machine = setup({ actors: { think: work, tool: work, audit: work } }).createMachine({
    context: { clicks: 0 },
    initial: 'busy',
    on: { click: { actions: assign({ clicks: ({ context }) => context.clicks + 1 }) } },
    states: {
      busy: {
        invoke: [
          { src: 'think', id: 'think', input: 'think' },
          { src: 'tool', id: 'first', input: 'first' },
          { src: 'tool', id: 'second', input: 'second' },
          { src: 'audit', id: 'audit', input: 'audit' },
        ],
        on: { stop: 'idle', again: { target: 'busy', reenter: true } },
      },
      idle: {},
    },
  });
  return defineKind({ name: 'chats', machine, handOverMs: 500 });
}

interface Setting extends Options {
  readonly reportMs?: number;
  readonly config?: SimulationOptions['config'];
}

async function start({ reportMs = 60_000, config = {}, ...options }: Setting = {}) {
  const attempts = new Map<unknown, Attempt>();
  const handles = new Map<string, EntitiesOf<ReturnType<typeof kindOn>>>();
  const sim = createSimulation({
    seed: 1,
    nodes: config.links === 'store' ? ['n1', 'n2'].map((name) => ({ name, seeds: [] })) : 2,
    config,
    onStart: ({ name, cluster }) =>
      void handles.set(name, entities(cluster, kindOn(name, attempts, reportMs))),
  });
  const found = <T>(value: T | undefined) => value ?? expect.unreachable();
  if (config.links === 'store') sim.cut(['n1'], ['n2']);
  sim.start();
  await sim.advance(8_000);
  await sim.settle(found(handles.get('n1')).create('c'));
  await sim.advance(200);
  const owner = found(attempts.get('think')).node;
  const other = owner === 'n1' ? 'n2' : 'n1';
  const chats = found(handles.get(other));
  const rules = { views: 0, banned: 'eve' };
  const errors: unknown[] = [];
  const exposed = expose(chats, {
    read: ({ caller }) => caller.id !== rules.banned,
    view: ({ context }) => {
      rules.views += 1;
      return context;
    },
    events: { click: null, stop: null, again: null },
    send: () => true,
    progress: {
      think: ({ caller, progress }) => (caller.id === 'bob' ? undefined : progress),
      tool: ({ all }) => all,
    },
  });
  const onError = (error: unknown) => void errors.push(error);
  const api = web({ caller: callerOf, onError, ...options, kinds: { chats: exposed } });
  onTestFinished(async () => {
    api.close();
    vi.restoreAllMocks();
    await sim.dispose();
  });

  async function report(progress: unknown, id = 'think') {
    found(attempts.get(id)).report(progress);
    await sim.advance(100);
  }

  /** `texts` lists each change of `progress.think`. */
  async function open() {
    const client = connect<typeof api>('http://chat.test/api', {
      headers: () => ({ user: 'ann' }),
      fetch: (url, init) => api(new Request(url, init)),
      clock: sim.clock,
      random: seededRandom(sim.clock.now()),
    });
    const page = client.entity('chats', 'c');
    const texts: unknown[] = [];
    const { unsubscribe } = page.subscribe(({ progress: { think } }) => {
      if (think !== texts.at(-1)) texts.push(think);
    });
    onTestFinished(unsubscribe);
    await sim.advance(500);
    return { client, page, texts, close: unsubscribe };
  }

  async function stream(user = 'ann', patches = true) {
    const body = { entities: [{ kind: 'chats', key: 'c' }], patches };
    const response = await sim.settle(api(requestOf('watch', body, { user })));
    await sim.advance(500);
    return response;
  }

  async function watch(...given: Parameters<typeof stream>) {
    const frames = framesOf(await stream(...given));
    await sim.advance(100);
    return frames;
  }

  return { sim, owner, other, chats, attempts, rules, errors, report, open, stream, watch };
}

test('a page gets progress reports before they are stored, and for a growing string only the appended text is sent', async () => {
  const { sim, chats, rules, report, open, watch } = await start();
  const [{ texts }, frames] = [await open(), await watch()];
  const { views } = rules;
  for (const text of ['He', 'Hello', 'Hello, Ann', 'Bye']) await report(text);
  expect(texts).toEqual(['He', 'Hello', 'Hello, Ann', 'Bye']);
  expect(frames.slice(3)).toEqual(
    ['llo', ', Ann', ['Bye']].map((think) => ({ type: 'patch', at: 0, patch: { think } })),
  );
  expect(rules.views).toBe(views);
  const stored = await sim.settle(chats.get('c').snapshot());
  expect(stored?.steps?.filter((each) => 'progress' in each)).toEqual([]);
});

test('the `all` argument of a `progress` rule has the report of each running step of that name, even if they share an idempotency key', async () => {
  const { report, open, watch } = await start();
  const [{ page }, frames] = [await open(), await watch()];
  await report({ lines: 1, log: 'b' }, 'second');
  await report({ lines: 1, log: 'a' }, 'first');
  await report({ lines: 2, log: 'a, more' }, 'first');
  expect(page.getSnapshot().progress).toEqual({
    tool: [
      { id: 'first', progress: { lines: 2, log: 'a, more' } },
      { id: 'second', progress: { lines: 1, log: 'b' } },
    ],
  });
  expect(frames.at(-1)).toEqual({
    ...{ type: 'patch', at: 0 },
    patch: { tool: { 0: { progress: { lines: [2], log: ', more' } } } },
  });
});

test('a progress report that is not yet stored is still filtered by the rules `read` and `progress`', async () => {
  const { rules, report, watch } = await start();
  const [ann, bob, eve] = [await watch('ann'), await watch('bob'), await watch('eve')];
  await report('Hello');
  await report('t0p', 'audit');
  rules.banned = 'ann';
  await report('Hello, secret');
  expect(ann.slice(2)).toMatchObject([
    { state: { progress: { think: 'Hello' } } },
    { state: { status: 'missing' } },
  ]);
  expect(JSON.stringify(ann)).not.toMatch(/t0p|secret/);
  expect([bob.length, eve.length]).toEqual([2, 2]);
});

test('a page never falls back to an older, stored progress report after an ask, a reconnect or a reload', async () => {
  const { sim, report, open } = await start({ reportMs: 1_000 });
  const { client, page, texts, close } = await open();
  await report('a');
  await sim.advance(1_000);
  await report('ab');
  await sim.settle(page.ask({ type: 'click' }));
  expect(page.getSnapshot()).toMatchObject({ context: { clicks: 1 }, progress: { think: 'ab' } });
  await report('abc');
  expect(texts).toEqual(['a', 'ab', 'abc']);
  client.reconnect();
  await sim.advance(100);
  expect(texts.slice(3)).toEqual([undefined, 'abc']);
  close();
  await sim.advance(2_000);
  await report('abcd');
  expect((await open()).texts).toEqual(['abcd']);
});

test('the response to an ask contains the latest unstored progress report, even without a stream', async () => {
  const { sim, report, open } = await start();
  const { page, close } = await open();
  close();
  await sim.advance(2_000);
  await report('Hello');
  await sim.settle(page.ask({ type: 'click' }));
  expect(page.getSnapshot().progress).toEqual({ think: 'Hello' });
});

test('a retry replaces the progress on the page, a new invocation starts without progress, and leaving the state clears it', async () => {
  const { sim, attempts, report, open } = await start();
  const { page, texts } = await open();
  await report('Helo');
  const failed = attempts.get('think');
  failed?.fail(new Error('503'));
  await sim.advance(1_000);
  failed?.report('late');
  await report('Hi');
  await sim.settle(page.ask({ type: 'again' }));
  await sim.advance(100);
  await report('Anew');
  await sim.settle(page.ask({ type: 'stop' }));
  await report('Anew, after the stop');
  expect(texts).toEqual(['Helo', 'Hi', undefined, 'Anew', undefined]);
});

test.each([
  ['hand-over', 'stop', ['a', 'ab', 'abc']],
  ['crash', 'kill', ['a', 'ab', 'a', 'abc']],
] as const)(
  'after a %s, the page shows the progress that the step reports on the next owner',
  async (_, end, expected) => {
    const { sim, owner, other, attempts, report, open } = await start({ reportMs: 5_000 });
    const { texts } = await open();
    await report('a');
    await sim.advance(5_000);
    await report('ab');
    sim[end](owner);
    await sim.advance(15_000);
    expect(attempts.get('think')?.node).toBe(other);
    await report('abc');
    expect(texts).toEqual(expected);
  },
);

test('an unstored progress report replaces the stored one only for the same running attempt of the same step', () => {
  const own = { id: 'think', key: 'k', attempt: 2, status: 'running', progress: 'stored' };
  const others = [{ id: 'tool' }, { key: 'other' }, { attempt: 3 }, { status: 'paused' }];
  const steps = [own, ...others.map((change) => ({ ...own, ...change }))];
  const shown = withLiveReports(steps, [{ id: 'think', key: 'k', attempt: 2, progress: 'live' }]);
  expect(shown.map(({ progress }) => progress)).toEqual(['live', ...Array(4).fill('stored')]);
});

test.each(['a failure', 'a stop', 'forget', 'a hand-over'] as const)(
  'the owner of an entity discards its unstored progress report after %s',
  async (end) => {
    const { sim, owner, chats, attempts, report } = await start();
    const set = vi.spyOn(LiveReports.prototype, 'set');
    await report('Hello');
    const [reports] = set.mock.contexts;
    if (!(reports instanceof LiveReports)) return expect.unreachable();
    expect(reports.of('chats/c')).toHaveLength(1);
    if (end === 'a failure') attempts.get('think')?.fail(new Error('503'));
    if (end === 'a stop') await sim.settle(chats.get('c').ask({ type: 'stop' }));
    if (end === 'forget') await sim.settle(chats.forget('c'));
    if (end === 'a hand-over') sim.stop(owner);
    await sim.advance(2_000);
    expect(reports.of('chats/c')).toEqual([]);
  },
);

test('progress that is reported while the link between two nodes is cut reaches the page once the link is back', async () => {
  const { sim, owner, other, report, open } = await start();
  const { texts } = await open();
  await report('a');
  sim.cut([owner], [other]);
  await report('ab');
  await report('abc');
  sim.restore();
  await sim.advance(2_000);
  await report('abcd');
  expect([texts[0], ...texts.slice(-2)]).toEqual(['a', 'abc', 'abcd']);
});

test('after an incremental progress update is lost, the whole text is fetched again', async () => {
  const { report, open } = await start();
  const { texts } = await open();
  await report('a');
  vi.spyOn(Reply.prototype, 'offer').mockReturnValueOnce(true);
  for (const text of ['ab', 'abc', 'abcd']) await report(text);
  expect(texts).toEqual(['a', 'abc', 'abcd']);
});

test('a page that reads slowly gets only the newest progress report', async () => {
  const { sim, report, stream } = await start();
  const response = await stream();
  for (const text of ['a', 'ab', 'abc']) await report(text);
  const frames = framesOf(response);
  await sim.advance(100);
  expect(frames.slice(1)).toMatchObject([{ type: 'state', state: { progress: { think: 'abc' } } }]);
});

test('a progress report that exceeds `maxMessageBytes` is skipped, and later ones still arrive', async () => {
  const { errors, report, open } = await start({ config: { limits: { maxMessageBytes: 8_192 } } });
  const { texts } = await open();
  for (const text of ['a', 'b'.repeat(9_000), 'ab']) await report(text);
  expect([texts, errors]).toEqual([['a', 'ab'], []]);
});

test('text that is appended to a progress report arrives intact even if it begins inside a surrogate pair', async () => {
  const { report, open } = await start();
  const { texts } = await open();
  for (const text of ['a', 'a\ud83d', 'a😀', 'a😀😁']) await report(text);
  expect(texts).toEqual(['a', 'a\ud83d', 'a😀', 'a😀😁']);
});

test('`report` throws for a value that cannot be stored, and the page does not show it', async () => {
  const { report, open } = await start();
  const { texts } = await open();
  await report('a');
  await expect(report(() => {})).rejects.toMatchObject({ code: 'NOT_STORABLE' });
  await report('ab');
  expect(texts).toEqual(['a', 'ab']);
});

test('a client that does not support patches gets progress only when it is stored, every `reportMs`', async () => {
  const { sim, report, watch } = await start({ reportMs: 1_000 });
  const frames = await watch('ann', false);
  for (const text of ['a', 'ab', 'abc']) await report(text);
  await sim.advance(1_000);
  expect(frames.slice(2)).toMatchObject([
    { type: 'progress', state: { progress: { think: 'abc' } } },
  ]);
});

test('the last progress of each stream counts towards `stateBytes`', async () => {
  const { errors, report, watch } = await start({ limits: { stateBytes: 120_000 } });
  const streams = [await watch(), await watch()];
  const text = 'x'.repeat(10_000);
  for (const tail of ['', 'a']) await report(text + tail);
  expect(streams.map((frames) => frames.slice(2).map(({ type }) => type))).toEqual([
    ['progress', 'patch'],
    ['progress'],
  ]);
  expect(errors).toMatchObject([
    { message: expect.stringContaining('exceeds 50% of limits.stateBytes (120000), so its page') },
  ]);
});

test('progress updates are sent only for watched and exposed steps, once for each node, and less often if they are large', async () => {
  const { sim, attempts, report, open } = await start();
  const offer = vi.spyOn(Reply.prototype, 'offer');
  const noticesFor = async (id: string, text = '') => {
    offer.mockClear();
    for (let at = 1; at <= 100; at += 1) {
      attempts.get(id)?.report(text + '.'.repeat(at));
      await sim.advance(10);
    }
    await sim.advance(500);
    return offer.mock.calls.length;
  };
  expect(await noticesFor('think')).toBe(0);
  (await open()).close();
  await sim.advance(2_000);
  await open();
  await open();
  expect(await noticesFor('audit')).toBe(0);
  expect(await noticesFor('think')).toBe(20);
  await report('x'.repeat(245_000));
  await sim.advance(500);
  expect(await noticesFor('think', 'x'.repeat(245_000))).toBe(4);
});

test('while the link is congested, progress reports are held back, and only the latest is sent afterwards', async () => {
  const { sim, report, open } = await start();
  const { texts } = await open();
  const isCongested = vi.spyOn(Reply.prototype, 'isCongested', 'get').mockReturnValue(true);
  for (const text of ['a', 'ab']) await report(text);
  isCongested.mockRestore();
  await sim.advance(100);
  expect(texts).toEqual(['ab']);
});

test('with links through the store, a progress text that grows to 4 kB in 10 s causes less than 100 kB of traffic', async () => {
  const config = {
    links: 'store',
    clusterSecret: 'the secret of a chat without a network',
  } as const;
  const { sim, attempts, open } = await start({ reportMs: 1_000, config });
  const { texts } = await open();
  const offer = vi.spyOn(Reply.prototype, 'offer');
  const write = vi.spyOn(StoreLink.prototype, 'write');
  for (let length = 20; length <= 4_000; length += 20) {
    attempts.get('think')?.report('x'.repeat(length));
    await sim.advance(50);
  }
  await sim.advance(500);
  const lengths = texts.map((text) => String(text).length);
  expect(lengths).toEqual([...lengths].sort((a, b) => a - b));
  expect(lengths.at(-1)).toBe(4_000);
  expect(lengths.length).toBeGreaterThan(150);
  const bytes = write.mock.calls.reduce((sum, [chunk]) => sum + chunk.length, 0);
  // Each second has 20 progress updates, and two more messages for the write that stores the
  // progress.
  expect(offer.mock.calls.length).toBeLessThanOrEqual(220);
  // Whole reports would take 400 kB.
  expect(bytes).toBeGreaterThan(4_000);
  expect(bytes).toBeLessThan(100_000);
});
