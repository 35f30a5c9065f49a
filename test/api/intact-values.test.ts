/** Random values keep their content and their classes on every way that carries one. */

import { isDeepStrictEqual } from 'node:util';
import { serialize } from 'node:v8';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { defineKind, entities } from '../../src/durable/index.ts';
import type { ServiceCall } from '../../src/index.ts';
import { reply } from '../../src/machine.ts';
import { rooms } from '../../src/rooms/index.ts';
import { createSimulation } from '../../src/testing/index.ts';
import { allOrFew } from '../support/cases.ts';
import { anyNestedError, anyTemporal, spelledOut, TEMPORAL_VALUES } from '../support/values.ts';

const bytes = fc
  .tuple(fc.constantFrom(0, 1, 5, 255, 256, 3_000), fc.nat(255), fc.boolean())
  .map(([size, fill, isBuffer]) =>
    isBuffer ? Buffer.alloc(size, fill) : new Uint8Array(size).fill(fill),
  );
const { value: anyValue } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 4 },
    bytes,
    fc.oneof(
      fc.constantFrom(null, undefined, true, Number.NaN, 1.5),
      fc.integer(),
      fc.bigInt(),
      fc.string({ unit: 'binary' }),
      fc.date({ noInvalidDate: true }),
    ),
    anyTemporal,
    anyNestedError,
    fc.array(tie('value'), { maxLength: 4 }),
    fc.dictionary(fc.constantFrom('a', 'b', 'c', '12'), tie('value'), { noNullPrototype: true }),
    fc.array(tie('value'), { maxLength: 3 }).map((items) => new Set(items)),
    fc.array(fc.tuple(bytes, tie('value')), { maxLength: 3 }).map((pairs) => new Map(pairs)),
  ),
}));
const VALUES: unknown[] = [
  // Equal bytes that only change their class are a change too, for which a room sends a patch.
  Buffer.from('hello'),
  new Uint8Array(Buffer.from('hello')),
  // So are two values that differ only in what they do not show as properties.
  ...TEMPORAL_VALUES,
  new SuppressedError(new Error('rollback failed'), new Error('no such customer'), 'both'),
  new SuppressedError(new Error('rollback failed'), new Error('no such order'), 'both'),
  new AggregateError([new Error('a', { cause: new AggregateError(['b', 7]) }), null], 'all'),
  // These span several records of a link.
  Buffer.alloc(70_000, 1),
  [new Uint8Array(70_000), Buffer.alloc(70_000, 2), new Uint8Array(1)],
  ...(await fc.sample(anyValue, { seed: 1, numRuns: allOrFew(300, 40) })),
];

const machine = createMachine({
  types: {} as {
    context: { value: unknown; rows: number[] };
    input: { value: unknown };
    events: { type: 'put'; value: unknown } | { type: 'get' } | { type: 'end' };
  },
  // The rows make a room large enough for patches.
  context: ({ input }) => ({ value: input.value, rows: new Array(3_000).fill(1_000) }),
  initial: 'open',
  on: {
    put: {
      actions: [assign({ value: ({ event }) => event.value }), reply(({ event }) => event.value)],
    },
    get: { actions: reply(({ context }) => context.value) },
    end: '.done',
  },
  states: { open: {}, done: { type: 'final' } },
  output: ({ context }) => context.value,
});
const kind = defineKind({ name: 'boxes', machine, history: { keepMs: 3_600_000 }, feeds: ['all'] });

async function twoNodes() {
  const sim = createSimulation({ seed: 1, nodes: 2, store: {} });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  /** Expects that `carry` resolves to a list of copies of each value. */
  async function expectIntact(carry: (value: unknown, key: string) => Promise<unknown[]>) {
    for (const [at, value] of VALUES.entries()) {
      const copies = await sim.settle(carry(value, `k${at}`));
      const changed = copies.flatMap((copy, way) =>
        isDeepStrictEqual(spelledOut(copy), spelledOut(value)) ? [] : way,
      );
      expect(changed, `the ways that have changed value ${at}`).toEqual([]);
    }
  }
  return { sim, expectIntact, here: sim.node('n1').cluster, there: sim.node('n2').cluster };
}

test.each(['n1', 'n2'])('calls, streams, messages and topics to %s keep each value', async (to) => {
  const { sim, expectIntact, here } = await twoNodes();
  const target = sim.node(to).cluster;
  const methods = {
    echo: (value: unknown, { meta }: ServiceCall) => [value, meta.value],
    async *items(value: unknown) {
      yield* [value, { value }];
    },
  };
  await sim.settle(target.actors.serve('echo', methods));
  target.actors.behaviors.register('box', machine);
  await sim.advance(1_000);
  let heard: unknown;
  target.topic('news').messages$.subscribe((value) => (heard = value));
  const echo = here.actors.service<typeof methods>('echo');
  await expectIntact(async (value, key) => {
    here.topic('news').publish(value);
    const items = [];
    for await (const item of echo.stream('items', value)) items.push(item);
    const box = await here.actors.spawn('box', { on: target.getLocalNodeId(), input: { value } });
    const input = await box.ask({ type: 'get' });
    box.send({ type: 'put', value: [value] });
    const { context } = (await box.snapshot()) as { context: { value: unknown[] } };
    const replies = await echo.ask('echo', value, { meta: { value }, by: { key } });
    const inItem = Reflect.get(Object(items[1]), 'value');
    return [...replies, items[0], inItem, input, context.value[0], heard];
  });
});

test('rooms keep each value in replies, snapshots and patches, and when they move', async () => {
  const { sim, expectIntact, here, there } = await twoNodes();
  const boxes = rooms(here, { name: 'boxes', machine });
  rooms(there, { name: 'boxes', machine });
  await sim.advance(1_000);
  const followed = await sim.settle(boxes.create('followed', { value: 0 }));
  let patched: unknown;
  followed.snapshots$.subscribe(({ context }) => (patched = context.value));
  await expectIntact(async (value, key) => {
    const box = await boxes.create(key, { value });
    const answer = await followed.ask({ type: 'put', value });
    await new Promise<void>((resolve) => sim.clock.setTimeout(resolve, 500));
    return [answer, patched, (await box.snapshot())?.context.value];
  });
  await sim.settle(there.stop());
  await expectIntact(async (_, key) => [await boxes.get(key).ask({ type: 'get' })]);
});

test('entities keep each value before and after a reload', async () => {
  const { sim, expectIntact, here, there } = await twoNodes();
  entities(there, kind, { store: sim.store });
  const boxes = entities<typeof kind>(here, { name: 'boxes' });
  const stateOf = async (key: string) => (await boxes.get(key).snapshot())?.context.value;
  await expectIntact(async (value, key) => {
    const box = await boxes.create(key, { value });
    await boxes.create(`posted-${key}`, { value: 0 });
    await boxes.get(`posted-${key}`).post({ type: 'put', value });
    return [await stateOf(key), await box.ask({ type: 'put', value }, { once: 'put' })];
  });
  await sim.settle(there.stop());
  const fed = new Map<string, unknown>();
  entities(here, kind, { store: sim.store }).feed('all', ({ key, context }) => {
    fed.set(key, context.value);
  });
  await sim.advance(30_000);
  const listed = await sim.settle(boxes.list({ limit: 1_000 }));
  await expectIntact(async (value, key) => {
    const box = boxes.get(key);
    const storedReply = await box.ask({ type: 'put', value }, { once: 'put' });
    const put = Object((await box.history()).find(({ event }) => event.type === 'put')?.event);
    box.send({ type: 'end' });
    const encoded = serialize(spelledOut(value));
    return [
      storedReply,
      // The history omits the fields of a large event.
      // It keeps an error as a plain object.
      ('value' in put || encoded.length < 4_000) && !encoded.includes('Error') ? put.value : value,
      await box.result(),
      await stateOf(`posted-${key}`),
      listed.find((item) => item.key === key)?.context?.value,
      fed.get(key),
    ];
  });
});

test('a repeated event is recognized, although its bytes have changed their class', async () => {
  const { sim, here } = await twoNodes();
  const boxes = entities(here, kind, { store: sim.store });
  const box = await sim.settle(boxes.create('a', { value: 0 }));
  const put = (value: unknown) => sim.settle(box.ask({ type: 'put', value }, { once: 'put' }));
  await put(Uint8Array.of(1));
  expect(await put(Buffer.of(1))).toStrictEqual(Uint8Array.of(1));
});
