import { expect, test } from 'vitest';
import { ActorPlaceholder } from '../../../../src/durable/executor/logic/placeholders.ts';
import { watchReferences } from '../../../../src/durable/executor/migration/copied-references.ts';

const child = new ActorPlaceholder(['child'], 'child');

class Box {
  readonly part: unknown;

  constructor(part: unknown) {
    this.part = part;
  }
}

function cycleWith(part: unknown): unknown {
  const cycle = [part];
  cycle.push(cycle);
  return cycle;
}

function chainTo(part: unknown): unknown {
  let chain = part;
  for (let level = 0; level < 10_000; level += 1) chain = [chain];
  return chain;
}

test.each<[string, (part: unknown) => unknown]>([
  ['a set', (part) => new Set([part])],
  ['the key of a map', (part) => new Map([[part, 1]])],
  ['the value of a map', (part) => new Map([[1, part]])],
  ['an object without a prototype', (part) => Object.assign(Object.create(null), { part })],
  ['an instance of a class', (part) => new Box(part)],
  ['a cycle', cycleWith],
  ['a very deep value', chainTo],
])('`watchReferences` detects a cloned actor reference inside %s', (_, around) => {
  const hasCopy = watchReferences(around(child));
  expect(hasCopy(around(child))).toBe(false);
  expect(hasCopy(around(structuredClone(child)))).toBe(true);
});
