import { expect, test } from 'vitest';
import { Slab } from '../../src/codec/slabs.ts';

const take = (count: number, bytes: number) =>
  Array.from({ length: count }, () => Slab.take(bytes));

function releaseAll(slabs: readonly Slab[]): void {
  for (const slab of slabs) slab.release();
}

test.each([
  [200, 1_000, 128],
  [20, 1_048_576, 8],
])(
  'the buffer pool keeps a bounded number of released slabs: of %i with %i bytes each, it reuses %i',
  (count, bytes, kept) => {
    const slabs = take(count, bytes);
    releaseAll(slabs);
    expect(take(count, bytes).filter((slab) => slabs.includes(slab))).toHaveLength(kept);
  },
);

test('a full buffer pool evicts slabs of another size to keep a newly released one', () => {
  releaseAll(take(128, 600));
  const slab = Slab.take(70_000);
  slab.release();
  expect(Slab.take(70_000)).toBe(slab);
});

test('a slab that is too large for the buffer pool evicts no other slab', () => {
  const slab = Slab.take(70_000);
  releaseAll([slab, Slab.take(9_000_000)]);
  expect(Slab.take(70_000)).toBe(slab);
});
