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

test('the decoder builds sets and maps in order, and refuses a map with a key but no value', () => {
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

test('the decoder refuses a set or map of numbers as a hash-flooding attempt if building it exceeds its time budget by 12 ms', () => {
  const pairs = [...numbers, ...numbers];
  expect(() => new Collections(lookingEvery(2.3)).set(numbers)).toThrow(REFUSAL);
  expect(() => new Collections(lookingEvery(2.3)).map(pairs)).toThrow(REFUSAL);
  expect(() => new Collections(lookingEvery(2.3)).set(numbers.map(BigInt))).toThrow(REFUSAL);
  expect(() => new Collections(lookingEvery(2.3)).set(numbers.map(String))).toThrow(REFUSAL);
  expect(new Collections(lookingEvery(1.6)).set(numbers).size).toBe(2_000);
});

test('the decoder has no time budget for sets and maps of non-numeric strings, since a peer cannot make those collide', () => {
  const texts = numbers.map((n) => `user-${n}`);
  const collections = new Collections(lookingEvery(1_000));
  expect(collections.set(texts).size).toBe(2_000);
  expect(collections.map(texts).size).toBe(1_000);
});

test('all sets and maps of one record share the time budget against hash flooding, which restarts with each record', () => {
  const collections = new Collections(lookingEvery(1.25));
  collections.set(numbers);
  expect(() => collections.set(numbers)).toThrow(REFUSAL);
  collections.begin();
  expect(collections.set(numbers).size).toBe(2_000);
});

test('the hash-flooding check accepts a large set on a slow host, and on one that pauses repeatedly', () => {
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
