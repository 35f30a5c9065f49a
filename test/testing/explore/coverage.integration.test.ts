import { describe, expect, test } from 'vitest';
import { assign, createMachine, setup, stateIn } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { step } from '../../../src/machine.ts';
import { explore, type Play } from '../../../src/testing/index.ts';
import {
  call,
  ENDS,
  NONE,
  once,
  type Parts,
  real,
  search,
  switched,
  tolerant,
  violation,
  type World,
} from './coverage.fixtures.ts';

/** Three phases, which miss their common deadline only if the first takes more than 5 s. */
function phases(first: object, actors = {}) {
  return createMachine(
    {
      initial: 'working',
      states: {
        working: {
          initial: 'first',
          states: {
            first,
            second: { after: { 300000: 'third' } },
            third: { after: { 300000: '#good' } },
          },
          after: {
            605000: [{ guard: stateIn({ working: 'third' }), target: 'bad' }, { target: 'good' }],
          },
        },
        ...ENDS,
      },
    },
    { actors },
  );
}

describe.each([{ prune: true }, { prune: false }])(
  'with prune: $prune, `explore` finds a bug that is triggered by',
  ({ prune }) => {
    test('a retry whose backoff takes a few seconds', async () => {
      const machine = phases(
        { invoke: { src: 'call', onDone: 'second' } },
        { call: step(real, { minDelayMs: 10_000 }) },
      );
      await expect(search(machine, call, { prune })).rejects.toMatchObject(
        violation('it fails\n  10 s later'),
      );
    });

    test('an event just before a near deadline', async () => {
      const machine = phases({ on: { go: 'second' }, after: { 8000: '#good' } });
      const start: Parts['start'] = ({ will }, send) => will('Ann', () => send('go'));
      await expect(search(machine, { start }, { prune })).rejects.toMatchObject(
        violation('just before a deadline\n  late: Ann'),
      );
    });

    test('a response just before its timeout', async () => {
      const invoke = { src: 'call', onDone: 'second', onError: '#good' };
      const machine = phases({ invoke }, { call: step(real, { retries: 0, timeoutMs: 8_000 }) });
      await expect(search(machine, call, { prune })).rejects.toMatchObject(
        violation('just before a deadline\n  late: call'),
      );
    });

    test('a scenario action that differs from a harmless one only in a captured variable', async () => {
      const start: Parts['start'] = ({ will, maybe }, send) => {
        const type = maybe('Ann is cross') ? 'bad' : 'good';
        will('Ann', () => send(type));
      };
      await expect(search(switched, { start }, { prune })).rejects.toMatchObject(
        violation('! Ann is cross'),
      );
    });

    test("a request that arrives after an operator's retry", async () => {
      const machine = setup({ actors: { book: once, undo: once } }).createMachine({
        initial: 'booking',
        states: {
          booking: { invoke: { src: 'book', onDone: 'undoing' } },
          undoing: { invoke: { src: 'undo', onDone: 'good' } },
          good: {},
        },
      });
      const set = (isBooked: boolean) => (_: unknown, play: Play<World>) => {
        play.world.isBooked = isBooked;
      };
      const steps = { book: set(true), undo: set(false) };
      await expect(search(machine, { steps }, { prune })).rejects.toMatchObject({
        message: expect.stringMatching(
          /1 of book times out.*\(attempt 2\).*-> good\n {2}late: book/s,
        ),
      });
    });
  },
);

test('the simulated operator of `explore` retries every halted entity, however many there are', async () => {
  const machine = setup({ actors: { once } }).createMachine({ invoke: { src: 'once' } });
  const kind = defineKind({ name: 'k', machine });
  const result = explore(
    {
      kinds: [kind],
      steps: {
        once: ({ attempt }) => (attempt > 1 ? undefined : Promise.reject(new Error('503'))),
      },
      start: ({ of }) => Promise.all([...'abcde'].map((key) => of(kind).create(key))),
    },
    NONE,
  );
  expect(await result).toMatchObject({ runs: 1, unreached: [] });
});

test('`explore` reports `not_deterministic` even if the changing value appears only after the last fault of a run', async () => {
  let count = 0;
  const machine = tolerant(assign({ id: () => ++count }));
  // With two runs, the search ends before any run continues the one that fails.
  await expect(search(machine, call, { maxRuns: 2 })).rejects.toMatchObject({
    reason: 'not_deterministic',
  });
});
