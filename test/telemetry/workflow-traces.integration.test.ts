/** A trace follows a workflow through its creation, steps, children, queues and crashes. */
import { trace } from '@opentelemetry/api';
import { expect, onTestFinished, test } from 'vitest';
import { fromPromise, setup } from 'xstate';
import {
  type AnyKind,
  defineKind,
  defineQueue,
  entities,
  memoryStore,
  queue,
} from '../../src/durable/index.ts';
import { runEntity, step } from '../../src/machine.ts';
import { telemetry } from '../../src/telemetry/index.ts';
import { createSimulation } from '../../src/testing/index.ts';
import { LocalNode } from '../support/local-node.ts';
import { Collected } from '../support/telemetry.ts';

const tracer = () => trace.getTracer('the program');
const mark = (name: string) => () => tracer().startSpan(name).end();

/** Runs a call in a new trace, and returns the id of that trace. */
function traced(call: () => Promise<unknown>): Promise<string> {
  return tracer().startActiveSpan('request', { root: true }, async (span) => {
    await call();
    span.end();
    return span.spanContext().traceId;
  });
}

function setUp() {
  const collected = new Collected();
  const store = memoryStore();
  const start = async (...kinds: readonly AnyKind[]) => {
    const { cluster } = await LocalNode.start({ nodeName: 'a', store });
    onTestFinished(telemetry(cluster));
    await Promise.all(kinds.map((kind) => entities(cluster, kind).started));
    return cluster;
  };
  const spansNamed = async (name: string, count = 1) => {
    const find = () => collected.spans.filter((span) => span.name === name);
    await expect.poll(() => find().length).toBe(count);
    return find();
  };
  const tracesOf = async (name: string, count = 1) =>
    (await spansNamed(name, count)).map((span) => span.spanContext().traceId);
  return { start, spansNamed, tracesOf };
}

test.each([true, false])(
  'the trace of `create` with `wait: %s` includes each attempt of a step, and the work of a child entity',
  async (wait) => {
    const { start, spansNamed, tracesOf } = setUp();
    const charge = step(
      async ({ attempt }) => {
        mark('provider')();
        if (attempt === 1) throw new Error('busy');
      },
      { minDelayMs: 1 },
    );
    const parcel = setup({ actors: { book: step(async () => {}) } }).createMachine({
      initial: 'booking',
      states: { booking: { invoke: { src: 'book', onDone: 'done' } }, done: { type: 'final' } },
    });
    const order = setup({
      actors: { charge, ship: runEntity('parcels', { cancel: null }) },
      actions: { thank: mark('thank') },
    }).createMachine({
      initial: 'charging',
      states: {
        charging: { invoke: { src: 'charge', onDone: 'shipping' } },
        shipping: { invoke: { src: 'ship', input: {}, onDone: 'done' } },
        done: { entry: 'thank' },
      },
    });
    const orders = defineKind({ name: 'orders', machine: order });
    const cluster = await start(orders, defineKind({ name: 'parcels', machine: parcel }));
    const id = await traced(() => entities(cluster, orders).create('o', undefined, { wait }));

    expect(await tracesOf('thank')).toEqual([id]);
    expect(await tracesOf('step book')).toEqual([id]);
    const attempts = await spansNamed('step charge', 2);
    expect(attempts.map((span) => [span.spanContext().traceId, span.status.code])).toEqual([
      [id, 2],
      [id, 0],
    ]);
    expect((await spansNamed('provider', 2)).map((span) => span.parentSpanContext?.spanId)).toEqual(
      attempts.map((span) => span.spanContext().spanId),
    );
  },
);

test("each item of a queue has a span in the trace of its own add, and the key's turn has none", async () => {
  const { start, tracesOf } = setUp();
  const hooks = queue(await start(), defineQueue({ name: 'hooks', run: mark('provider') }));
  const ids = await Promise.all([1, 2].map((n) => traced(() => hooks.add(n, { key: 'a' }))));
  expect([await tracesOf('step run', 2), await tracesOf('provider', 2)]).toEqual([ids, ids]);
  expect(await tracesOf('step turn', 0)).toEqual([]);
});

test('each queued step stays in the trace of its own creation, even after a restart of the node', async () => {
  const { start, tracesOf } = setUp();
  const kindOf = (run: (signal: AbortSignal) => Promise<void>) =>
    defineKind({
      name: 'mails',
      handOverMs: 20,
      machine: setup({
        actors: { send: step(({ signal }) => run(signal), { concurrency: 1, minDelayMs: 1 }) },
      }).createMachine({ invoke: { src: 'send' } }),
    });
  const hanging = kindOf(() => new Promise(() => {}));
  const first = await start(hanging);
  const ids = [];
  for (const key of ['a', 'b']) ids.push(await traced(() => entities(first, hanging).create(key)));
  await first.stop();

  await start(kindOf(async () => mark('sent')()));
  expect((await tracesOf('sent', 2)).sort()).toEqual(ids.sort());
});

test('a deferred event runs in the trace of its sender, and an `after` timer starts a new, linked trace', async () => {
  const { start, spansNamed, tracesOf } = setUp();
  const machine = setup({
    actions: { ship: mark('ship'), remind: mark('remind') },
  }).createMachine({
    initial: 'unpaid',
    states: {
      unpaid: { meta: { defer: ['ship'] }, on: { pay: 'paid' } },
      paid: { on: { ship: { actions: 'ship' } }, after: { 20: { actions: 'remind' } } },
    },
  });
  const kind = defineKind({ name: 'orders', machine });
  const orders = entities(await start(kind), kind);
  const order = await orders.create('o');
  const shipping = await traced(() => orders.deliver('o', { type: 'ship' }));
  const paying = await traced(() => order.ask({ type: 'pay' }));

  expect(await tracesOf('ship')).toEqual([shipping]);
  const [delay] = await spansNamed('delay orders');
  expect(delay?.links.map((link) => link.context.traceId)).toEqual([paying]);
  expect(delay?.spanContext().traceId).not.toBe(paying);
  expect(await tracesOf('remind')).toEqual([delay?.spanContext().traceId]);
});

const BETWEEN = {
  nothing: null,
  'a promise': fromPromise(async () => {}),
  'a step that is retried': step(
    async ({ attempt }) => {
      if (attempt === 1) throw new Error('busy');
    },
    { minDelayMs: 1 },
  ),
};

test.each(Object.entries(BETWEEN))(
  'a parent that loops over children, with %s in between, starts a linked trace each minute',
  async (_, work) => {
    const collected = new Collected();
    const sim = createSimulation({ nodes: 1 });
    onTestFinished(() => sim.dispose());
    sim.start();
    await sim.advance(1_000);
    const { cluster } = sim.node('n1');
    onTestFinished(telemetry(cluster));
    const nap = setup({}).createMachine({
      initial: 'asleep',
      states: { asleep: { after: { 25000: 'done' } }, done: { type: 'final' } },
    });
    const loop = setup({
      actors: { nap: runEntity('naps', { cancel: null }), work: work ?? BETWEEN['a promise'] },
      actions: { round: mark('round') },
    }).createMachine({
      initial: 'waiting',
      states: {
        waiting: {
          entry: 'round',
          invoke: {
            src: 'nap',
            input: {},
            onDone: { target: work ? 'working' : 'waiting', reenter: true },
          },
        },
        working: { invoke: { src: 'work', onDone: 'waiting' } },
      },
    });
    entities(cluster, defineKind({ name: 'naps', machine: nap }));
    const loops = entities(cluster, defineKind({ name: 'loops', machine: loop, idleMs: 100 }));
    const id = await sim.settle(traced(() => loops.create('l')));
    await sim.advance(160_000);

    const named = (name: string) => collected.spans.filter((span) => span.name === name);
    const replies = named('reply loops');
    const [second, third] = replies.map((span) => span.spanContext().traceId);
    const rounds = named('round').map((span) => span.spanContext().traceId);
    expect(rounds).toEqual([id, id, id, second, second, second, third]);
    expect(new Set(rounds).size).toBe(3);
    expect(replies.map(({ links }) => links[0]?.context.traceId)).toEqual([id, second]);
  },
);
