import { expect, test } from 'vitest';
import { lastHourOf } from '../../../src/durable/query/last-hour.ts';
import { minutesOf } from '../../../src/durable/store/minute-counts.ts';

const MINUTE = 60_000;
const FINISHED: Record<string, number[]> = { failed: [99], done: [40, 41, 90, 90.5, 100, 102] };

const hourOf = (
  forgetAfterMs: number | null,
  limit?: number,
  soonerMs: Record<string, number> = {},
) =>
  lastHourOf(
    {
      kind: { name: 'jobs', forgetAfterMs, forgetSoonerMs: new Map(Object.entries(soonerMs)) },
      clock: { wallNow: () => 100.5 * MINUTE },
      store: {
        finalStates: async () => Object.keys(FINISHED).map((state) => ({ state, versions: [1] })),
        find: async (search) => {
          if (search.order !== 'minute') throw new Error('unexpected search');
          const times = FINISHED[search.state]?.map((minute) => minute * MINUTE) ?? [];
          return { minutes: minutesOf(times, search), keys: [], totals: [], reached: null };
        },
      },
    },
    limit,
  );

test('`lastHourOf` counts finished entities by minute, and puts timestamps from the future into the current minute', async () => {
  const { from, unknown, states } = await hourOf(null);
  expect([from, unknown]).toEqual([2_460_000, null]);
  const filled = states.map(({ state, counts }) => [
    state,
    ...counts.flatMap((count, at) => (count > 0 ? `${at}:${count}` : [])),
  ]);
  expect(filled).toEqual([
    ['done', '0:1', '49:2', '59:2'],
    ['failed', '58:1'],
  ]);
});

test.for([
  [60, 9, null],
  [30, 9, { minutes: 30, cause: 'retention' }],
  [30, 3, { minutes: 50, cause: 'bound' }],
  [5, 3, { minutes: 55, cause: 'retention' }],
] as const)(
  'with a retention of %i minutes and a row limit of %i, `lastHourOf` reports this part of the hour as unknown: %o',
  async (row) => {
    expect((await hourOf(row[0] * MINUTE, row[1])).unknown).toEqual(row[2]);
  },
);

test('`lastHourOf` names the states that `forgetSoonerMs` deletes within the hour, and still counts the others for the whole hour', async () => {
  const hour = await hourOf(null, 9, { done: 59 * MINUTE, failed: 60 * MINUTE });
  expect(hour).toEqual({ ...(await hourOf(null)), unknown: null, forgottenSooner: ['done'] });
});
