/** Scenarios in which a shortcut of the quick engine would give a wrong pass. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { assign, createMachine, fromCallback } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { explore, type Play } from '../../../src/testing/index.ts';
import { deciding, type Parts, search, steps } from './shortcuts.fixtures.ts';

const NONE = { faults: 0 };

const never = () => false;

describe('the search finds a bug that depends on', () => {
  test('`revision`, which is counted correctly even if a run reaches the same state twice', async () => {
    const states = { on: { on: { flip: 'off' } }, off: { on: { flip: 'on' } } };
    const kind = defineKind({ name: 'k', machine: createMachine({ initial: 'on', states }) });
    const revisions: unknown[] = [];
    const { fallback } = await explore(
      {
        kinds: [kind],
        start: async ({ of, will }) => {
          await of(kind).create('a');
          for (const name of 'abcde') will(name, () => of(kind).get('a').post({ type: 'flip' }));
        },
        atEnd: { noted: ({ state }) => revisions.push(state(kind, 'a')?.revision) > 0 },
      },
      NONE,
    );
    expect([fallback, new Set(revisions)]).toEqual([null, new Set([6])]);
  });

  test('a random value, and reports it as `not_deterministic`', async () => {
    const machine = deciding(never, [assign({ id: () => Math.random() })]);
    await expect(search(machine, { steps })).rejects.toMatchObject({ reason: 'not_deterministic' });
  });
});

describe('`explore` says why it falls back to the full simulation', () => {
  const machine = deciding(never);
  const swallowing = (act: (entities: ReturnType<Play<unknown>['of']>) => unknown): Parts => ({
    steps,
    start: (entities) =>
      Promise.resolve()
        .then(() => act(entities))
        .catch(() => {}),
  });

  test.for<[string, Parts]>([
    ['the scenario uses list()', swallowing((entities) => entities.list())],
    ['the scenario uses snapshot()', swallowing((entities) => entities.get('a').snapshot())],
    [
      'the scenario uses the option wait',
      swallowing((entities) => entities.create('b', undefined, { wait: false })),
    ],
    ['the scenario uses an invalid argument', swallowing((entities) => entities.create(''))],
    ['a result of call is not plain data', { steps: { call: () => () => {} } }],
    ["the fake 'call' is actor logic", { steps: { call: fromCallback(() => {}) } }],
  ])('in the `fallback` of its result: %s', async ([reason, parts]) => {
    const { fallback } = await search(machine, parts, NONE);
    expect(fallback).toContain(reason);
  });

  test('in a warning, unless `prune: false` has asked for it', async () => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    onTestFinished(() => warn.mockRestore());
    await search(machine, { steps }, NONE);
    await search(machine, { steps }, { ...NONE, prune: false });
    await search(
      machine,
      swallowing((entities) => entities.list()),
      NONE,
    );
    expect(warn.mock.calls).toEqual([
      [
        'explore needs the full simulation, which is many times slower, because the scenario uses list()',
        { code: 'CHARTMESH_SLOW_SEARCH' },
      ],
    ]);
  });

  test('in `onProgress`, and in the error of an incomplete search', async () => {
    const reasons = new Set<unknown>();
    const onProgress = ({ fallback }: { fallback?: string }) => reasons.add(fallback);
    await expect(
      search(machine, { steps }, { prune: false, maxRuns: 1, onProgress }),
    ).rejects.toThrow('It needed the full simulation, because `prune` is false.');
    expect([...reasons]).toEqual(['`prune` is false']);
  });
});

test.for(['post', 'ask'] as const)(
  'different runs in which a deferred %s becomes a dead letter do not interfere, so the quick engine completes the search',
  async (how) => {
    const deferring = { meta: { defer: ['cancel'] }, on: { end: 'over' } };
    const machine = createMachine({
      initial: 'first',
      states: {
        first: { ...deferring, on: { ...deferring.on, next: 'second' } },
        second: deferring,
        over: { type: 'final', on: { cancel: {} } },
      },
    });
    const start: Parts['start'] = (entities, { will, maybe }) => {
      for (const type of [...(maybe('a detour') ? ['next'] : []), 'cancel', 'end']) {
        will(type, () => entities.get('a')[how]({ type } as never));
      }
    };
    expect(await search(machine, { start }, { faults: 0, choices: 1 })).toMatchObject({
      deadLetters: ['k/a: cancel (finished)'],
      fallback: null,
    });
  },
);
