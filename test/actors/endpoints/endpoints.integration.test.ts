import { expect, test } from 'vitest';
import { startPair } from '../actor-pair.ts';
import { Log } from './endpoints.fixtures.ts';

test('a node keeps at most 1,000 endpoint notices of a peer, with at most 8 MiB in total', async () => {
  const { here, there } = await startPair();
  const near = new Log().open(here);
  const way = there.actors.running().association(here.id);
  const tell = async (count: number, bytes: number) => {
    near.told.length = 0;
    for (let number = 1; number <= count; number += 1) {
      await way?.ask(0, ['station', number, 'log', 0, new Uint8Array(bytes)]);
    }
    return near.told.filter((text) => text === `there ${bytes}`).length;
  };
  expect(await tell(20, 524_288)).toBe(16);
  expect(await tell(1_001, 100)).toBe(1_000);
  // An endpoint beyond the limit is withdrawn.
  await tell(15, 524_288);
  await way?.ask(0, ['station', 16, 'log', 0, new Uint8Array(524_288)]);
  expect(near.told.at(-1)).toBe('there gone');
});
