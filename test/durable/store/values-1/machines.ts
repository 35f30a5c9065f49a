/** The kind that wrote `rows.json`. The tables are those of format 2. */
import { createMachine } from 'xstate';
import { defineKind } from '../../../../src/durable/index.ts';

export const boxKind = defineKind({
  name: 'boxes',
  machine: createMachine({
    types: {} as { context: { values: unknown[] }; input: { values: unknown[] } },
    context: ({ input }) => input,
  }),
});

/** The input of the entity `all`. */
export const VALUES = [
  Temporal.Instant.from('2027-01-01T00:00:00.123456789Z'),
  Temporal.ZonedDateTime.from('2427-10-31T02:30+01:00[Europe/Prague][u-ca=gregory]'),
  Temporal.PlainDate.from('2027-02-28[u-ca=hebrew]'),
  Temporal.PlainTime.from('23:59:58.001002003'),
  Temporal.PlainDateTime.from('2027-02-28T08:07:06.005004003'),
  Temporal.PlainYearMonth.from('2027-02'),
  Temporal.PlainMonthDay.from('02-29'),
  new Temporal.Duration(-1, -2, -3, -4, -5, -6, -7, -1_008, -9, -10),
  new SuppressedError(new Error('rollback failed'), new AggregateError([new Error('a'), 'b'])),
];
