/** `hasNoAttempt` in entities, in plain XState and in `check`. */
import { describe, expect, test } from 'vitest';
import { and, createActor, fromPromise, not, spawnChild } from 'xstate';
import { check, defineKind, memoryStore } from '../../../src/durable/index.ts';
import { hasNoAttempt, step, withDeferred } from '../../../src/machine.ts';
import { machineWith } from '../entities/kind-node.ts';
import { forever, mailWith } from './no-attempt.fixtures.ts';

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
