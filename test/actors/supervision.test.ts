import * as v from 'valibot';
import { describe, expect, test } from 'vitest';
import { assign, fromCallback, fromPromise, setup } from 'xstate';
import type { Ref } from '../../src/actors/refs/ref.ts';
import { reply } from '../../src/actors/refs/reply.ts';
import type { BehaviorOptions } from '../../src/actors/running/behaviors.ts';
import type { ClusterEvent } from '../../src/index.ts';
import { createCounters } from '../../src/system/counters.ts';
import { A, type VirtualNode, virtualWorld, type World } from '../api/virtual-nodes.ts';

const counter = setup({
  types: {
    context: {} as { readonly count: number },
    events: {} as { readonly type: 'add' | 'read' | 'fail' | 'finish' | 'wait' },
    input: {} as number,
  },
  actions: {
    add: assign({ count: ({ context }) => context.count + 1 }),
    answer: reply(({ context }) => context.count),
    fail: () => {
      throw new Error('broken');
    },
  },
}).createMachine({
  context: ({ input }) => ({ count: input }),
  initial: 'open',
  states: {
    open: {
      on: {
        add: { actions: 'add' },
        read: { actions: 'answer' },
        fail: { actions: 'fail' },
        finish: 'done',
        wait: { actions: () => {} },
      },
    },
    done: { type: 'final' },
  },
});

/** A backoff of exactly one second. */
const SECOND = { minDelayMs: 1_000, maxDelayMs: 1_000 };

class Stage {
  readonly world: World = virtualWorld();
  readonly counters = createCounters();
  readonly node: VirtualNode = this.world.node(A, { counters: this.counters });
  readonly restarts: Extract<ClusterEvent, { type: 'actor.restarted' }>[] = [];

  static async open(): Promise<Stage> {
    const stage = new Stage();
    stage.node.cluster.events$.subscribe((event) => {
      if (event.type === 'actor.restarted') stage.restarts.push(event);
    });
    await stage.world.start(stage.node, { host: A });
    return stage;
  }

  async spawn(behavior: unknown, options: BehaviorOptions, input: unknown = 5): Promise<Ref> {
    const { actors } = this.node.cluster;
    actors.behaviors.register('counter', behavior, options);
    return this.settled(actors.spawn('counter', { input }));
  }

  /** The result or the error of a promise, within half a second of virtual time. */
  async settled<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    const mark = () => {
      isSettled = true;
    };
    promise.then(mark, mark);
    for (let steps = 0; !isSettled && steps < 500; steps += 1) await this.world.advance(1);
    if (!isSettled) throw new Error('it did not settle');
    return promise;
  }

  ask(ref: Ref, type: string): Promise<unknown> {
    return this.settled(ref.ask({ type })).catch((error: unknown) => error);
  }

  get processCount(): number {
    return this.node.cluster.getLocalNodeInfo().processCount;
  }
}

describe('an actor with a restart policy for errors', () => {
  test('restarts from its initial state and input after an error, and its reference stays valid', async () => {
    const stage = await Stage.open();
    const ref = await stage.spawn(counter, { restart: { when: 'onError', ...SECOND } });
    ref.send({ type: 'add' });
    expect(await stage.ask(ref, 'read')).toBe(6);
    ref.send({ type: 'fail' });
    await stage.world.advance(990);
    expect(stage.restarts).toEqual([]);
    await stage.world.advance(20);
    expect(stage.restarts).toEqual([
      {
        type: 'actor.restarted',
        behavior: 'counter',
        number: ref.number,
        error: new Error('broken'),
      },
    ]);
    expect(await stage.ask(ref, 'read')).toBe(5);
    expect(stage.counters.get('actors.restarts')).toBe(1);
  });

  test('starts again from its original input, even if it has mutated it', async () => {
    const stage = await Stage.open();
    const other = await stage.spawn(() => 'other', {});
    const { actors } = stage.node.cluster;
    const collector = {
      init: (input: unknown) => input,
      handleCall: (_: unknown, state: unknown) => [state, state],
      handleCast: (
        message: { readonly type: string },
        state: { bytes: Uint8Array; seen: string[] },
      ) => {
        if (message.type === 'fail') throw new Error('broken');
        state.bytes.fill(7);
        state.seen.push(message.type);
        return state;
      },
    };
    actors.behaviors.register('collector', collector, { restart: { when: 'onError', ...SECOND } });
    const input = { bytes: new Uint8Array(3), seen: ['first'], other, when: new Date(5) };
    const ref = await stage.settled(actors.spawn('collector', { input }));
    for (let restarts = 0; restarts < 2; restarts += 1) {
      ref.send({ type: 'second' });
      expect(await stage.ask(ref, 'read')).toMatchObject({ seen: ['first', 'second'] });
      ref.send({ type: 'fail' });
      await stage.world.advance(1_010);
      expect(await stage.ask(ref, 'read')).toEqual(input);
    }
  });

  test('leaves no children behind, however often it fails', async () => {
    const stage = await Stage.open();
    let running = 0;
    const poller = fromCallback(() => {
      running += 1;
      return () => {
        running -= 1;
      };
    });
    const parent = setup({
      actors: { poller },
      actions: {
        fail: () => {
          throw new Error('broken');
        },
      },
    }).createMachine({ invoke: { src: 'poller' }, on: { fail: { actions: 'fail' } } });
    const ref = await stage.spawn(parent, { restart: { when: 'onError', ...SECOND } });
    expect(running).toBe(1);
    ref.send({ type: 'fail' });
    await stage.world.advance(1);
    expect(running).toBe(0);
    await stage.world.advance(1_010);
    expect(running).toBe(1);
    await stage.settled(ref.stop());
    expect(running).toBe(0);
  });

  test('refuses messages as `busy` until the restart, and still counts as an actor', async () => {
    const stage = await Stage.open();
    const ref = await stage.spawn(counter, { restart: { when: 'onError', ...SECOND } });
    const waiting = stage.ask(ref, 'wait');
    ref.send({ type: 'fail' });
    expect(await waiting).toMatchObject({ reason: 'stopped', delivered: 'yes' });
    expect(await stage.ask(ref, 'read')).toMatchObject({
      ...{ reason: 'busy', delivered: 'no', retryable: true },
    });
    expect(await stage.settled(ref.snapshot().catch((error: unknown) => error))).toMatchObject({
      ...{ reason: 'busy', delivered: 'no' },
    });
    // The event that made the actor throw is a dead letter, too.
    expect(stage.counters.get('letters.dead')).toBe(1);
    ref.send({ type: 'add' });
    await stage.world.advance(1);
    expect(stage.counters.get('letters.dead')).toBe(2);
    expect(stage.processCount).toBe(1);
    await stage.world.advance(1_000);
    expect(await stage.ask(ref, 'read')).toBe(5);
    expect(stage.processCount).toBe(1);
  });

  test('notifies its monitors of each error, and once of its final end', async () => {
    const stage = await Stage.open();
    const restart = { when: 'onError', maxRestarts: 2, ...SECOND } as const;
    const ref = await stage.spawn(counter, { restart });
    const told: unknown[] = [];
    const { actors } = stage.node.cluster;
    actors.monitor(
      ref,
      ({ reason }) => told.push(reason),
      (news) => told.push(news),
    );
    actors.monitor(
      ref,
      { send: ({ type }) => told.push(type) },
      { send: (event) => told.push(event) },
    );
    ref.send({ type: 'fail' });
    // The event comes at once, not at the restart.
    await stage.world.advance(1);
    const error = new Error('broken');
    const again = [
      { ref, error },
      { type: 'restarting', ref, error },
    ];
    expect(told).toEqual(again);
    await stage.world.advance(1_010);
    ref.send({ type: 'fail' });
    await stage.world.advance(1_010);
    expect(told).toEqual([...again, ...again]);
    ref.send({ type: 'fail' });
    await stage.world.advance(1);
    expect(told.slice(4)).toEqual(['error', 'down']);
  });

  test('does not terminate linked actors when it is restarted', async () => {
    const stage = await Stage.open();
    const ref = await stage.spawn(counter, { restart: { when: 'onError', ...SECOND } });
    const { actors } = stage.node.cluster;
    const other = await stage.settled(actors.spawn('counter', { input: 7 }));
    await stage.settled(actors.link(ref, other));
    ref.send({ type: 'fail' });
    await stage.world.advance(1_010);
    expect(await stage.ask(other, 'read')).toBe(7);
  });

  test('is not restarted once it has exceeded `maxRestarts`', async () => {
    const stage = await Stage.open();
    const restart = { when: 'onError', maxRestarts: 2, withinMs: 5_000, ...SECOND } as const;
    const ref = await stage.spawn(counter, { restart });
    for (const restarts of [1, 2]) {
      ref.send({ type: 'fail' });
      await stage.world.advance(1_010);
      expect(stage.restarts).toHaveLength(restarts);
    }
    ref.send({ type: 'fail' });
    await stage.world.advance(1);
    expect(await stage.ask(ref, 'read')).toMatchObject({ reason: 'no_actor' });
    expect(stage.processCount).toBe(0);
    await stage.world.advance(10_000);
    expect(stage.restarts).toHaveLength(2);
  });

  test('has only the errors of the last `withinMs` counted toward `maxRestarts`', async () => {
    const stage = await Stage.open();
    const restart = { when: 'onError', maxRestarts: 1, withinMs: 2_000, ...SECOND } as const;
    const ref = await stage.spawn(counter, { restart });
    for (const restarts of [1, 2, 3]) {
      ref.send({ type: 'fail' });
      await stage.world.advance(2_010);
      expect(stage.restarts).toHaveLength(restarts);
    }
    expect(await stage.ask(ref, 'read')).toBe(5);
  });

  test('is not restarted when it reaches a final state', async () => {
    const stage = await Stage.open();
    const ref = await stage.spawn(counter, { restart: { when: 'onError', ...SECOND } });
    ref.send({ type: 'finish' });
    await stage.world.advance(2_000);
    expect(stage.restarts).toEqual([]);
    expect(await stage.ask(ref, 'read')).toMatchObject({ reason: 'no_actor' });
  });

  test('fails to spawn, like any other, when its first start fails', async () => {
    const stage = await Stage.open();
    const throwing = setup({}).createMachine({
      context: () => {
        throw new Error('no context');
      },
    });
    const spawned = stage.spawn(throwing, { restart: { when: 'always', ...SECOND } });
    await expect(spawned).rejects.toMatchObject({ reason: 'failed' });
    await stage.world.advance(5_000);
    expect(stage.restarts).toEqual([]);
  });

  test('is not restarted if `stop` is called during its backoff', async () => {
    const stage = await Stage.open();
    const ref = await stage.spawn(counter, { restart: { when: 'always', ...SECOND } });
    ref.send({ type: 'fail' });
    await stage.world.advance(100);
    expect(await stage.settled(ref.stop())).toBe(true);
    expect(stage.processCount).toBe(0);
    await stage.world.advance(5_000);
    expect(stage.restarts).toEqual([]);
    expect(await stage.ask(ref, 'read')).toMatchObject({ reason: 'no_actor' });
  });

  test('is not started again when its node stops', async () => {
    const stage = await Stage.open();
    const ref = await stage.spawn(counter, { restart: { when: 'always', ...SECOND } });
    ref.send({ type: 'fail' });
    await stage.world.advance(100);
    await stage.settled(stage.node.cluster.stop());
    expect(stage.world.clock.pending).toBe(0);
    await stage.world.advance(5_000);
    expect(stage.restarts).toEqual([]);
  });

  test('checks its messages by its schema after a restart, too', async () => {
    const stage = await Stage.open();
    const schema = v.object({ type: v.picklist(['read', 'fail']) });
    const ref = await stage.spawn(counter, { schema, restart: { when: 'onError', ...SECOND } });
    ref.send({ type: 'fail' });
    await stage.world.advance(1_010);
    expect(await stage.ask(ref, 'add')).toMatchObject({ reason: 'invalid' });
    expect(await stage.ask(ref, 'read')).toBe(5);
  });
});

describe('an actor with the restart policy `always`', () => {
  test('starts again after a normal end', async () => {
    const stage = await Stage.open();
    const ref = await stage.spawn(counter, { restart: { when: 'always', ...SECOND } });
    const news: unknown[] = [];
    stage.node.cluster.actors.monitor(
      ref,
      () => {},
      (restarting) => news.push(restarting),
    );
    ref.send({ type: 'finish' });
    await stage.world.advance(1_010);
    expect(stage.restarts).toMatchObject([{ number: ref.number, error: undefined }]);
    expect(news).toEqual([{ ref }]);
    expect(await stage.ask(ref, 'read')).toBe(5);
  });

  test.each([
    ['at once', setup({}).createMachine({ initial: 'x', states: { x: { type: 'final' } } })],
    ['a moment later', fromPromise(async () => 'done')],
  ])('starts again when it is done %s, and can be stopped', async (_, behavior) => {
    const stage = await Stage.open();
    const ref = await stage.spawn(behavior, { restart: { when: 'always', ...SECOND } });
    await stage.world.advance(1);
    expect(stage.processCount).toBe(1);
    expect(await stage.ask(ref, 'read')).toMatchObject({ reason: 'busy' });
    await stage.world.advance(2_010);
    expect(stage.restarts).toHaveLength(2);
    expect(await stage.settled(ref.stop())).toBe(true);
    await stage.world.advance(5_000);
    expect(stage.restarts).toHaveLength(2);
    expect(stage.processCount).toBe(0);
  });

  test('ends with an error when it finishes normally more often than `maxRestarts` allows', async () => {
    const stage = await Stage.open();
    const restart = { when: 'always', maxRestarts: 1, ...SECOND } as const;
    const ref = await stage.spawn(counter, { restart });
    let failed: unknown;
    ref.snapshots$.subscribe({
      error: (error: unknown) => {
        failed = error;
      },
    });
    ref.send({ type: 'finish' });
    await stage.world.advance(1_010);
    expect(failed).toBeUndefined();
    ref.send({ type: 'finish' });
    await stage.world.advance(1);
    expect(failed).toMatchObject({
      ...{
        reason: 'failed',
        cause: {
          message: 'the actor ended too often to be restarted again, though without an error',
        },
      },
    });
  });

  test('is not started again when a subscriber of `actor.restarted` stops the node', async () => {
    const stage = await Stage.open();
    let starts = 0;
    const restless = setup({}).createMachine({
      entry: () => {
        starts += 1;
      },
      on: {
        fail: {
          actions: () => {
            throw new Error('broken');
          },
        },
      },
    });
    const { cluster } = stage.node;
    cluster.events$.subscribe(({ type }) => {
      if (type === 'actor.restarted') cluster.stop();
    });
    const ref = await stage.spawn(restless, { restart: { when: 'always', ...SECOND } });
    ref.send({ type: 'fail' });
    await stage.world.advance(1_100);
    expect(stage.restarts).toHaveLength(1);
    expect(starts).toBe(1);
    expect(stage.world.clock.pending).toBe(0);
  });
});

describe('a server actor with a restart policy', () => {
  const ends: string[] = [];
  let starts: (() => Promise<number>)[] = [];
  const server = {
    init: () => starts.shift()?.() ?? Promise.reject(new Error('no start is left')),
    handleCall: (_: unknown, state: number) => [state, state],
    handleCast: () => {
      throw new Error('cast');
    },
    terminate: (reason: string) => ends.push(reason),
  };

  test('is restarted again if its `init` fails during a restart', async () => {
    starts = [
      async () => 1,
      async () => {
        throw new Error('no database');
      },
      async () => 3,
    ];
    const stage = await Stage.open();
    const ref = await stage.spawn(server, { restart: { when: 'onError', ...SECOND } });
    ref.send({ type: 'x' });
    await stage.world.advance(2_020);
    expect(stage.restarts.map(({ error }) => String(error))).toEqual([
      'Error: cast',
      'Error: no database',
    ]);
    expect(await stage.ask(ref, 'read')).toBe(3);
  });

  test('waits for `terminate` of the previous instance, up to a timeout', async () => {
    const stage = await Stage.open();
    let begun = 0;
    const releases: (() => void)[] = [];
    const holding = {
      init: () => {
        begun += 1;
        return begun;
      },
      handleCall: (_: unknown, state: number) => [state, state],
      handleCast: () => {
        throw new Error('cast');
      },
      terminate: () => new Promise<void>((resolve) => releases.push(resolve)),
    };
    const ref = await stage.spawn(holding, { restart: { when: 'onError', ...SECOND } });
    ref.send({ type: 'x' });
    await stage.world.advance(5_000);
    expect([begun, stage.restarts]).toEqual([1, []]);
    expect(await stage.ask(ref, 'read')).toMatchObject({ reason: 'busy' });
    releases[0]?.();
    await stage.world.advance(1);
    expect(await stage.ask(ref, 'read')).toBe(2);
    ref.send({ type: 'x' });
    await stage.world.advance(30_990);
    expect(begun).toBe(2);
    await stage.world.advance(20);
    expect(begun).toBe(3);
    // This `terminate` finishes too late to have any effect.
    releases[1]?.();
    await stage.world.advance(5_000);
    expect(begun).toBe(3);
    // A stopped actor is not started again.
    ref.send({ type: 'x' });
    await stage.world.advance(2_000);
    expect(await stage.settled(ref.stop())).toBe(true);
    releases[2]?.();
    await stage.world.advance(40_000);
    expect([begun, stage.processCount]).toEqual([3, 0]);
  });

  test('that is stopped during a restart is terminated as soon as its `init` finishes', async () => {
    let finish = (_: number) => {};
    starts = [
      async () => 1,
      () =>
        new Promise((resolve) => {
          finish = resolve;
        }),
    ];
    const stage = await Stage.open();
    const ref = await stage.spawn(server, { restart: { when: 'onError', ...SECOND } });
    ref.send({ type: 'x' });
    await stage.world.advance(1_010);
    expect(await stage.ask(ref, 'read')).toMatchObject({ reason: 'busy', delivered: 'no' });
    expect(await stage.settled(ref.stop())).toBe(true);
    ends.length = 0;
    finish(2);
    await stage.world.advance(1);
    expect(ends).toEqual(['stopped']);
    expect(await stage.ask(ref, 'read')).toMatchObject({ reason: 'no_actor' });
    expect(stage.processCount).toBe(0);
  });
});
