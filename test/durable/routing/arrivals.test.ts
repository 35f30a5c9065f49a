import { expect, test } from 'vitest';
import { Arrivals } from '../../../src/durable/routing/arrivals.ts';

test("`Arrivals` evicts a caller's series of ordered requests only when none of them is pending", () => {
  const arrivals = new Arrivals();
  const open = new Map<number, ReturnType<Arrivals['accept']>>();
  const accept = (place: number) => {
    open.set(place, arrivals.accept('a', { channel: 1, series: 1, index: place }));
    return open.get(place) !== null;
  };
  const end = (place: number) => arrivals.ended(open.get(place) ?? expect.unreachable());
  const askFrom = (node: string) => {
    for (let channel = 1; channel <= 10_000; channel += 1) {
      arrivals.ended(
        arrivals.accept(node, { channel, series: 1, index: 0 }) ?? expect.unreachable(),
      );
    }
  };
  expect(accept(0)).toBe(true);
  askFrom('b');
  expect(accept(1)).toBe(true);
  end(1);
  askFrom('c');
  expect(accept(2)).toBe(true);
  end(2);
  end(0);
  expect(accept(3)).toBe(true);
  end(3);
  askFrom('d');
  expect(accept(4)).toBe(false);
});
