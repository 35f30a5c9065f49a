import { expect, test } from 'vitest';
import { loopback } from '../../../src/actors/association/loopback.ts';
import type { Ref } from '../../../src/actors/refs/ref.ts';
import { LIMITS } from '../../../src/limits.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';
import { spawnOn, startEnd } from '../actor-pair.ts';

const nobody = { toParts: () => null, fromParts: () => undefined };

test('a node reports its own messages that it cannot decode', () => {
  const clock = new TestClock();
  const faults: string[] = [];
  const outbox = loopback(clock, nobody, LIMITS, {
    receive: (body) => (body[0] === 1 ? null : `begins with ${body[0]}`),
    failed: (fault) => faults.push(fault),
  });
  for (const code of [1, 2]) {
    outbox.open()?.number(code);
    outbox.close();
    clock.settle();
  }
  expect(faults).toEqual(['begins with 2']);
});

test('an actor that keeps sending itself large messages does not block the event loop', async () => {
  const here = await startEnd('here');
  const large = new Uint8Array(100_000);
  let isWanted = true;
  let count = 0;
  const self: { ref?: Ref } = {};
  self.ref = await spawnOn(here, here, () => {
    count += 1;
    if (isWanted) self.ref?.send(large);
  });
  self.ref.send(large);
  // The poll needs timers, which fire only between the messages.
  await expect.poll(() => count).toBeGreaterThan(5);
  isWanted = false;
});
