import { expect, test } from 'vitest';
import { reusing } from '../../src/client/snapshot.ts';
import { openHall, seats, ticking } from '../web/hall.ts';

test('the rows of a sliding window stay the same frozen objects, whether answers or the stream bring the changes', async () => {
  let id = 100;
  const machine = ticking(
    () => ({ list: seats() }),
    ({ list }) => ({ list: [...list.slice(1), { id: id++ }] }),
  );
  const { sim, settle, page, tick } = await openHall(machine, { shared: ['list'] });
  const ann = await page('ann');
  const click = () => settle(ann.ask({ type: 'tick' })).then(() => sim.advance(200));
  const rows = (): object[] => Object(ann.view()).list;
  await click();
  for (const change of [tick, click, click, tick, tick, click]) {
    const before = rows();
    await change();
    expect(rows().filter((row) => !before.includes(row))).toEqual([{ id: id - 1 }]);
    expect([rows(), ...rows()].every(Object.isFrozen)).toBe(true);
  }
  const before = rows();
  await sim.advance(61_000);
  expect(rows()).toBe(before);
});

test('of the rows that have only shifted, just the first is compared with the row at its new index', () => {
  let reads = 0;
  const last = seats().map(({ id }) =>
    Object.freeze({
      get id() {
        reads += 1;
        return id;
      },
    }),
  );
  expect([reusing(last, last.slice(3)).length, reads]).toEqual([97, 4]);
});

test('a first state that is frozen only at its top is copied and frozen throughout', () => {
  const given = Object.freeze({ list: [1] });
  expect([reusing(null, given).list, given.list].map(Object.isFrozen)).toEqual([true, false]);
});

test('a list with equal content keeps its identity, even if its items have shifted', () => {
  const three = reusing(null, [{ a: 1 }, { a: 1 }, { a: 1 }]);
  const two = reusing(three, [{ a: 1 }, { a: 1 }]);
  expect(reusing(two, three.slice(1))).toBe(two);
});
