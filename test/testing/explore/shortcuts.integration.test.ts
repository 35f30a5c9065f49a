import { describe, expect, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import type { AnyKind } from '../../../src/durable/index.ts';
import { now, scheduledAt, step } from '../../../src/machine.ts';
import type { Play } from '../../../src/testing/index.ts';
import { deciding, ENDS, type Parts, search, steps } from './shortcuts.fixtures.ts';

const START_MS = Date.UTC(2026, 0, 1);

const VIOLATION = { reason: 'violation', invariant: 'good' };

describe('the search finds a bug that depends on', () => {
  test.for([now, scheduledAt])('the current time, as read by a guard', async (read) => {
    const machine = deciding(() => read() - START_MS > 100_000);
    await expect(search(machine, { steps })).rejects.toMatchObject(VIOLATION);
  });

  test.for([
    ['two timestamps that differ', 0, { on: { go: 'deciding' } }],
    ['a date just after a deadline', 60_000, { after: { 60000: 'deciding' } }],
  ] as const)('a comparison of times: %s', async ([, aheadMs, transitions]) => {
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

  test('a crash between two posts of one action', async () => {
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

  test('an action that runs only after a choice', async () => {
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

  test.for(['in the inbox', 'deferred'])('the content of a message that is %s', async (where) => {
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
  });

  test('a variable outside the machine that a guard reads', async () => {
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
});

test('the quick engine caches transitions, so it evaluates a guard far less often than once per run', async () => {
  let computed = 0;
  const machine = deciding(() => ++computed < 0, [() => {}]);
  const { runs, fallback } = await search(machine, { steps }, { faults: 2 });
  expect([fallback, computed < runs / 5]).toEqual([null, true]);
});
