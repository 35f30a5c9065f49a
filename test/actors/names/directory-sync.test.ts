import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { SystemSend } from '../../../src/actors/association/system-messages.ts';
import { keyOf, type NameEntry, readChange } from '../../../src/actors/names/entry.ts';
import { DirectorySync } from '../../../src/actors/names/own-entries.ts';

const entryOf = (name: string, number: number, stamp = 0): NameEntry => ({
  ...{ kind: 'member', name, number, stamp },
});

/** The receiving side of an association, which may be full. */
class Side {
  isFull = false;
  /** Messages are accepted, but lost. */
  isLost = false;
  messages: unknown[][] = [];
  readonly has = new Map<string, NameEntry>();
  readonly told: string[] = [];
  #unconfirmed: readonly string[] = [];
  #pieces = 0;

  sendToSystem(message: SystemSend): void {
    if (this.isFull) throw new Error('full');
    if (this.isLost) return;
    const [verb, told]: readonly unknown[] = message;
    if (verb === 'entries.anew') this.#unconfirmed = [...this.has.keys()];
    if (verb === 'entries.anew') this.#pieces = 0;
    if (verb === 'entries') this.#pieces += 1;
    if (verb === 'entries.end') {
      if (told === this.#pieces) for (const key of this.#unconfirmed) this.has.delete(key);
      this.#unconfirmed = [];
    }
    const changes: unknown[] = verb === 'entries' && Array.isArray(told) ? told : [];
    this.messages.push(changes);
    for (const wire of changes) {
      const change = readChange(wire);
      if (!change) throw new Error('what is told can be read');
      const { entry, isPresent } = change;
      this.#unconfirmed = this.#unconfirmed.filter((key) => key !== keyOf(entry));
      this.told.push(`${isPresent ? '+' : '-'}${entry.name}`);
      if (isPresent) this.has.set(keyOf(entry), entry);
      else this.has.delete(keyOf(entry));
    }
  }
}

function pair(maxMessageBytes = 1_000_000) {
  const side = new Side();
  const sync = new DirectorySync(side, maxMessageBytes);
  const own = new Map<string, NameEntry>();
  return {
    side,
    own,
    put: (entry: NameEntry) => {
      own.set(keyOf(entry), entry);
      sync.put(keyOf(entry), entry);
    },
    remove: (entry: NameEntry) => {
      own.delete(keyOf(entry));
      sync.removed(keyOf(entry), entry);
    },
    flush: () => sync.flush(),
    tellAnew: () => sync.resendAll(own),
  };
}

test("the peer's copy of the name directory converges after any sequence of changes, lost messages and full queues", async () => {
  const names = ['a', 'b', 'c'];
  const deeds = fc.array(
    fc.oneof(
      fc.record({ deed: fc.constant('put'), name: fc.constantFrom(...names) }),
      fc.record({ deed: fc.constant('remove'), name: fc.constantFrom(...names) }),
      fc.record({
        deed: fc.constantFrom('flush', 'full', 'free', 'lose', 'anew'),
        name: fc.constant(''),
      }),
    ),
    { maxLength: 60, size: 'max' },
  );
  await fc.assert(
    fc.property(deeds, (list) => {
      const { side, own, put, remove, flush, tellAnew } = pair(100);
      for (const { deed, name } of list) {
        const entry = entryOf(name, 1);
        const isPresent = own.has(keyOf(entry));
        if (deed === 'put' && !isPresent) put(entry);
        if (deed === 'remove' && isPresent) remove(entry);
        if (deed === 'flush') flush();
        if (deed === 'full' || deed === 'free') side.isFull = deed === 'full';
        if (deed === 'lose') side.isLost = true;
        if (deed === 'anew') {
          side.isLost = false;
          tellAnew();
        }
      }
      side.isFull = false;
      if (side.isLost) tellAnew();
      side.isLost = false;
      expect(flush()).toBe(true);
      expect(new Set(side.has.keys())).toEqual(new Set(own.keys()));
    }),
  );
});

test('a directory entry that is added and removed again while the queue to a peer is full is never sent to that peer', () => {
  const { side, put, remove, flush } = pair();
  put(entryOf('stays', 1));
  flush();
  side.isFull = true;
  for (let number = 2; number < 100; number += 1) {
    put(entryOf('comes and goes', number));
    expect(flush()).toBe(false);
    remove(entryOf('comes and goes', number));
  }
  remove(entryOf('stays', 1));
  put(entryOf('new', 1));
  side.isFull = false;
  expect(flush()).toBe(true);
  expect(side.told).toEqual(['+stays', '-stays', '+new']);
});

test('queued directory changes send removals first, so that the peer never exceeds its limit on names', () => {
  const { side, put, remove, flush } = pair();
  for (const name of ['a', 'b']) put(entryOf(name, 1));
  flush();
  side.isFull = true;
  remove(entryOf('b', 1));
  put(entryOf('c', 1));
  remove(entryOf('a', 1));
  put(entryOf('b', 1));
  side.isFull = false;
  side.told.length = 0;
  expect(flush()).toBe(true);
  expect(side.told).toEqual(['-a', '+c', '+b']);
});

test('a long list of directory entries is split into messages below both `maxMessageBytes` and 16 KiB', () => {
  for (const [maxMessageBytes, atMost] of [
    [1_000_000, 16_384],
    [2_000, 1_000],
  ] as const) {
    const { side, put, flush } = pair(maxMessageBytes);
    for (let number = 1; number <= 1_000; number += 1) put(entryOf('ž'.repeat(40), number));
    flush();
    expect(side.has.size).toBe(1_000);
    for (const changes of side.messages) {
      expect(Buffer.byteLength(JSON.stringify(changes))).toBeLessThan(atMost);
    }
    // 80 bytes for the name, and 40 for the rest of the entry.
    expect(side.messages).toHaveLength(Math.ceil(1_000 / Math.floor(atMost / 120)));
  }
});
