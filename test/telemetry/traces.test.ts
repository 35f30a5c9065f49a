/** A trace propagates to the work that other nodes do for it. */
import { SpanKind } from '@opentelemetry/api';
import { expect, test } from 'vitest';
import { setup } from 'xstate';
import { type Ref, reply } from '../../src/index.ts';
import { actorHandler, Client, meshTransport, Node } from '../../src/sharding/index.ts';
import { startPair, work } from './traces.fixtures.ts';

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
  const handler = actorHandler(
    () => ({
      init: () => null,
      handleCall: () => {
        work();
        return [1, null];
      },
      handleCast: () => null,
    }),
    { cacheSize: 1_024 },
  );
  const node = new Node({ transport: meshTransport(b.cluster), numShards: 8, handler });
  void node.run();
  await node.started;
  const client = new Client({ transport: meshTransport(a.cluster), numShards: 8 });
  expect(await trail(() => client.requestKey('user-1', 'pay'))).toEqual(TRAIL);
});
