/** Code of an actor never runs in the `AsyncLocalStorage` context of another caller. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { expect, onTestFinished, test, vi } from 'vitest';
import { createMachine } from 'xstate';
import type { ReplyTo } from '../../src/actors/association/reply-to.ts';
import type { Ref } from '../../src/index.ts';
import { spawnOn, startEnd, startPair } from './actor-pair.ts';
import { PLACES } from './actor-places.ts';

const user = new AsyncLocalStorage<string>();

/** Calls `call` concurrently for three users, each in its own `AsyncLocalStorage` context. */
const asEach = <T>(call: (name: string) => Promise<T>) =>
  Promise.all(['ann', 'bob', 'cid'].map((name) => user.run(name, () => call(name))));

test.each(PLACES)(
  'the handler of an actor %s never runs in the AsyncLocalStorage context of another caller',
  async (_, start) => {
    const { here, there } = await start();
    const seen = (name: string) => [name, user.getStore() ?? name];
    const ref = await spawnOn(here, there, seen);
    const server = await spawnOn(here, there, {
      init: () => null,
      handleCall: async (name: string) => [seen(name), null],
      handleCast: () => null,
    });
    // The connection is made, and the first message is sent, within a context.
    for (const target of [ref, server]) {
      const answers = await asEach((name) => target.ask(name));
      expect(answers).toEqual(['ann', 'bob', 'cid'].map((name) => [name, name]));
    }
  },
);

test.each(PLACES)(
  'an AsyncLocalStorage context that the handler of an actor %s enters does not leak to the next message',
  async (_, start) => {
    const { here, there } = await start();
    const ref = await spawnOn(here, there, (name: string) => {
      const before = user.getStore();
      user.enterWith(name);
      return before;
    });
    expect(await ref.ask('ann')).toBeUndefined();
    expect(await ref.ask('bob')).toBeUndefined();
  },
);

test('messages on a connection do not inherit the AsyncLocalStorage context in which `connect` was called', async () => {
  const { here, there } = await startPair();
  const third = await startEnd('third');
  await user.run('ann', () => third.node.cluster.connect(here.id));
  await here.node.journal.waitForUp(third.id, 2_000);
  const ref = await spawnOn(here, third, () => user.getStore());
  expect(await ref.ask(1)).toBeUndefined();
  expect(there.id).not.toBe(third.id);
});

test.each(PLACES)(
  'the timers, abort signals and monitors of an actor %s run outside any AsyncLocalStorage context',
  async (_, start) => {
    const { here, there } = await start();
    const seen: unknown[] = [];
    const see = (what: string) => seen.push([what, user.getStore()]);
    const machine = createMachine({
      on: { begin: '.soon' },
      initial: 'idle',
      states: {
        idle: {},
        soon: { after: { 5: 'late' } },
        late: { type: 'final', entry: () => see('timer') },
      },
      output: {},
    });
    const timed = await user.run('ann', () => spawnOn(here, there, machine));
    const waiting = await spawnOn(here, there, (_: unknown, replyTo: ReplyTo) => {
      replyTo.signal.addEventListener('abort', () => see('signal'));
    });
    const { actors } = here.node.cluster;
    user.run('bob', () => {
      waiting.ask(1, { timeoutMs: 20 }).catch(() => {});
      actors.monitor(timed, () => see('monitor'));
      timed.send({ type: 'begin' });
    });
    await expect.poll(() => seen.length).toBe(3);
    expect(seen.map((entry) => Array.isArray(entry) && entry[1])).toEqual([
      undefined,
      undefined,
      undefined,
    ]);
  },
);

test('abort listeners do not inherit the AsyncLocalStorage context in which `stop` was called', async () => {
  const here = await startEnd('here');
  const seen: unknown[] = [];
  const ref: Ref = await spawnOn(here, here, (_: unknown, replyTo: ReplyTo) => {
    replyTo.signal.addEventListener('abort', () => seen.push(user.getStore()));
  });
  const asked = ref.ask(1).catch(() => {});
  await expect.poll(() => here.actors.node.loopback.incomingAsks.open.size).toBe(1);
  await user.run('ann', () => here.node.cluster.stop());
  await asked;
  expect(seen).toEqual([undefined]);
});

test('callbacks of the system clock do not inherit the AsyncLocalStorage context in which the package was imported', async () => {
  vi.resetModules();
  onTestFinished(() => void vi.resetModules());
  const { systemClock } = await user.run('ann', () => import('../../src/system/clock.ts'));
  const store = await new Promise((resolve) => {
    user.run('bob', () => systemClock.endOfTurn(() => resolve(user.getStore())));
  });
  expect(store).toBeUndefined();
});
