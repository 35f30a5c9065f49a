import { expect, test } from 'vitest';
import { ShortLivedMap } from '../../../src/durable/support/short-lived-map.ts';

test('in a `ShortLivedMap`, a key that is deleted and set again moves behind the others', () => {
  const map = new ShortLivedMap<string, number>();
  map.set('a', 1);
  map.set('b', 2);
  map.delete('a');
  map.set('a', 3);
  map.set('b', 4);
  expect([map.size, map.values()]).toEqual([2, [4, 3]]);
});

test.each([1, 3, 200])(
  'a `ShortLivedMap` behaves like a Map while up to %i keys are added and deleted',
  (keys) => {
    const [map, model] = [new ShortLivedMap<number, number>(), new Map<number, number>()];
    for (let step = 0, chance = 1; step < 1_500; step += 1) {
      chance = (chance * 48_271) % 2_147_483_647;
      const key = (chance >> 4) % keys;
      if (chance % 2 === 0) expect(map.delete(key)).toBe(model.delete(key));
      else for (const each of [map, model]) each.set(key, step);
      expect([map.size, map.get(key)]).toEqual([model.size, model.get(key)]);
      expect(map.values().join()).toBe([...model.values()].join());
    }
  },
);
