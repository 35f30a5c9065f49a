/** A trace propagates to the work that other nodes do for it. */
import { context, createTraceState, ROOT_CONTEXT, SpanKind, trace } from '@opentelemetry/api';
import { expect, onTestFinished, test } from 'vitest';
import { sendTo, setup } from 'xstate';
import { type EntityRef, entities, memoryStore } from '../../src/durable/index.ts';
import { actorHandler, Client, meshTransport, Node } from '../../src/entries/sharding.ts';
import { type Ref, reply } from '../../src/index.ts';
import { telemetry } from '../../src/telemetry/index.ts';
import { LocalNode } from '../support/local-node.ts';
import { Collected } from '../support/telemetry.ts';

/** Each test has a provider of its own. */
const tracer = () => trace.getTracer('the program');

/** An application span on the node that does the work. */
function work(name = 'work'): void {
  tracer().startSpan(name).end();
}

/** A request from outside, with a `tracestate`. */
const CALLER = trace.setSpanContext(ROOT_CONTEXT, {
  traceId: '1'.repeat(32),
  spanId: '2'.repeat(16),
  traceFlags: 1,
  traceState: createTraceState('vendor=a b,other=1'),
});

async function startPair() {
  const collected = new Collected();
  const a = await LocalNode.start({ nodeName: 'a' });
  const b = await LocalNode.start({ nodeName: 'b', seeds: [a.id] });
  await a.journal.waitForUp(b.id, 5_000);
  for (const { cluster } of [a, b]) onTestFinished(telemetry(cluster));
  /** Runs an ask within a span, and returns the span names from the work's span up to that one. */
  const trail = async (ask: () => Promise<unknown>, last = 'work') => {
    await context.with(CALLER, () =>
      tracer().startActiveSpan('shop', async (span) => {
        await ask();
        span.end();
      }),
    );
    const find = () => collected.spans.findLast(({ name }) => name === last);
    await expect.poll(find).toBeDefined();
    expect(find()?.spanContext().traceState?.serialize()).toBe('vendor=a b,other=1');
    const names: string[] = [];
    let span = find();
    while (span) {
      names.push(span.name);
      const { traceId } = span.spanContext();
      const parent = span.parentSpanContext;
      span = collected.spans.find(
        (each) =>
          each.spanContext().spanId === parent?.spanId && each.spanContext().traceId === traceId,
      );
    }
    return names;
  };
  return { a, b, collected, trail };
}

const TRAIL = ['work', 'handle pay', 'ask pay', 'shop'];

test('an ask propagates the trace to functions, servers and machines on another node', async () => {
  const { a, b, collected, trail } = await startPair();
  const { behaviors } = b.cluster.actors;
  behaviors.register('function', async () => {
    await Promise.resolve();
    work();
    return 1;
  });
  behaviors.register('server', {
    init: () => null,
    handleCall: () => {
      work();
      return [1, null];
    },
    handleCast: () => null,
  });
  const machine = setup({ actions: { work: () => work(), tell: reply(() => 1) } });
  behaviors.register(
    'machine',
    machine.createMachine({ on: { pay: { actions: ['work', 'tell'] } } }),
  );
  for (const behavior of ['function', 'server', 'machine']) {
    const ref: Ref = await a.cluster.actors.spawn(behavior, { on: b.cluster.getLocalNodeId() });
    expect(await trail(() => ref.ask({ type: 'pay' })), behavior).toEqual(TRAIL);
    // An ask outside of a span begins a trace of its own.
    await ref.ask({ type: 'pay' });
    expect(
      collected.spans.findLast(({ name }) => name === 'work')?.parentSpanContext,
    ).toBeDefined();
  }
  const handled = collected.spans.filter(({ kind }) => kind === SpanKind.SERVER);
  expect(handled[0]?.attributes).toEqual({
    'chartmesh.to': 'actor',
    'chartmesh.event.type': 'pay',
  });
});

test("a failed ask marks both the caller's span and the handler's span as errors", async () => {
  const { a, b, collected } = await startPair();
  b.cluster.actors.behaviors.register('bad', () => {
    throw new Error('a secret text');
  });
  const ref: Ref = await a.cluster.actors.spawn('bad', { on: b.cluster.getLocalNodeId() });
  await expect(ref.ask({ type: 'pay' })).rejects.toThrow();
  const status = (name: string) => collected.spans.find((span) => span.name === name)?.status;
  expect(status('ask pay')).toEqual({ code: 2, message: 'failed' });
  expect(status('handle pay')).toEqual({ code: 2 });
  const failed = collected.spans.filter(({ name }) => name.endsWith(' pay'));
  expect(failed.map(({ attributes }) => attributes['error.type'])).toEqual(['failed', 'failed']);
});

test('a keyed request propagates the trace to the actor of the key', async () => {
  const { a, b, trail } = await startPair();
  const handler = actorHandler(() => ({
    init: () => null,
    handleCall: () => {
      work();
      return [1, null];
    },
    handleCast: () => null,
  }));
  const node = new Node({ transport: meshTransport(b.cluster), numShards: 8, handler });
  void node.run();
  await node.started;
  const client = new Client({ transport: meshTransport(a.cluster), numShards: 8 });
  expect(await trail(() => client.requestKey('user-1', 'pay'))).toEqual(TRAIL);
});

test('an event propagates the trace to an entity, its actions and the entities it sends to', {
  tags: 'slow',
}, async () => {
  const { a, b, collected, trail } = await startPair();
  const next = (): EntityRef => entities(b.cluster, { name: 'orders' }).get('o-2');
  const order = setup({
    types: {} as { events: { readonly type: 'pay' | 'more' } },
    actions: {
      work: ({ event }) => work(event.type === 'pay' ? 'work' : 'more work'),
      tell: sendTo(next, { type: 'more' }),
    },
  }).createMachine({ on: { pay: { actions: ['work', 'tell'] }, more: { actions: 'work' } } });
  const served = entities(b.cluster, { name: 'orders', machine: order, store: memoryStore() });
  await served.started;
  const orders = entities<typeof order>(a.cluster, { name: 'orders' });
  await orders.started;
  const pay = () => orders.get('o-1').ask({ type: 'pay' });
  const path = ['work', 'handle orders', 'ask orders', 'shop'];
  expect(await trail(pay)).toEqual(path);
  expect(await trail(pay, 'more work')).toEqual(['more work', 'handle orders', ...path.slice(1)]);
  const about = collected.spans
    .filter(({ attributes }) => attributes['chartmesh.entity.kind'] === 'orders')
    .map(({ name, attributes }) => `${name} ${attributes['chartmesh.event.type']}`);
  expect(about).toEqual(
    expect.arrayContaining(['ask orders pay', 'handle orders pay', 'handle orders more']),
  );
});
