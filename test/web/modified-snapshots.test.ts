import { firstValueFrom } from 'rxjs';
import { expect, test } from 'vitest';
import { openHall, seats, ticking } from './hall.ts';

test('a subscriber that modifies the snapshot of an entity does not change its pages', async () => {
  const machine = ticking(() => ({ list: [1] }));
  const { page, hall, tick } = await openHall(
    machine,
    { shared: ['list'] },
    { engine: 'entities' },
  );
  const subscription = hall().snapshots$.subscribe(({ context }) => context.list.pop());
  const ann = await page('ann');
  await tick();
  expect(ann.view()).toEqual({ list: [1] });
  subscription.unsubscribe();
});

test('later subscribers of a large room get the same object for the same state', async () => {
  const { hall, tick } = await openHall(
    ticking(() => ({ rows: seats() })),
    {},
  );
  const seen: unknown[] = [];
  const first = hall().snapshots$.subscribe((state) => seen.push(state));
  await tick(3);
  expect(await firstValueFrom(hall().snapshots$)).toBe(seen.at(-1));
  first.unsubscribe();
});
