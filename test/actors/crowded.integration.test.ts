import { expect, test } from 'vitest';
import { B_ID, Pair, SMALL_QUEUE } from './crowded.fixtures.ts';

test('a spawned actor is kept although a full queue delays the confirmation', async () => {
  const pair = await Pair.open(SMALL_QUEUE);
  const sink = await pair.spawn(pair.a, B_ID);
  pair.slowDown();
  const spawned = pair.a.spawn('echo', { on: B_ID });
  await pair.crowd(sink, 2_000, 2);
  const ref = await pair.outcome(spawned, 20_000);
  expect(ref).toMatchObject({ nodeId: B_ID });
  expect(pair.processesThere).toBe(2);
});
