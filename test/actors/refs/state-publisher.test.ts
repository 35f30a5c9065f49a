import { describe, expect, test } from 'vitest';
import { assign, fromPromise, fromTransition, setup } from 'xstate';
import type { Ref } from '../../../src/actors/refs/ref.ts';
import { AskError, OverloadedError } from '../../../src/errors/actors.ts';
import { SYSTEM_ACTOR } from '../../../src/wire/data.ts';
import { spawnOn, startPair } from '../actor-pair.ts';
import { PLACES } from '../actor-places.ts';
import { Listener } from './state-publisher.fixtures.ts';

const counter = setup({
  types: {
    context: {} as { readonly count: number },
    events: {} as { readonly type: 'add' | 'touch' | 'fail' | 'finish' },
  },
  actions: {
    add: assign({ count: ({ context }) => context.count + 1 }),
    fail: () => {
      throw new RangeError('broken');
    },
  },
}).createMachine({
  context: { count: 0 },
  initial: 'open',
  output: ({ context }) => context.count,
  states: {
    open: { on: { add: { actions: 'add' }, fail: { actions: 'fail' }, finish: 'done' } },
    done: { type: 'final' },
  },
});

const open = (count: number) => ({ status: 'active', value: 'open', context: { count } });

async function failure(promise: Promise<unknown>): Promise<unknown> {
  return promise.then(
    (value) => {
      throw new Error(`it came to ${String(value)}`);
    },
    (error: unknown) => error,
  );
}

describe.each(PLACES)('the snapshot of an actor %s', (_, start) => {
  test('contains the state value and the context of a machine', async () => {
    const { here, there } = await start();
    const ref = await spawnOn(here, there, counter);
    ref.send({ type: 'add' });
    expect(await ref.snapshot()).toEqual(open(1));
  });

  test('contains the status, and the context if there is one, for XState logic that is not a machine', async () => {
    const { here, there } = await start();
    const last = await spawnOn(
      here,
      there,
      fromTransition((_state, { type }) => type, 'nothing'),
    );
    last.send({ type: 'x' });
    expect(await last.snapshot()).toEqual({ status: 'active', context: 'x' });
    const promised = await spawnOn(
      here,
      there,
      fromPromise(() => new Promise(() => {})),
    );
    expect(await promised.snapshot()).toEqual({ status: 'active' });
  });

  test('is the state of a server, and undefined for a function', async () => {
    const { here, there } = await start();
    const server = {
      init: () => ({ list: [1] }),
      handleCall: () => [1, 2],
      handleCast: (message: unknown) => ({ list: [message] }),
    };
    const ref = await spawnOn(here, there, server);
    expect(await ref.snapshot()).toEqual({ list: [1] });
    ref.send('x');
    expect(await ref.snapshot()).toEqual({ list: ['x'] });
    expect(await (await spawnOn(here, there, () => 1)).snapshot()).toBeUndefined();
  });

  test('fails with `not_serializable` and the path of the field, if the context contains a function', async () => {
    const { here, there } = await start();
    const parent = setup({}).createMachine({ context: { format: () => '' } });
    const ref = await spawnOn(here, there, parent);
    const message = expect.stringContaining('cannot be sent: context.format is a function');
    expect(await failure(ref.snapshot())).toMatchObject({
      ...{ name: 'AskError', reason: 'not_serializable' },
      cause: { message },
    });
    const { heard, end } = new Listener(ref.snapshots$);
    expect(await end).toMatchObject({ reason: 'not_serializable', cause: { message } });
    expect(heard).toEqual([]);
  });

  test('fails with `no_actor` and names the actor, if it has stopped', async () => {
    const { here, there } = await start();
    const ref = await spawnOn(here, there, counter);
    await ref.stop();
    const missing = { reason: 'no_actor', target: `${there.id}#${ref.number}` };
    const error = await failure(ref.snapshot());
    expect(error).toBeInstanceOf(AskError);
    expect(error).toMatchObject({ ...missing, delivered: 'no' });
    expect(await new Listener(ref.snapshots$).end).toMatchObject(missing);
  });

  test('fails with `cancelled` if the signal is aborted', async () => {
    const { here, there } = await start();
    const ref = await spawnOn(here, there, counter);
    const signal = AbortSignal.abort(new Error('enough'));
    expect(await failure(ref.snapshot({ signal }))).toMatchObject({
      ...{ reason: 'cancelled', cause: { message: 'enough' } },
    });
  });
});

describe.each(PLACES)('the values of `snapshots$` for an actor %s', (_, start) => {
  test('begin with the current state, and follow its changes', async () => {
    const { here, there } = await start();
    const ref = await spawnOn(here, there, counter);
    ref.send({ type: 'add' });
    const listener = new Listener(ref.snapshots$);
    await listener.until(open(1));
    ref.send({ type: 'add' });
    await listener.until(open(2));
    expect(listener.heard).toEqual([open(1), open(2)]);
  });

  test('include the last of a burst of changes, and few of the others', async () => {
    const { here, there } = await start();
    const ref = await spawnOn(here, there, counter);
    const listener = new Listener(ref.snapshots$);
    await listener.until(open(0));
    for (let i = 0; i < 1_000; i += 1) ref.send({ type: 'add' });
    await listener.until(open(1_000));
    expect(listener.heard.length).toBeLessThan(10);
  });

  test('are not emitted for an event that changes nothing', async () => {
    const { here, there } = await start();
    const ref = await spawnOn(here, there, counter);
    const listener = new Listener(ref.snapshots$);
    await listener.until(open(0));
    ref.send({ type: 'touch' });
    await ref.snapshot();
    ref.send({ type: 'add' });
    await listener.until(open(1));
    expect(listener.heard).toEqual([open(0), open(1)]);
  });

  test('follow the state of a server actor, and skip calls that do not change it', async () => {
    const { here, there } = await start();
    const server = {
      init: () => 0,
      handleCall: (message: number, state: number) => [state, state + message],
      handleCast: (message: number, state: number) => state + message,
    };
    const ref = await spawnOn(here, there, server);
    const listener = new Listener(ref.snapshots$);
    await listener.until(0);
    ref.send(1);
    await listener.until(1);
    await ref.ask(0);
    await ref.ask(5);
    await listener.until(6);
    expect(listener.heard).toEqual([0, 1, 6]);
  });

  test('go to each subscriber', async () => {
    const { here, there } = await start();
    const ref = await spawnOn(here, there, counter);
    const first = new Listener(ref.snapshots$);
    await first.until(open(0));
    ref.send({ type: 'add' });
    await first.until(open(1));
    const second = new Listener(ref.snapshots$);
    await second.until(open(1));
    first.subscription.unsubscribe();
    ref.send({ type: 'add' });
    await second.until(open(2));
    expect(first.heard).toEqual([open(0), open(1)]);
    expect(second.heard).toEqual([open(1), open(2)]);
  });

  test('complete after the last state when the actor is done', async () => {
    const { here, there } = await start();
    const ref = await spawnOn(here, there, counter);
    const listener = new Listener(ref.snapshots$);
    await listener.until(open(0));
    ref.send({ type: 'add' });
    ref.send({ type: 'finish' });
    expect(await listener.end).toBeNull();
    expect(listener.heard.at(-1)).toEqual({
      ...{ status: 'done', value: 'done', context: { count: 1 }, output: 1 },
    });
  });

  test('fail with the error of the actor', async () => {
    const { here, there } = await start();
    const ref = await spawnOn(here, there, counter);
    const listener = new Listener(ref.snapshots$);
    await listener.until(open(0));
    ref.send({ type: 'fail' });
    const error = await listener.end;
    expect(error).toBeInstanceOf(AskError);
    expect(error).toMatchObject({
      ...{ reason: 'failed', target: `${there.id}#${ref.number}` },
      cause: { name: 'RangeError', message: 'broken' },
    });
  });

  test.each([
    ['odd', 'Error: odd'],
    ['x'.repeat(2_000_000), `Error: ${'x'.repeat(993)}...`],
  ])('fail with the error as a string if the error cannot be sent (%#)', async (text, message) => {
    const { here, there } = await start();
    const server = {
      init: () => 0,
      handleCall: () => [0, 0],
      handleCast: () => {
        throw new Error(text, { cause: () => 1 });
      },
    };
    const ref = await spawnOn(here, there, server);
    const listener = new Listener(ref.snapshots$);
    await listener.until(0);
    ref.send(1);
    expect(await listener.end).toMatchObject({
      ...{ reason: 'failed', cause: { message } },
    });
  });

  test('complete when somebody stops the actor', async () => {
    const { here, there } = await start();
    const ref = await spawnOn(here, there, counter);
    const listener = new Listener(ref.snapshots$);
    await listener.until(open(0));
    await ref.stop();
    expect(await listener.end).toBeNull();
  });

  test('continue after the restart policy has restarted the actor', async () => {
    const { here, there } = await start();
    const restart = { when: 'onError', minDelayMs: 1, maxDelayMs: 1 } as const;
    there.actors.behaviors.register('lasting', counter, { restart });
    const ref: Ref = await here.actors.spawn('lasting', { on: there.id });
    const listener = new Listener(ref.snapshots$);
    ref.send({ type: 'add' });
    await listener.until(open(1));
    ref.send({ type: 'fail' });
    await listener.until(open(0));
    ref.send({ type: 'add' });
    await listener.until(open(1));
    ref.send({ type: 'finish' });
    expect(await listener.end).toBeNull();
    expect(listener.heard.at(-1)).toMatchObject({ status: 'done', output: 1 });
  });

  test("complete when the subscriber's node stops, and later subscriptions fail with `node_down`", async () => {
    const { here, there } = await start();
    const ref = await spawnOn(here, there, counter);
    const listener = new Listener(ref.snapshots$);
    await listener.until(open(0));
    await here.node.cluster.stop();
    expect(await listener.end).toBeNull();
    expect(await new Listener(ref.snapshots$).end).toMatchObject({ reason: 'node_down' });
  });

  test('are not serialized once the last subscriber has left', async () => {
    const { here, there } = await start();
    let reads = 0;
    const seen = () => ({
      get value() {
        reads += 1;
        return 'x';
      },
    });
    const ref = await spawnOn(
      here,
      there,
      fromTransition(() => seen(), seen()),
    );
    const listener = new Listener(ref.snapshots$);
    const state = { status: 'active', context: { value: 'x' } };
    await listener.until(state);
    listener.subscription.unsubscribe();
    ref.send({ type: 'x' });
    expect(await ref.snapshot()).toEqual(state);
    const before = reads;
    for (let i = 0; i < 10; i += 1) ref.send({ type: 'x' });
    await ref.stop();
    expect(reads).toBe(before);
  });

  test('go to at most `maxObservers` subscribers, and one more fails with `busy`', async () => {
    const { here, there } = await start({ limits: { maxObservers: 1 } });
    const ref = await spawnOn(here, there, counter);
    const listener = new Listener(ref.snapshots$);
    await listener.until(open(0));
    expect(await new Listener(ref.snapshots$).end).toMatchObject({ reason: 'busy' });
    listener.subscription.unsubscribe();
    await new Listener(ref.snapshots$).until(open(0));
  });
});

describe('the values of `snapshots$` for an actor on another node', () => {
  test('end with the error `node_down` when that node stops', async () => {
    const { here, there } = await startPair();
    const ref = await spawnOn(here, there, counter);
    const listener = new Listener(ref.snapshots$);
    await listener.until(open(0));
    await there.node.cluster.stop();
    expect(await listener.end).toMatchObject({ reason: 'node_down' });
    expect(await failure(ref.snapshot())).toMatchObject({ reason: 'node_down' });
  });

  test("are no longer published once the subscriber's node has stopped, which frees its slot in `maxObservers`", async () => {
    const { here, there } = await startPair({ limits: { maxObservers: 1 } });
    const ref = await spawnOn(here, there, counter);
    await new Listener(ref.snapshots$).until(open(0));
    const mark = there.node.journal.mark;
    await here.node.cluster.stop();
    await there.node.journal.waitForDown(here.id, 2_000, mark);
    ref.send({ type: 'add' });
    // The limit is one observer, so this one is accepted only if the first has been removed.
    const mine = await spawnOn(there, there, counter);
    const listener = new Listener(mine.snapshots$);
    await expect.poll(() => listener.heard).toEqual([open(0)]);
  });

  test('stop being published after `unsubscribe`, even if the queue to that node was full at that moment', async () => {
    const limits = { maxObservers: 1, maxDataQueueBytes: 100_000 };
    const { here, there } = await startPair({ limits });
    const ref = await spawnOn(here, there, counter);
    const listener = new Listener(ref.snapshots$);
    await listener.until(open(0));
    ref.send(new Uint8Array(100_000));
    expect(() => ref.send({ type: 'add' })).toThrow(OverloadedError);
    listener.subscription.unsubscribe();
    expect(await new Listener(ref.snapshots$).end).toBeInstanceOf(OverloadedError);
    // The message is retried a little later. The slot is then free for another subscription.
    let failed: unknown = 'not tried';
    while (failed !== null) {
      await new Promise(setImmediate);
      const next = new Listener(ref.snapshots$);
      failed = await Promise.race([next.until(open(0)).then(() => null), next.end]);
    }
  });

  test('soon stop being published for a subscription that the receiving node does not recognize', async () => {
    const { here, there } = await startPair({ limits: { maxObservers: 1 } });
    const ref = await spawnOn(here, there, counter);
    const association = here.actors.associationTo(there.id, ref.uid);
    expect(await association.ask(SYSTEM_ACTOR, ['observe', 999, ref.number])).toBe(true);
    // The first subscription is refused, as this node does not know the token.
    await ref.snapshot();
    await ref.snapshot();
    await new Listener(ref.snapshots$).until(open(0));
  });

  test('are unaffected by malformed requests', async () => {
    const { here, there } = await startPair();
    const ref = await spawnOn(here, there, counter);
    const association = here.actors.associationTo(there.id, ref.uid);
    const listener = new Listener(ref.snapshots$);
    await listener.until(open(0));
    for (const fields of [['x'], [null], [-1], [1.5], []]) {
      for (const verb of ['observe.more', 'observe.end', 'observed', 'observed.end']) {
        association.send(SYSTEM_ACTOR, [verb, ...fields]);
      }
    }
    const asks = [
      ['observe', 'x', ref.number, 'failed'],
      ['observe', 1, ref.number, 'failed'],
      ['observe', 7, SYSTEM_ACTOR, 'no_actor'],
      ['observe', 7, 'x', 'no_actor'],
      ['snapshot', SYSTEM_ACTOR, null, 'no_actor'],
      ['snapshot', 'x', null, 'no_actor'],
    ];
    for (const [verb, one, two, reason] of asks) {
      expect(await failure(association.ask(SYSTEM_ACTOR, [verb, one, two]))).toMatchObject({
        reason,
      });
    }
    ref.send({ type: 'add' });
    await listener.until(open(1));
  });
});
