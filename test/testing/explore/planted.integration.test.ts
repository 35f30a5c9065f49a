import { describe, expect, test } from 'vitest';
import type { ExploreOptions, Scenario } from '../../../src/testing/index.ts';
import { type Engine, outcomeOn } from './engines.ts';
import { booking, importing, order, reminder, shipping, trip, webhook } from './scenarios.ts';

const SCENARIOS = { order, webhook, booking, trip, importing, reminder, shipping };

const WATCHED = {
  order: ['orders/o'],
  webhook: ['payments/p'],
  booking: ['bookings/b', 'shows/s', 'gates/g'],
  trip: ['trips/t'],
  importing: ['imports/i'],
  reminder: ['reminders/r'],
  shipping: ['orders/o'],
};

/** The scenario, its bug, the violated invariant, and a part of the trace. */
const BUGS: readonly (readonly [keyof typeof SCENARIOS, string, string, string])[] = [
  ['order', 'cancels after any error', 'paid exactly if charged', 'no attempt gets a response'],
  ['order', 'retries under a new key', 'one charge at most', 'orders/o#2'],
  ['order', 'takes an error for a payment', 'paid exactly if charged', 'onError of charge -> paid'],
  ['order', 'can be cancelled during the charge', 'paid exactly if charged', '! Ann cancels'],
  ['order', 'has a deadline during the charge', 'paid exactly if charged', 'after 30000'],
  ['order', 'can be paid again', 'one charge at most', 'Ann pays, again'],
  ['order', 'passes no idempotency key', 'one charge at most', 'the response is lost'],
  ['webhook', 'does not defer an early webhook', 'counted once', 'dead letter: no_transition'],
  ['webhook', 'stops listening for a late webhook', 'counted once', 'after 600000 -> closed'],
  ['webhook', 'does not deduplicate the webhook', 'counted once', 'the webhook, again'],
  ['booking', 'gives up without releasing', 'the seat is held exactly if booked', 'after 60000'],
  ['booking', 'lets two senders race', 'the gate follows the show', '! open from shows/s to'],
  ['trip', 'does not undo a failed booking', 'a room exactly if booked', 'trips/t/room is booking'],
  [
    'trip',
    'has a hotel that takes a booking after its cancellation',
    'a room exactly if booked',
    'late: book is called',
  ],
  ['importing', 'reports a page before copying it', 'each page once', 'imports/i/copy reports'],
  ['importing', 'relies on progress to copy only once', 'each page once', 'late: copy is called'],
  ['reminder', 'ignores its key', 'one mail', '! the process crashes before a write'],
  [
    'shipping',
    'abandons its shipment',
    'a parcel exactly if open',
    'orders/o sends the creation to shipments/o.1',
  ],
];

/** The cancellation overtakes a late booking only if the retry goes wrong as well. */
const faultsFor = (bug: string) => (bug.startsWith('has a hotel') ? 2 : 1);

describe.each([true, false])('`explore` with prune: %s', (prune) => {
  for (const [name, bug, invariant, line] of BUGS) {
    test(`finds the planted bug in which the ${name} ${bug}`, async () => {
      await expect(SCENARIOS[name](bug, { prune, faults: faultsFor(bug) })).rejects.toMatchObject({
        reason: 'violation',
        invariant,
        message: expect.stringContaining(line),
      });
    });
  }

  test.for([
    ['order', []],
    ['webhook', ['payments.closed']],
    ['booking', []],
    ['trip', []],
    ['importing', []],
    ['reminder', []],
    ['shipping', []],
  ] as const)(
    'finds no violation in the %s scenario without a planted bug',
    async ([name, unreached]) => {
      expect(await SCENARIOS[name]('', { prune })).toMatchObject({ unreached });
    },
  );

  test('finds no violation in the trip scenario without a planted bug, even with two faults', async () => {
    expect(await trip('', { prune, faults: 2 })).toMatchObject({ unreached: [] });
  });
});

describe('the quick and the full engine of `explore` give the same verdict', () => {
  async function expectAgreement(name: keyof typeof SCENARIOS, bug: string) {
    const outcome = (engine: Engine) => {
      const search = (scenario: Scenario, options: ExploreOptions) =>
        outcomeOn(engine, scenario, WATCHED[name], options);
      const searched: unknown = SCENARIOS[name](bug, { faults: faultsFor(bug) }, search as never);
      return searched as ReturnType<typeof search>;
    };
    const [quick, full] = [await outcome('quick'), await outcome('full')];
    expect(quick.verdict).toEqual(full.verdict);
    expect(quick.fallback).toBeNull();
  }

  for (const [name, bug] of BUGS) test(`if the ${name} ${bug}`, () => expectAgreement(name, bug));
  test.for(Object.keys(SCENARIOS) as (keyof typeof SCENARIOS)[])(
    'for the %s scenario without a planted bug',
    (name) => expectAgreement(name, ''),
  );
});
