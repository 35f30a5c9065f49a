import { EventEmitter, on as eventsOf } from 'node:events';
import { createReadStream, readFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { PassThrough, Readable } from 'node:stream';
import { defer, from, lastValueFrom, retry, toArray } from 'rxjs';
import { describe, expect, test } from 'vitest';
import { ActorsOwner } from '../../src/actors/actor-owners.ts';
import { createGuest, type ServiceCall, ServiceError } from '../../src/index.ts';
import { LocalNode } from '../support/local-node.ts';
import { fail, hang, simulated } from './simulated.ts';
import { drained, ENDLESS, streaming, watch } from './streaming.ts';

type World = Awaited<ReturnType<typeof streaming>>;

const reportOf = async ({ on, outcome }: World) => {
  const { loopback } = ActorsOwner.internals(on(2))?.actors.node ?? fail();
  return (await outcome(loopback.askSystem(['diagnose']))).replicas[0];
};

async function* letters() {
  yield* ['a', undefined, 'c'];
}

describe('the items of a stream', () => {
  test.each([
    ['a generator', letters, ['a', undefined, 'c']],
    ['a promise of a generator', async () => letters(), ['a', undefined, 'c']],
    ['a Readable', () => Readable.from(['a', 'b']), ['a', 'b']],
    ['a web stream', () => Readable.toWeb(Readable.from(['a', 'b'])), ['a', 'b']],
    ['an empty stream', () => Readable.from([]), []],
    ['an array', () => ['a', 'b'], [['a', 'b']]],
    ['nothing', () => {}, [undefined]],
  ])('are read from %s', async (_, get, items) => {
    const { read } = await streaming({ get });
    expect(await read('get')).toEqual({ items, end: 'done' });
  });

  test('keep their order if they are small and large, and precede the error', async () => {
    const { read } = await streaming({
      async *get() {
        for (let id = 0; id < 600; id += 1)
          yield { id, bytes: new Uint8Array(id % 100 === 99 ? 300_000 : 1) };
        throw new ServiceError(402, 'out of credit');
      },
    });
    const { items, end } = await read('get');
    expect(items.map((item) => (item as { id: number }).id)).toEqual([...Array(600).keys()]);
    expect(end).toBe(402);
  });

  test('are not overtaken by the end of the call on a slow link', async () => {
    const { read, sim } = await streaming({ get: () => new Uint8Array(900_000) });
    sim.degrade({ bytesPerSecond: 1_000_000 });
    const { items, end } = await read('get');
    expect([items.length, end]).toEqual([1, 'done']);
  });

  test('end normally if a confirmation reaches the replica after the end of the call', async () => {
    const { cluster } = await LocalNode.start({ nodeName: 'replica' });
    const get = (count: number) => Readable.from(Array(count).fill(new Uint8Array(65_536)));
    await cluster.actors.serve('files', { get });
    const { cluster: caller } = await LocalNode.start({
      nodeName: 'caller',
      seeds: [cluster.getLocalNodeId()],
    });
    const files = caller.actors.service('files');
    await files.waitFor('get');
    const all = Array.from({ length: 100 }, (_, id) => drained(files.stream('get', 1 + (id % 8))));
    expect(new Set((await Promise.all(all)).map(({ end }) => end))).toEqual(new Set(['done']));
  });

  test('stay Buffers with their own memory, without a warning', async () => {
    const world = await streaming({
      get: () => Readable.from([Buffer.from('ab'), Buffer.alloc(100_000), new Uint8Array(2)]),
    });
    const warnings = world.eventsOn(2, 'warning');
    const items = (await world.read('get')).items as Uint8Array[];
    expect(items.map((item) => [Buffer.isBuffer(item), item.buffer.byteLength])).toEqual([
      [true, 2],
      [true, 100_000],
      [false, 2],
    ]);
    expect(warnings).toEqual([]);
  });

  test('are split if a Readable has buffered more bytes than fit in a message', async () => {
    const source = new Readable({ read() {} });
    for (let byte = 0; byte < 40; byte += 1) source.push(Buffer.alloc(50_000, byte));
    source.push(null);
    const { items, end } = await (await streaming({ get: () => source })).read('get');
    const whole = Buffer.concat(items as Buffer[]);
    expect([end, whole.length, whole[131_072], whole.at(-1)]).toEqual(['done', 2_000_000, 2, 39]);
  });

  describe.each([1_048_576, 4_096])('with a limit of %i bytes for a message', (maxMessageBytes) => {
    const config = { limits: { maxMessageBytes } };
    const bytes = Buffer.alloc(3 * maxMessageBytes, 'abcdefg');
    const text = `a${'😀'.repeat(maxMessageBytes)}${'x'.repeat(maxMessageBytes)}`;

    test.each([
      ['`Readable.from`', () => Readable.from(bytes)],
      ['a Readable of bytes', () => new PassThrough().end(bytes)],
      ['a `Blob`', () => new Blob([bytes]).stream()],
      ['a `Response`', () => new Response(bytes).body],
    ])('are split if %s has a larger chunk', async (_, get) => {
      const { items, end } = await (await streaming({ get }, config)).read('get');
      expect([end, Buffer.concat(items as Buffer[]).equals(bytes)]).toEqual(['done', true]);
    });

    test.each([
      [
        '`Readable.from`',
        () => Readable.from([text, 'z'], { objectMode: false, encoding: 'utf8' }),
      ],
      ['`Readable.from` of one string', () => Readable.from(`${text}z`)],
      ['a Readable with an encoding', () => new PassThrough({ encoding: 'utf8' }).end(`${text}z`)],
    ])('are split between characters if %s has a larger string', async (_, get) => {
      const { items, end } = await (await streaming({ get }, config)).read('get');
      expect([end, items.join('') === `${text}z`]).toEqual(['done', true]);
      expect(items.some((item) => /\p{Surrogate}/u.test(`${item}`))).toBe(false);
    });

    test.each([
      ['a frame of a web stream', () => new ReadableStream({ pull: (to) => to.enqueue(bytes) })],
      ['a string among the records of a Readable', () => Readable.from([text, 'z'])],
      ['a buffer among the records of a Readable', () => Readable.from([bytes, 'z'])],
      ['an object of a Readable', () => Readable.from([{ bytes }])],
    ])('are not split if they are %s', async (_, get) => {
      const { items, end } = await (await streaming({ get }, config)).read('get');
      expect([end, items]).toEqual(['not_serializable', []]);
    });
  });

  test('are arrays of bytes if they come from the web stream of a file, or are an `ArrayBuffer`', async () => {
    const { cluster } = await LocalNode.start({ nodeName: 'replica' });
    const [url, buffer] = [new URL(import.meta.url), Uint8Array.of(1, 2).buffer];
    const file = await open(url);
    await cluster.actors.serve('files', {
      file: () => file.readableWebStream(),
      buffer: () => Readable.toWeb(Readable.from([buffer])),
    });
    const read = async (method: string) =>
      (await drained(cluster.actors.service('files').stream(method))).items as Uint8Array[];
    expect(Buffer.concat(await read('file')).equals(readFileSync(url))).toBe(true);
    await file.close();
    expect(await read('buffer')).toEqual([Uint8Array.of(1, 2)]);
  });

  test('may be lists of more than 65,000 values', async () => {
    const { read } = await streaming({ get: () => Readable.from([Array(100_000).fill(1)]) });
    expect((await read('get')).items).toEqual([Array(100_000).fill(1)]);
  });

  test.each([
    [{ run() {} }, 'item.run is a function'],
    [new Uint8Array(2_000_000), 'item is larger than `limits.maxMessageBytes`'],
    [(function* () {})(), 'item is a synchronous generator'],
  ])('end at one that cannot be sent, which is logged (%#)', async (bad, text) => {
    const steps: string[] = [];
    const world = await streaming({
      async *get() {
        try {
          yield* ['a', bad, 'c'];
        } finally {
          steps.push('closed');
        }
      },
    });
    const { items, end, error } = await world.read('get');
    expect([items, end, steps]).toEqual([['a'], 'not_serializable', ['closed']]);
    expect(error?.message).toContain(text);
    expect(error?.message).not.toContain('1.1.0');
    expect((await reportOf(world)).lastBug.error).toContain(text);
  });

  test.each([
    ['as an item', (body: Readable) => Readable.from([body]), 'item is a stream'],
    ['in a field', (body: Readable) => ({ type: 'text', body }), 'item.body is a stream'],
    [
      'as the value of a generator',
      async function* (body: Readable) {
        yield* [];
        return body;
      },
      'write `yield*` instead of `return`',
    ],
  ])('cannot have a stream %s, which is closed', async (_, resultOf, text) => {
    const body = new PassThrough();
    const { end, error } = await (await streaming({ get: () => resultOf(body) })).read('get');
    expect([end, body.destroyed]).toEqual(['not_serializable', true]);
    expect(error?.message).toContain(text);
  });

  test('precede the exception of the method, which every later read repeats', async () => {
    const { outcome, users } = await streaming({
      async *get() {
        yield 'a';
        fail();
      },
    });
    const stream = users.stream('get');
    const { items, error } = await outcome(drained(stream));
    expect(items).toEqual(['a']);
    expect(error).toMatchObject({ reason: 'failed', delivered: 'yes' });
    expect(await outcome(stream.next())).toBe(error);
  });
});

describe('a stream', () => {
  test('is one call, which begins at the first read', async () => {
    let runs = 0;
    const get = () => {
      runs += 1;
      return Readable.from(['a', 'b', 'c']);
    };
    const { outcome, sim, users } = await streaming({ get });
    const stream = users.stream('get');
    await sim.advance(100);
    expect(runs).toBe(0);
    expect(await outcome(stream.next())).toEqual({ done: false, value: 'a' });
    expect((await outcome(drained(stream))).items).toEqual(['b', 'c']);
    expect((await outcome(drained(stream))).error.code).toBe('INVALID_ARGUMENT');
    expect((await outcome(lastValueFrom(from(stream)))).code).toBe('INVALID_ARGUMENT');
    expect(runs).toBe(1);
  });

  test('that was closed before its first read never runs, and does not look complete', async () => {
    const { outcome, users } = await streaming({ get: fail });
    const stream = users.stream('get');
    await stream.return();
    expect((await outcome(drained(stream))).error).toMatchObject({
      reason: 'cancelled',
      delivered: 'no',
    });
  });

  test('without a replica can be retried endlessly without blocking the process', async () => {
    const { on, outcome, pause, users } = await simulated(2);
    void pause(1_000).then(() => on(2).serve('users', { get: letters }));
    const items = defer(() => users.stream('get')).pipe(retry(1_000), toArray());
    expect(await outcome(lastValueFrom(items))).toEqual(['a', undefined, 'c']);
  });

  test.each([
    [undefined, {}, 60_000],
    [700, {}, 700],
    [700, { timeoutMs: 900 }, 900],
  ])(
    'of a handle with the timeout %s and the options %j waits %i ms for each item',
    async (timeoutMs, options, waitMs) => {
      const world = await streaming({
        async *get(_: unknown, call: ServiceCall) {
          for (const share of [0.8, 0.8, 0.8, 1.2])
            yield await world.pause(share * waitMs).then(() => call.timeoutMs);
        },
      });
      const stream = world.on(1).service('users', { timeoutMs }).stream('get', 0, options);
      const reading = drained(stream);
      await world.sim.advance(4 * waitMs);
      const { items, error } = await reading;
      expect(items).toEqual([waitMs, waitMs, waitMs]);
      expect(error).toMatchObject({ reason: 'timeout', delivered: 'yes' });
      expect((await reportOf(world)).recentFailures).toBe(1);
    },
  );

  test('does not time out while its reader is slow', async () => {
    const { outcome, pause, users } = await streaming({ get: letters });
    const stream = users.stream('get', 0, { timeoutMs: 100 });
    expect((await outcome(drained(stream, () => pause(1_000)))).end).toBe('done');
  });

  test('is read by a guest and by its own node', async () => {
    const { cluster } = await LocalNode.start({ nodeName: 'replica' });
    await cluster.actors.serve('users', { get: letters });
    const guest = await createGuest({ seeds: [cluster.getLocalNodeId()] });
    for (const { actors } of [guest, cluster])
      expect((await drained(actors.service('users').stream('get'))).items).toHaveLength(3);
    await guest.stop();
  });
});

describe('a reader that leaves', () => {
  const sources = (
    closed: () => void,
  ): Record<string, (_: unknown, call: ServiceCall) => unknown> => ({
    async *generator(_, call) {
      try {
        yield* watch(_, call);
      } finally {
        closed();
      }
    },
    readable() {
      const stream = new PassThrough({ objectMode: true }).on('close', closed);
      stream.write('first');
      return stream;
    },
    web: () => new ReadableStream({ start: (to) => to.enqueue('first'), cancel: closed }),
    events() {
      const emitter = new EventEmitter().once('removeListener', closed);
      const events = eventsOf(emitter, 'item');
      emitter.emit('item');
      return events;
    },
  });

  test.each(Object.keys(sources(fail)))(
    'closes an idle %s at once, and is no failure of the replica',
    async (method) => {
      const closed: number[] = [];
      const world = await streaming(sources(() => void closed.push(1)));
      const { outcome, pause, sim, users } = world;
      const user = new AbortController();
      const aborted = drained(users.stream(method, 0, { signal: user.signal }));
      const subscription = from(users.stream(method)).subscribe();
      const broken = async () => {
        for await (const _ of users.stream(method)) if (await pause(40_000).then(() => true)) break;
      };
      const breaking = broken();
      await sim.advance(39_000);
      expect(await reportOf(world)).toMatchObject({ running: 3, streams: 3 });
      user.abort();
      subscription.unsubscribe();
      await outcome(breaking);
      await sim.advance(100);
      expect([closed.length, (await aborted).end]).toEqual([3, 'cancelled']);
      expect(await reportOf(world)).toMatchObject({ running: 0, recentFailures: 0, lastBug: null });
    },
  );

  test('never makes the caller skip a replica', async () => {
    const world = await streaming({ watch, get: () => 'n2' }, {}, 3);
    await world.outcome(world.on(3).serve('users', { get: () => 'n3', watch: () => 'only' }));
    for (let count = 0; count < 20; count += 1) {
      const stream = world.users.stream('watch');
      await world.outcome(stream.next());
      await world.sim.advance(20);
      await stream.return();
    }
    expect(await world.tally(4, () => world.users.ask('get'), 0)).toEqual({ n2: 2, n3: 2 });
  });

  test.each(['abort', 'return'])(
    'by `%s` gets an error instead of the items that have arrived',
    async (way) => {
      const { outcome, pause, users } = await streaming({ get: letters });
      const user = new AbortController();
      const stream = users.stream('get', 0, { signal: user.signal });
      const leave = () =>
        pause(100).then(() => (way === 'abort' ? user.abort() : void stream.return()));
      expect(await outcome(drained(stream, leave))).toMatchObject({
        items: ['a'],
        end: 'cancelled',
      });
    },
  );

  test('before its call has a slot keeps the method from starting', async () => {
    const { on, outcome, sim, users } = await simulated(2);
    const ran: unknown[] = [];
    const get = (id: unknown, call: ServiceCall) => ran.push(id) && watch(id, call);
    await outcome(on(2).serve('users', { get }, { concurrency: 1 }));
    const streams = [1, 2, 3].map((id) => users.stream('get', id));
    const firsts = streams.map((stream) => stream.next());
    await sim.advance(100);
    await streams[1]?.return();
    await streams[0]?.return();
    await outcome(Promise.all(firsts));
    expect(ran).toEqual([1, 3]);
  });

  test('does not hide an exception in the cleanup of the method', async () => {
    const world = await streaming({
      async *get(_: unknown, call: ServiceCall) {
        yield* watch(_, call);
        fail();
      },
    });
    const lines = world.eventsOn(2, 'service.threw');
    const stream = world.users.stream('get');
    await world.outcome(stream.next());
    await stream.return();
    await world.sim.advance(100);
    expect(lines).toHaveLength(1);
  });
});

describe('back-pressure', () => {
  test.each([
    [1, 256],
    [100_000, 4],
  ])('keeps a method with items of %i bytes at %i items', async (bytes, most) => {
    let made = 0;
    const { outcome, sim, users } = await streaming({
      async *get() {
        for (made = 1; made <= 2 * most; made += 1) yield new Uint8Array(bytes);
      },
    });
    const stream = users.stream('get');
    await outcome(stream.next());
    await sim.advance(1_000);
    expect(made).toBe(most);
    expect((await outcome(drained(stream))).items).toHaveLength(2 * most - 1);
  });

  test('lets downloads take turns on a slow link, and a call overtake them', async () => {
    const get = () => Readable.from(Array(4).fill(new Uint8Array(60_000)));
    const { outcome, sim, users } = await streaming({ get, ping: () => 'pong' });
    sim.degrade({ bytesPerSecond: 2_000_000 });
    const arrivals: unknown[] = [];
    const ids = [...Array(30).keys()];
    const downloads = ids.map((id) => drained(users.stream('get'), () => arrivals.push(id)));
    await sim.advance(100);
    arrivals.push(await outcome(users.ask('ping')));
    await outcome(Promise.all(downloads));
    expect(arrivals.indexOf('pong')).toBeLessThan(30);
    expect(new Set(arrivals.slice(0, 45)).size).toBe(31);
    expect(arrivals).toHaveLength(121);
  });

  test('gives a stream its share while replies keep the send queue from emptying', async () => {
    const bytes = new Uint8Array(60_000);
    const get = () => Readable.from(Array(30).fill(bytes));
    const { outcome, sim, users } = await streaming({ get, page: () => bytes });
    sim.degrade({ bytesPerSecond: 10_000_000 });
    let pages = 0;
    const caller = async () => {
      while (pages < 1_000) await users.ask('page').then(() => (pages += 1));
    };
    const callers = Promise.all(Array.from({ length: 30 }, caller));
    expect((await outcome(drained(users.stream('get')))).items).toHaveLength(30);
    expect(pages).toBeLessThan(500);
    pages = 1_000;
    await outcome(callers);
  });

  test('carries items through a send queue that holds fewer than one of them', async () => {
    const get = () => Readable.from(Array(20).fill(new Uint8Array(8_000)));
    const limits = { maxDataQueueBytes: 16_384, maxMessageBytes: 8_192 };
    const { outcome, sim, users } = await streaming({ get }, { limits });
    sim.degrade({ bytesPerSecond: 1_000_000 });
    const all = await outcome(Promise.all([1, 2, 3].map(() => drained(users.stream('get')))));
    expect(all.map(({ items }: { items: unknown[] }) => items.length)).toEqual([20, 20, 20]);
  });

  test('leaves half of `maxPendingAsks` to asks', async () => {
    const limits = { maxPendingAsks: 4 };
    const { outcome, users } = await streaming({ watch, get: () => 'ok' }, { limits });
    const open = () => outcome(users.stream('watch').next());
    expect([await open(), await open()]).toMatchObject([{ value: 'first' }, { value: 'first' }]);
    expect((await open()).message).toContain('2 streams from n2');
    expect(await outcome(users.ask('get'))).toBe('ok');
  });
});

describe.each(['replica', 'node of the replica', 'node of the caller'])(
  'when the %s stops',
  (who) => {
    const stop = ({ replica, sim }: World) =>
      (who === 'replica' ? replica : sim.node(who.endsWith('caller') ? 'n1' : 'n2').cluster).stop();

    test.each([
      [1, 'done', 0],
      [30, 'stopped', 1],
    ])('a stream that needs %i s ends as %s', async (seconds, end, warningCount) => {
      const world = await streaming({
        async *get() {
          for (let count = 0; count < seconds; count += 1) yield await world.pause(1_000);
        },
      });
      const warnings = world.eventsOn(who.endsWith('caller') ? 1 : 2, 'warning');
      const reading = drained(world.users.stream('get'));
      await world.sim.advance(100);
      await world.outcome(stop(world));
      expect([(await world.outcome(reading)).end, warnings.length]).toEqual([end, warningCount]);
    });

    test('a subscription ends at once, and a new one does not delay the stop either', async () => {
      const world = await streaming({ watch }, { leaveTimeoutMs: 60_000 });
      const subscribe = () => drained(world.users.stream('watch', 0, ENDLESS));
      const first = subscribe();
      await world.sim.advance(100);
      const stopping = stop(world);
      const second = subscribe();
      await world.sim.settle(stopping, { withinMs: 3_000 });
      expect(await world.outcome(first)).toMatchObject({ items: ['first'], end: 'stopped' });
      expect(await world.outcome(second)).toMatchObject({ items: [], error: expect.any(Error) });
    });

    test('a slow reader still gets the items that have arrived', async () => {
      const world = await streaming({ get: letters });
      const stream = world.users.stream('get');
      await world.outcome(stream.next());
      await world.sim.settle(stop(world), { withinMs: 3_000 });
      expect(await world.outcome(drained(stream))).toEqual({
        items: [undefined, 'c'],
        end: 'done',
      });
    });
  },
);

test('a subscription that a stopping node opens while it waits for a stream fails at once', async () => {
  const world = await streaming({ watch }, { leaveTimeoutMs: 60_000 });
  await world.outcome(world.users.stream('watch').next());
  void world.sim.node('n1').cluster.stop();
  await world.sim.advance(1_000);
  const { error } = await world.sim.settle(drained(world.users.stream('watch', 0, ENDLESS)));
  expect(error).toMatchObject({ reason: 'stopped', delivered: 'no' });
});

describe('a subscription', () => {
  test('counts as a success at its first item, so a broken replica beside it is skipped', async () => {
    const { on, outcome, tally, users } = await streaming({ watch }, {}, 3);
    await outcome(on(3).serve('users', { watch: fail }));
    const counts = await tally(100, () => users.stream('watch', 0, ENDLESS).next());
    expect(counts.failed).toBeLessThan(15);
  });

  test('ends the failures in a row of its method', async () => {
    const world = await streaming({
      watch: (isBad: boolean, call: ServiceCall) => (isBad ? fail() : watch(0, call)),
    });
    for (const isBad of [true, true, true, true, true, false])
      await world.outcome(world.users.stream('watch', isBad, ENDLESS).next());
    expect(await reportOf(world)).toMatchObject({ recentFailures: 5, isFailing: false });
  });

  test('that is relayed ends as `stopped` when its source stops, which is no bug', async () => {
    const relay = (_: unknown, call: ServiceCall): unknown =>
      world.on(2).service('source').stream('watch', 0, call);
    const world: World = await streaming({ relay }, {}, 3);
    const source = await world.outcome(world.on(3).serve('source', { watch }));
    const reading = drained(world.users.stream('relay', 0, ENDLESS), () => source.stop());
    expect((await world.outcome(reading)).end).toBe('stopped');
    expect(await reportOf(world)).toMatchObject({ recentFailures: 0, lastBug: null });
  });

  test('that ignores its signal does not delay the stop of its replica', async () => {
    const world = await streaming({
      async *watch() {
        yield* ['first', hang()];
      },
    });
    const warnings = world.eventsOn(2, 'warning');
    await world.outcome(world.users.stream('watch', 0, ENDLESS).next());
    await world.sim.settle(world.replica.stop(), { withinMs: 1_000 });
    expect(warnings).toEqual([]);
  });
});

describe('`ask` of a method that streams', () => {
  test('says to use `stream`, and closes the result', async () => {
    const stream = new PassThrough();
    const { outcome, users } = await streaming({ get: () => stream });
    expect((await outcome(users.ask('get'))).message).toContain('call it with `stream`');
    expect(stream.destroyed).toBe(true);
  });

  test('survives the read stream of a missing file', async () => {
    const { cluster } = await LocalNode.start({ nodeName: 'replica' });
    const streams: Readable[] = [];
    const get = () => streams[streams.push(createReadStream('/no/such/file')) - 1];
    await cluster.actors.serve('files', { get });
    const files = cluster.actors.service('files');
    await expect(files.ask('get')).rejects.toMatchObject({ reason: 'not_serializable' });
    expect((await drained(files.stream('get'))).error?.cause).toMatchObject({ code: 'ENOENT' });
    await expect.poll(() => streams.map(({ closed }) => closed)).toEqual([true, true]);
  });

  test('survives the read stream of a missing file inside a reply, and closes it', async () => {
    const { cluster } = await LocalNode.start({ nodeName: 'replica' });
    const streams: Readable[] = [];
    const { proxy, revoke } = Proxy.revocable({}, {});
    revoke();
    const body = () => streams[streams.push(createReadStream('/no/such/file')) - 1];
    await cluster.actors.serve('files', {
      get: async () => ({ proxy, files: [{ body: body() }] }),
    });
    const reply = cluster.actors.service('files').ask('get');
    await expect(reply).rejects.toMatchObject({ reason: 'not_serializable' });
    await expect.poll(() => streams[0]?.closed).toBe(true);
    expect(streams[0]?.listenerCount('error')).toBeGreaterThan(0);
  });

  test('still gets a list that is also an async iterable', async () => {
    const get = () => Object.assign(['a'], { [Symbol.asyncIterator]: letters });
    const { outcome, users } = await streaming({ get });
    expect(await outcome(users.ask('get'))).toEqual(['a']);
  });
});

test('`replicas$` emits the nodes of a service at each change', async () => {
  const { on, outcome, replica, sim, users } = await streaming({ get: letters }, {}, 3);
  const seen: string[] = [];
  users.replicas$.subscribe((ids) => seen.push(ids.map((id) => id.slice(0, 2)).join()));
  await outcome(on(3).serve('users', { get: letters }));
  await outcome(on(3).serve('users', { get: letters, other: letters }));
  await outcome(replica.stop());
  await outcome(sim.node('n1').cluster.stop());
  expect(seen).toEqual(['n2', 'n2,n3', 'n3', '']);
});
