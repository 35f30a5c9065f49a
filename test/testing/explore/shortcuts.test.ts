/** Scenarios in which a shortcut of the quick engine would give a wrong pass. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { type AnyStateMachine, assign, createMachine, fromCallback } from 'xstate';
import { type AnyKind, defineKind } from '../../../src/durable/index.ts';
import { now, scheduledAt, step } from '../../../src/machine.ts';
import {
  type ExploreOptions,
  explore,
  type Play,
  type Scenario,
} from '../../../src/testing/index.ts';

const SLOW = { tags: 'slow' };
const NONE = { faults: 0 };
const START_MS = Date.UTC(2026, 0, 1);
const call = step(async () => {}, { retries: 1, minDelayMs: 60_000 });
const ENDS = { good: {}, bad: {} };

type Parts = Partial<Omit<Scenario, 'steps' | 'start'>> & {
  steps?: object;
  start?(entities: ReturnType<Play<unknown>['of']>, play: Play<unknown>): unknown;
};

/** Searches the entity `k/a`, which must never be in the state `bad`. */
function search(machine: AnyStateMachine, parts: Parts, options?: ExploreOptions) {
  const kind = defineKind({ name: 'k', machine });
  const start = async (play: Play<unknown>) => {
    await play.of(kind).create('a');
    await parts.start?.(play.of<AnyKind>(kind), play);
  };
  const always: Scenario['always'] = { good: ({ state }) => state(kind, 'a')?.value !== 'bad' };
  return explore({ kinds: [kind], always, ...parts, start } as Scenario, options);
}

/** Calls a step, waits a minute, and then lets a guard decide. A retry delays all that follows. */
function deciding(isBad: () => boolean, entry: unknown[] = [], logic = call) {
  const config: object = {
    initial: 'calling',
    states: {
      calling: { invoke: { src: 'call', onDone: 'waiting' } },
      waiting: { entry, after: { 60000: [{ guard: isBad, target: 'bad' }, 'good'] } },
      ...ENDS,
    },
  };
  return createMachine(config, { actors: { call: logic } });
}
const steps = { call: () => {} };
const never = () => false;
const VIOLATION = { reason: 'violation', invariant: 'good' };

describe('the search finds a bug that depends on', () => {
  test.for([now, scheduledAt])('the current time, as read by a guard', SLOW, async (read) => {
    const machine = deciding(() => read() - START_MS > 100_000);
    await expect(search(machine, { steps })).rejects.toMatchObject(VIOLATION);
  });

  test.for([
    ['two timestamps that differ', 0, { on: { go: 'deciding' } }],
    ['a date just after a deadline', 60_000, { after: { 60000: 'deciding' } }],
  ] as const)('a comparison of times: %s', SLOW, async ([, aheadMs, transitions]) => {
    const isLater = ({ context }: { context: { at: number } }) => now() > context.at;
    const config: object = {
      initial: 'idle',
      states: {
        idle: { on: { start: 'open' } },
        open: { entry: assign({ at: () => now() + aheadMs }), ...transitions },
        deciding: { always: [{ guard: isLater, target: 'bad' }, 'good'] },
        ...ENDS,
      },
    };
    const start: Parts['start'] = (entities, { may }) =>
      may('Ann starts', async () => {
        for (const type of ['start', 'go']) await entities.get('a').ask({ type } as never);
      });
    await expect(
      search(createMachine(config), { start }, { faults: 0, choices: 1 }),
    ).rejects.toMatchObject(VIOLATION);
  });

  test('a crash between two posts of one action', SLOW, async () => {
    const states = { idle: { on: { pay: 'good' } }, good: { on: { pay: 'bad' } }, bad: {} };
    const start: Parts['start'] = (_, { of, may }) =>
      may('Ann pays', async () => {
        const order = of({ name: 'k' } as AnyKind).get('a');
        for (const type of ['pay', 'a', 'b']) await order.post({ type } as never);
      });
    await expect(
      search(createMachine({ initial: 'idle', states }), { start }, { faults: 1, choices: 1 }),
    ).rejects.toMatchObject(VIOLATION);
  });

  test('an action that runs only after a choice', SLOW, async () => {
    let world = { mails: 0 };
    const mail = () => {
      world.mails += 1;
    };
    const machine = createMachine({ on: { go: { actions: 'mail' } } }, { actions: { mail } });
    const parts: Parts = {
      world: () => (world = { mails: 0 }),
      start: (entities, { may }) => {
        for (const name of ['Ann', 'Bob'])
          may(name, () => entities.get('a').ask({ type: 'go' } as never));
      },
      atEnd: { good: () => world.mails < 2 },
    };
    await expect(search(machine, parts, { faults: 0, choices: 2 })).rejects.toMatchObject(
      VIOLATION,
    );
  });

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

  test.for(['in the inbox', 'deferred'])(
    'the content of a message that is %s',
    SLOW,
    async (where) => {
      const isBad = ({ event }: { event: { isBad: boolean } }) => event.isBad;
      const config: object = {
        initial: 'calling',
        states: {
          calling: {
            invoke: { src: 'call', onDone: 'open' },
            meta: { defer: ['rate'] },
          },
          open: { on: { rate: [{ guard: isBad, target: 'bad' }, 'good'] } },
          ...ENDS,
        },
      };
      // The first attempt halts the entity or starts a backoff, during which the message arrives.
      let hasPosted = false;
      const logic = step(async () => {}, { retries: where === 'deferred' ? 1 : 0 });
      const parts: Parts = {
        steps: {
          call: ({ attempt }: { attempt: number }, { of, will, maybe }: Play<unknown>) => {
            const entity = () => of({ name: 'k' } as AnyKind).get('a');
            if (attempt > 1 || hasPosted) return;
            hasPosted = true;
            will('Ann rates', () => entity().post({ type: 'rate', isBad: maybe('bad') } as never));
            throw new Error('503');
          },
        },
        world: () => {
          hasPosted = false;
        },
      };
      // The engine's audit could notice the mistake, and leave the search to the full simulation.
      const fallbacks = new Set<unknown>();
      const onProgress = ({ fallback }: { fallback?: string }) => fallbacks.add(fallback);
      const machine = createMachine(config, { actors: { call: logic } });
      await expect(
        search(machine, parts, { faults: 0, choices: 1, onProgress }),
      ).rejects.toMatchObject(VIOLATION);
      expect([...fallbacks]).toEqual([undefined]);
    },
  );

  test('a variable outside the machine that a guard reads', SLOW, async () => {
    let world = { isLate: false };
    const parts: Parts = {
      world: () => (world = { isLate: false }),
      steps: {
        call: ({ attempt }: { attempt: number }) => {
          world.isLate = attempt > 1;
        },
      },
    };
    await expect(
      search(
        deciding(() => world.isLate),
        parts,
      ),
    ).rejects.toMatchObject(VIOLATION);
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

test(
  'the quick engine caches transitions, so it evaluates a guard far less often than once per run',
  SLOW,
  async () => {
    let computed = 0;
    const machine = deciding(() => ++computed < 0, [() => {}]);
    const { runs, fallback } = await search(machine, { steps }, { faults: 2 });
    expect([fallback, computed < runs / 5]).toEqual([null, true]);
  },
);
