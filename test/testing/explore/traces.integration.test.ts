import { describe, expect, test } from 'vitest';
import { booking, order, webhook } from './scenarios.ts';

const LOST = 'charge: it takes effect, but no attempt gets a response';

test('the error of `explore` has its trace as structured `entries` and as a Mermaid diagram', async () => {
  const error = await order('cancels after any error', { only: [LOST] }).catch((reason) => reason);
  expect(error.entries.slice(2, 4)).toEqual([
    {
      type: 'transition',
      text: 'orders/o: pay -> charging',
      cost: null,
      from: 'orders/o',
      to: null,
    },
    {
      type: 'request',
      text: 'charge is called with the key orders/o#1: it takes effect, but no attempt gets a response',
      cost: 'fault',
      from: 'orders/o',
      to: 'charge',
    },
  ]);
  expect(error.mermaid).toBe(`sequenceDiagram
  participant p0 as outside
  participant p1 as orders/o
  participant p2 as charge
  Note over p1: orders/o: created -#62; open
  Note over p0: Ann pays
  Note over p1: orders/o: pay -#62; charging
  p1->>p2: ! charge is called with the key orders/o#35;1: it takes effect, but no attempt gets a response
  Note over p0,p2: 1 s later
  Note over p1: orders/o: onError of charge -#62; cancelled`);
});

describe('a trace names', () => {
  test('an event that an entity has refused', async () => {
    await expect(webhook('does not defer an early webhook')).rejects.toThrow(
      '    payments/p refuses settled, which becomes a dead letter: no_transition',
    );
  });

  test('each message between entities', async () => {
    const only = ['hold from bookings/b to shows/s is delayed'];
    await expect(booking('gives up without releasing', { only })).rejects.toMatchObject({
      trace: expect.arrayContaining([
        '    bookings/b sends hold to shows/s',
        '! hold from bookings/b to shows/s is delayed',
        '    shows/s sends the reply to bookings/b',
        expect.stringMatching(/^ {4}"Ann cancels" fails: no_transition at bookings\/b: .*cancel/),
      ]),
    });
  });

  test('a request whose attempt was cancelled', async () => {
    await expect(order('can be cancelled during the charge')).rejects.toThrow(
      'charge is called with the key orders/o#1, although its attempt was cancelled',
    );
  });
});

describe('the option `only`', () => {
  test('is suggested in the error, reproduces the bug, and passes once the bug is fixed', async () => {
    await expect(order('cancels after any error')).rejects.toThrow(
      `Keep it as a test with { only: ['${LOST}'] }`,
    );
    await expect(order('cancels after any error', { only: [LOST] })).rejects.toMatchObject({
      invariant: 'paid exactly if charged',
    });
    expect(await order('', { only: [LOST] })).toMatchObject({ runs: 2 });
  });

  test('fails with `stale_replay` if it lists a fault that does not occur in the scenario', async () => {
    await expect(order('', { only: [LOST, 'refund: it fails'] })).rejects.toMatchObject({
      reason: 'stale_replay',
      message: '`only` does not fit this scenario: "refund: it fails" does not occur',
    });
  });
});
