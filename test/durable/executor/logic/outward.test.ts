import { expect, test } from 'vitest';
import { createActor, createMachine, fromCallback } from 'xstate';
import { outward } from '../../../../src/durable/executor/logic/outward.ts';

const invoke = { id: 'child', src: fromCallback(() => {}) };
const root = createActor(createMachine({ invoke })).start();
const self = { id: 'orders/o-1' };

function nested(levels: number, leaf: unknown): unknown {
  return levels === 0 ? leaf : [nested(levels - 1, leaf)];
}

test("`outward` copies arrays and objects, and replaces the root actor with the entity's reference", () => {
  const mark = Symbol('mark');
  const value = { list: [{ from: root }], same: { n: 1 }, [mark]: 2 };
  const sent = outward(value, root, self);
  expect(sent).toEqual({ list: [{ from: self }], same: { n: 1 }, [mark]: 2 });
  expect(sent.same).not.toBe(value.same);
});

test('`outward` does not copy sets, maps, or objects without a prototype', () => {
  for (const part of [new Set([1]), new Map([[1, 2]]), Object.create(null)]) {
    expect(outward({ part }, root, self).part).toBe(part);
  }
});

test('`outward` refuses a child actor, and names its path', () => {
  const { child } = root.getSnapshot().children;
  expect(() => outward({ list: [1, { child }] }, root, self)).toThrow(
    /list\[1\]\.child.* is a child of the entity/,
  );
});

test('`outward` refuses a value that is nested more than 64 levels deep, and a cycle', () => {
  expect(outward(nested(64, [root]), root, self)).toEqual(nested(64, [self]));
  expect(() => outward(nested(65, []), root, self)).toThrow('is nested too deeply');
  expect(() => outward(nested(65, new Date()), root, self)).toThrow('is nested too deeply');
  const cycle: unknown[] = [];
  cycle.push(cycle);
  expect(() => outward(cycle, root, self)).toThrow('is nested too deeply');
});
