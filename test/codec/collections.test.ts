import { expect, test } from 'vitest';
import { Collections } from '../../src/codec/collections.ts';

const REFUSAL = 'the numbers in a set or map cause too many hash collisions';
const numbers = Array.from({ length: 2_000 }, (_, n) => n);

/** A clock that advances by `stepMs` at each read. */
function lookingEvery(stepMs: number): () => number {
  let now = 0;
  return () => {
    now += stepMs;
    return now;
  };
}

test('sets and maps that take no time to build are built in order', () => {
  const collections = new Collections(() => 0);
  expect([...collections.set(numbers)]).toEqual(numbers);
  const map = collections.map(numbers);
  expect(map.size).toBe(1_000);
  expect([...map.entries()].slice(-2)).toEqual([
    [1_996, 1_997],
    [1_998, 1_999],
  ]);
  expect(() => collections.map([1])).toThrow('a map has a key without a value');
});

test('a set or map of numbers that takes 12 ms more than its budget to build is refused', () => {
  const pairs = [...numbers, ...numbers];
  expect(() => new Collections(lookingEvery(2.3)).set(numbers)).toThrow(REFUSAL);
  expect(() => new Collections(lookingEvery(2.3)).map(pairs)).toThrow(REFUSAL);
  expect(() => new Collections(lookingEvery(2.3)).set(numbers.map(BigInt))).toThrow(REFUSAL);
  expect(() => new Collections(lookingEvery(2.3)).set(numbers.map(String))).toThrow(REFUSAL);
  expect(new Collections(lookingEvery(1.6)).set(numbers).size).toBe(2_000);
});

test('strings may take any time: a peer cannot choose colliding ones', () => {
  const texts = numbers.map((n) => `user-${n}`);
  const collections = new Collections(lookingEvery(1_000));
  expect(collections.set(texts).size).toBe(2_000);
  expect(collections.map(texts).size).toBe(1_000);
});

test('the collections of a record share one time budget, and each record has its own', () => {
  const collections = new Collections(lookingEvery(1.25));
  collections.set(numbers);
  expect(() => collections.set(numbers)).toThrow(REFUSAL);
  collections.begin();
  expect(collections.set(numbers).size).toBe(2_000);
});

test('nothing is refused on a slow machine, or on one that pauses repeatedly', () => {
  const many = Array.from({ length: 60_000 }, (_, n) => n);
  expect(new Collections(lookingEvery(0.25)).set(many).size).toBe(60_000);
  let looks = 0;
  let now = 0;
  const pausing = () => {
    looks += 1;
    now += looks % 50 === 0 ? 40 : 0.02;
    return now;
  };
  expect(new Collections(pausing).set(many).size).toBe(60_000);
});
