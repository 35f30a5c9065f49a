import { expect, test } from 'vitest';
import { type Heap, YoungCollector } from '../../src/system/young-collector.ts';

const MIB = 1_048_576;

/** A heap with arrays of 1 MiB. An array that survives two collections is old, and stays. */
class ModelHeap implements Heap {
  usedMib = 10;
  /** The program holds each array until this many more have arrived. */
  heldArrays = 0;
  oldArrays = 0;
  /** The number of messages at each collection that the collector started. */
  readonly collectedAt: number[] = [];
  readonly #collector = new YoungCollector(this);
  #messages = 0;
  #young: { readonly number: number; hasSurvived: boolean }[] = [];

  sizes() {
    const externalBytes = (this.#young.length + this.oldArrays) * MIB;
    return { usedBytes: this.usedMib * MIB, externalBytes };
  }

  collectYoung(): void {
    this.collectedAt.push(this.#messages);
    const living = this.#young.filter(({ number }) => number > this.#messages - this.heldArrays);
    this.#young = living.filter(({ hasSurvived }) => !hasSurvived);
    this.oldArrays += living.length - this.#young.length;
    for (const array of this.#young) array.hasSurvived = true;
  }

  receive(messages: number, { hasArrays = true } = {}): void {
    for (let count = 0; count < messages; count += 1) {
      this.#messages += 1;
      if (hasArrays) this.#young.push({ number: this.#messages, hasSurvived: false });
      for (let chunk = 0; chunk < 16; chunk += 1) this.#collector.received(MIB / 16);
    }
  }

  /** The numbers of messages between collections, without consecutive duplicates. */
  get steps(): number[] {
    const steps = this.collectedAt.map((at, index) => at - (this.collectedAt[index - 1] ?? 0));
    return steps.filter((step, index) => step !== steps[index - 1]);
  }
}

test('`YoungCollector` triggers a minor garbage collection after each further 4 MiB of received arrays', () => {
  const heap = new ModelHeap();
  heap.receive(16);
  expect(heap.collectedAt).toEqual([5, 10, 15]);
});

test('`YoungCollector` triggers no garbage collection for messages without byte arrays', () => {
  const heap = new ModelHeap();
  heap.receive(1_000, { hasArrays: false });
  expect(heap.collectedAt).toEqual([]);
});

test.each([
  [128, 17],
  [4_000, 33],
])(
  'with a heap of %i MiB, `YoungCollector` collects after every %i MiB received',
  (usedMib, step) => {
    const heap = new ModelHeap();
    heap.usedMib = usedMib;
    heap.receive(200);
    expect(heap.steps).toEqual([step]);
  },
);

test.each([
  [4, [5]],
  [7, [5, 7]],
  [20, [5, 7, 33]],
])(
  'while the program retains its last %i arrays, the intervals between forced collections are %j MiB',
  (heldArrays, steps) => {
    const heap = new ModelHeap();
    heap.heldArrays = heldArrays;
    heap.receive(150);
    expect(heap.steps).toEqual(steps);
  },
);

test.each([6, 12, 30])(
  'forced collections promote under a tenth of all arrays to the old generation while the program retains its last %i',
  (heldArrays) => {
    const heap = new ModelHeap();
    heap.usedMib = 50;
    heap.heldArrays = heldArrays;
    heap.receive(20_000);
    expect(heap.oldArrays).toBeLessThan(2_000);
  },
);

test('the interval between forced collections returns to its minimum after the program stops retaining arrays', () => {
  const heap = new ModelHeap();
  heap.heldArrays = 20;
  heap.receive(100);
  heap.heldArrays = 0;
  heap.receive(50);
  expect(heap.steps.at(-1)).toBe(33);
  heap.receive(150);
  expect(heap.steps.at(-1)).toBe(5);
});

test('when V8 collects garbage by itself, `YoungCollector` restarts its count of received bytes, even before the arrays are freed', () => {
  const heap = new ModelHeap();
  heap.receive(4);
  heap.usedMib = 9;
  heap.receive(5);
  expect(heap.collectedAt).toEqual([9]);
});
