import { expect, test } from 'vitest';
import { openHall, ticking } from './hall.ts';

test('a subscriber that modifies the snapshot of an entity does not change its pages', async () => {
  const machine = ticking(() => ({ list: [1] }));
  const { page, hall, tick } = await openHall(
    machine,
    { shared: ['list'] },
    { engine: 'entities' },
  );
  hall().snapshots$.subscribe(({ context }) => context.list.pop());
  const ann = await page('ann');
  await tick();
  expect(ann.view()).toEqual({ list: [1] });
});
