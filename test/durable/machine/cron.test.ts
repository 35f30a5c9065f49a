/** `cron`, in plain XState and in simulated nodes. */
import { expect, test } from 'vitest';
import { assign, createActor, createMachine, SimulatedClock, setup } from 'xstate';
import { cron, nextCronTime } from '../../../src/machine.ts';
import { EntityNodes } from '../entities/entity-nodes.ts';

const DAY_MS = 86_400_000;
const PRAGUE = 'Europe/Prague';

/** The next three times of a schedule, in UTC and without the year. */
function timesOf(pattern: string, zone: string, from: string): string {
  const delay = cron(pattern, zone);
  const clock = new SimulatedClock();
  const self = createActor(createMachine({}), { clock });
  clock.set(Date.parse(from));
  const times = Array.from({ length: 3 }, () => {
    clock.increment(delay({ self }));
    return new Date(clock.now()).toISOString().slice(5, 16);
  });
  return times.join(' ');
}

test.each([
  ['0 3 * * *', PRAGUE, '2027-03-27T00:00Z', '03-27T02:00 03-28T01:00 03-29T01:00'],
  // A time that daylight saving skips runs right after the gap, and a time that occurs twice runs
  // once.
  ['30 2 * * *', PRAGUE, '2027-03-27T00:00Z', '03-27T01:30 03-28T01:00 03-29T00:30'],
  ['30 2 * * *', PRAGUE, '2027-10-31T00:00Z', '10-31T00:30 11-01T01:30 11-02T01:30'],
  ['30 2 * * *', PRAGUE, '2027-10-31T01:10Z', '11-01T01:30 11-02T01:30 11-03T01:30'],
  ['30 2,14 * * *', PRAGUE, '2027-03-27T20:00Z', '03-28T01:00 03-28T12:30 03-29T00:30'],
  ['30 2,14 * * *', PRAGUE, '2027-10-31T00:00Z', '10-31T00:30 10-31T13:30 11-01T01:30'],
  // A frequent schedule runs in both occurrences of the repeated hour.
  ['*/30 * * * *', PRAGUE, '2027-10-31T00:10Z', '10-31T00:30 10-31T01:00 10-31T01:30'],
  ['0 15 8 * * 1', 'UTC', '2027-01-01T00:00Z', '01-04T08:15 01-11T08:15 01-18T08:15'],
  [' 00  */20 * * * *', 'UTC', '2027-01-01T00:00Z', '01-01T00:20 01-01T00:40 01-01T01:00'],
  ['@daily', 'UTC', '2027-01-01T00:00Z', '01-02T00:00 01-03T00:00 01-04T00:00'],
  // Daylight saving skips midnight in Chile, and only half an hour on Lord Howe Island.
  ['0 0 * * *', 'America/Santiago', '2027-09-03T12:00Z', '09-04T04:00 09-05T04:00 09-06T03:00'],
  ['15 2 * * *', 'Australia/Lord_Howe', '2027-10-01T00:00Z', '10-01T15:45 10-02T15:30 10-03T15:15'],
])(
  '`cron` computes the next three times of %s in the zone %s, starting from %s',
  (pattern, zone, from, times) => {
    expect(timesOf(pattern, zone, from)).toBe(times);
  },
);

test.each([
  ['0 3 * * *', 'Europe/Prag', 'timeZone'],
  ['0 3 * * *', '', 'timeZone'],
  ['0 3 * * *', undefined, 'timeZone'],
  ['0 0 30 2 *', 'UTC', 'pattern'],
  ['0 25 * * *', 'UTC', 'pattern'],
  ['2027-01-01T03:00:00', 'UTC', 'pattern'],
  [3, 'UTC', 'pattern'],
])('`cron` throws immediately for the pattern %j in the zone %j', (pattern, zone, path) => {
  const wrong = expect.objectContaining({ name: 'InvalidArgumentError', path });
  expect(() => cron(pattern as string, zone as string)).toThrow(wrong);
});

test.each([
  ['30 0 3 * * *', 'the seconds, must be 0'],
  ['0 18 * * ? *', 'year fields'],
  ['0 0 18 ? * 6', 'write weekdays as names'],
  ['0 0 18 * * * 2030', 'year fields'],
  ['CRON_TZ=UTC 0 3 * * *', 'the second argument'],
  ['', 'must have five fields'],
])('the error for the cron pattern %j says how to correct it', (pattern, remedy) => {
  expect(() => cron(pattern, 'UTC')).toThrow(remedy);
});

test('a misleading abbreviation of a zone is refused, but `nextCronTime` accepts EST and MST', () => {
  for (const zone of ['UTC', 'CET', 'Asia/Dhaka']) cron('0 9 * * *', zone);
  expect(() => cron('0 9 * * *', 'bst')).toThrow(/'BST' would mean Asia.Dhaka.*Europe.London/);
  expect(() => cron('0 9 * * *', 'EST')).toThrow('America/New_York');
  expect(() => nextCronTime('0 9 * * *', 'BST', 0)).toThrow('Europe/London');
  const hours = ['EST', 'MST'].map((zone) => nextCronTime('0 9 * * *', zone, 0) / 3_600_000);
  expect(hours).toEqual([14, 16]);
});

test.each([
  ['0 9 */1 * MON', '2027-01-11'],
  ['0 9 15 * */1', '2027-01-15'],
  ['0 9 */1 * */1', '2027-01-06'],
])('`*/1` in a day field means `*`, so %j next runs on %s', (pattern, day) => {
  const next = nextCronTime(pattern, 'UTC', new Date('2027-01-05T12:00Z'));
  expect(next).toBe(Date.parse(`${day}T09:00Z`));
});

/** Counts the nights. Each report takes a second. The simulation begins with the year 2026. */
const report = setup({ delays: { night: cron('0 3 * * *', PRAGUE) } }).createMachine({
  context: { nights: 0 },
  initial: 'waiting',
  states: {
    waiting: { after: { night: 'sending' } },
    sending: {
      entry: assign({ nights: ({ context }) => context.nights + 1 }),
      after: { 1000: 'waiting' },
    },
  },
});

/**
 * Starts the report entity, and returns two seconds before its first scheduled time, while it is
 * awake.
 */
async function startReport() {
  const site = await EntityNodes.start(() => [{ name: 'reports', machine: report }]);
  const skipTo = (date: string) => site.sim.skip(Date.parse(date) - site.sim.clock.wallNow());
  await skipTo('2026-01-01T01:59:57Z');
  site.begin('reports', 'r');
  await site.sim.advance(1_000);
  const nights = async () => Reflect.get((await site.context('reports', 'r')) ?? {}, 'nights');
  return { site, skipTo, nights };
}

test('a `cron` delay follows the simulated date, and fires only once for the times that it missed during downtime', async () => {
  const { site, skipTo, nights } = await startReport();
  expect(await nights()).toBe(0);
  await site.sim.advance(4_000);
  expect(await nights()).toBe(1);
  site.sim.kill('n1');
  await skipTo('2026-03-29T00:50Z');
  site.sim.start('n1');
  await skipTo('2026-03-29T00:59:58Z');
  expect(await nights()).toBe(2);
  await site.sim.advance(4_000);
  expect(await nights()).toBe(3);
});

const jump = (site: EntityNodes) => site.sim.jumpWall('n1', -5_000);
const restart = (site: EntityNodes) => {
  site.sim.kill('n1', { power: false });
  site.sim.start('n1', { wallOffsetMs: -5_000 });
};

test.each([
  ['while the delay runs', 0, jump],
  ['after the delay', 2_500, jump],
  ['for the next process', 2_500, restart],
])(
  'a `cron` time does not fire twice if the wall clock is set back %s',
  async (_, afterMs, setBack) => {
    const { site, nights } = await startReport();
    await site.sim.advance(afterMs);
    setBack(site);
    await site.sim.advance(20_000);
    expect(await nights()).toBe(1);
    await site.sim.skip(DAY_MS);
    expect(await nights()).toBe(2);
  },
);

test('a `cron` time does not fire twice if its state is re-entered after a restart on a clock that is behind', async () => {
  const machine = setup({ delays: { night: cron('0 3 * * *', PRAGUE) } }).createMachine({
    initial: 'waiting',
    states: { waiting: { after: { night: 'sent' } }, sent: { on: { again: 'waiting' } } },
  });
  const site = await EntityNodes.start(() => [{ name: 'reports', machine }]);
  site.begin('reports', 'r');
  await site.sim.skip(Date.parse('2026-01-01T02:00:01Z') - site.sim.clock.wallNow());
  restart(site);
  await site.sim.settle(site.get('reports', 'r').ask({ type: 'again' }));
  await site.sim.advance(20_000);
  const state = await site.sim.settle(site.get('reports', 'r').snapshot());
  expect(state).toMatchObject({ value: 'waiting' });
});

test('a `cron` schedule does not stall when a wall clock that was a month ahead is corrected', async () => {
  const { site, nights } = await startReport();
  site.sim.jumpWall('n1', -30.5 * DAY_MS);
  await site.sim.advance(5_000);
  await site.sim.skip(DAY_MS);
  expect(await nights()).toBe(2);
});
