/** `hasNoAttempt` in entities, in plain XState and in `check`. */
import { describe, expect, test } from 'vitest';
import { type AnyActorLogic, and, createActor, fromPromise, not, spawnChild } from 'xstate';
import { check, defineKind, memoryStore } from '../../../src/durable/index.ts';
import { hasNoAttempt, limit, step, withDeferred } from '../../../src/machine.ts';
import { KindNode, machineWith } from '../entities/kind-node.ts';

const forever = () => new Promise<never>(() => {});

function mailWith(send: AnyActorLogic, guard: unknown = hasNoAttempt('send')) {
  return machineWith(
    { send },
    {
      initial: 'sending',
      on: { cancel: '.cancelled' },
      states: {
        sending: {
          invoke: { id: 'send', src: 'send', onDone: 'sent' },
          on: { cancel: { guard: guard as never, target: 'cancelled' } },
          meta: { defer: ['cancel'] },
        },
        sent: {},
        cancelled: {},
      },
    },
  );
}

const kindWith = (send: AnyActorLogic) => defineKind({ name: 'mails', machine: mailWith(send) });

describe('`hasNoAttempt` in an entity', { tags: 'slow' }, () => {
  async function cancelled(site: KindNode, kind: ReturnType<typeof kindWith>, key: string) {
    await site.run(site.of(kind).get(key).post({ type: 'cancel' }));
    await site.sim.advance(2_000);
    return (await site.snapshot(kind, key)).value;
  }
  const hourly = () => ({ limit: limit('mail', { rate: { count: 1, perMs: 3_600_000 } }) });

  test('is true for a queued step, also after a crash, and false for a step that has started', async () => {
    const kind = kindWith(step(forever, hourly()));
    const site = await KindNode.start([kind]);
    for (const key of ['run', 'queued', 'restored']) await site.create(kind, key);
    expect(await cancelled(site, kind, 'queued')).toBe('cancelled');
    await site.crash();
    expect(await cancelled(site, kind, 'restored')).toBe('cancelled');
    expect(await cancelled(site, kind, 'run')).toBe('sending');
  });

  test("is false during a step's backoff", async () => {
    const kind = kindWith(step(() => Promise.reject(new Error('504')), { minDelayMs: 60_000 }));
    const site = await KindNode.start([kind]);
    await site.create(kind, 'a');
    expect(await cancelled(site, kind, 'a')).toBe('sending');
  });

  test('is false for a promise, and for a queued step that was a running promise before a deploy', async () => {
    const [old, next] = [kindWith(fromPromise(forever)), kindWith(step(forever, hourly()))];
    const site = await KindNode.start([old]);
    for (const key of ['a', 'b', 'c']) await site.create(old, key);
    expect(await cancelled(site, old, 'a')).toBe('sending');
    site.kinds = [next];
    await site.crash();
    await site.crash();
    expect([await cancelled(site, next, 'b'), await cancelled(site, next, 'c')]).toEqual([
      'sending',
      'sending',
    ]);
  });
});

describe('`hasNoAttempt` in plain XState', () => {
  const cancelled = (machine: ReturnType<typeof mailWith>, options = {}) => {
    const actor = createActor(withDeferred(machine), options).start();
    actor.send({ type: 'cancel' });
    return actor.getSnapshot().value;
  };

  test('is true only for a queued step that was not restored from a snapshot', () => {
    const machine = mailWith(step(forever, { concurrency: 1 }));
    expect([cancelled(machine), cancelled(machine)]).toEqual(['sending', 'cancelled']);
    const snapshot = createActor(machine).start().getPersistedSnapshot();
    expect(cancelled(machine, { snapshot })).toBe('sending');
  });

  test.each(['sned', 'constructor'])('is false for the unknown id %s', (id) => {
    expect(cancelled(mailWith(step(forever), not(hasNoAttempt(id))))).toBe('cancelled');
  });

  test('throws a hint if it is called as a plain function, and refuses an empty id', () => {
    expect(hasNoAttempt('send')).toThrow('use it as a guard, or in and(), or() or not()');
    expect(() => hasNoAttempt('')).toThrow('hasNoAttempt takes the id of a step');
  });
});

describe('`check` of a machine that uses `hasNoAttempt`', () => {
  const notesOf = async (machine: ReturnType<typeof mailWith>) =>
    (await check(defineKind({ name: 'mails', machine }), { store: memoryStore() })).notes ?? [];

  test('reports an id that belongs to no step', async () => {
    expect(await notesOf(mailWith(step(forever), and([hasNoAttempt('sned')])))).toEqual([
      expect.stringMatching(/hasNoAttempt\("sned"\), which never passes .*send/),
    ]);
    expect(await notesOf(mailWith(fromPromise(forever)))).toHaveLength(1);
  });

  test('accepts the ids of invoked and spawned steps', async () => {
    const spawning = machineWith(
      { send: step(forever) },
      { entry: spawnChild('send', { id: 'a' }), on: { cancel: { guard: hasNoAttempt('a') } } },
    );
    expect([await notesOf(mailWith(step(forever))), await notesOf(spawning)]).toEqual([[], []]);
  });
});
