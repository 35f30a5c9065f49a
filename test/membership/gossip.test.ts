import * as fc from 'fast-check';
import { describe, expect, it, test } from 'vitest';
import {
  answersTo,
  type GossipEntry,
  type GossipView,
  toGossipEntry,
  toViewEntry,
  wholeView,
} from '../../src/membership/gossip.ts';
import { NodeId } from '../../src/membership/node-id.ts';
import { View, type ViewEntry } from '../../src/membership/view.ts';

const NOW = 1_000;
const LIMITS = { maxGossipEntries: 2, leftRetentionMs: 10, downRetentionMs: 100 };

const entry = (name: string, part: Partial<ViewEntry> = {}): ViewEntry => ({
  id: NodeId.parse(`${name}@h:1`),
  uid: 'u',
  incarnation: 1,
  state: 'alive',
  since: 0,
  ...part,
});

const viewOf = (...entries: readonly ViewEntry[]) => {
  const view = new View(10_000);
  for (const item of entries) view.put(item);
  return view;
};

const shape = (chunk: GossipView) => [
  chunk.after,
  chunk.upTo,
  chunk.pull,
  chunk.entries.map((item) => item.id),
];

const everything = (entries: readonly GossipEntry[]): GossipView => ({
  after: '',
  upTo: null,
  pull: true,
  entries,
});

describe('the full membership view, as sent by gossip,', () => {
  it('is one empty chunk when nothing is known', () => {
    expect(wholeView(new View(1), NOW, LIMITS, true).map(shape)).toEqual([['', null, true, []]]);
  });

  it('is split into chunks whose id ranges have no gap', () => {
    const view = viewOf(...['e', 'b', 'a', 'd', 'c'].map((name) => entry(name)));
    expect(wholeView(view, NOW, LIMITS, true).map(shape)).toEqual([
      ['', 'b@h:1', true, ['a@h:1', 'b@h:1']],
      ['b@h:1', 'd@h:1', true, ['c@h:1', 'd@h:1']],
      ['d@h:1', null, true, ['e@h:1']],
    ]);
  });

  it('has no extra empty chunk when its entries fill the last chunk exactly', () => {
    const view = viewOf(entry('a'), entry('b'));
    expect(wholeView(view, NOW, LIMITS, false).map(shape)).toEqual([
      ['', null, false, ['a@h:1', 'b@h:1']],
    ]);
  });

  it('omits tombstones that are older than half their retention time', () => {
    const view = viewOf(
      entry('a', { state: 'left', since: NOW - 5 }),
      entry('b', { state: 'left', since: NOW - 6 }),
      entry('c', { state: 'down', since: NOW - 50 }),
      entry('d', { state: 'down', since: NOW - 51 }),
    );
    expect(wholeView(view, NOW, LIMITS, true)).toEqual([
      everything([
        { id: 'a@h:1', uid: 'u', incarnation: 1, state: 'left', ageMs: 5 },
        { id: 'c@h:1', uid: 'u', incarnation: 1, state: 'down', ageMs: 50 },
      ]),
    ]);
  });

  it('is split by size, so that a chunk with very long ids still fits into one record', () => {
    const label = 'x'.repeat(61);
    const ids = Array.from({ length: 256 }, (_, index) =>
      entry('a', { id: NodeId.parse(`n${1_000 + index}@${label}.${label}.${label}.${label}:1`) }),
    );
    const chunks = wholeView(viewOf(...ids), NOW, { ...LIMITS, maxGossipEntries: 256 }, true);
    expect(chunks.map((chunk) => chunk.entries.length)).toEqual([162, 94]);
  });
});

describe("the answer to a peer's gossiped view", () => {
  it('is empty between equal views, even when the tombstones differ in age', () => {
    const view = viewOf(entry('a'), entry('b', { state: 'down', since: NOW - 9 }));
    const other = viewOf(entry('a'), entry('b', { state: 'down', since: NOW - 3 }));
    const [chunk] = wholeView(other, NOW, LIMITS, true);
    expect(chunk && answersTo(view, chunk, NOW, LIMITS)).toEqual([]);
  });

  it('contains the entries that the peer lacks or has outdated, and requests nothing', () => {
    const view = viewOf(entry('a'), entry('b', { incarnation: 2 }), entry('c'), entry('d'));
    const theirs = [entry('a'), entry('b'), entry('d', { incarnation: 2 })];
    const chunk = everything(theirs.map((item) => toGossipEntry(item, NOW)));
    expect(answersTo(view, chunk, NOW, LIMITS)).toEqual([
      {
        after: '',
        upTo: null,
        pull: false,
        entries: [
          { id: 'b@h:1', uid: 'u', incarnation: 2, state: 'alive', ageMs: 0 },
          { id: 'c@h:1', uid: 'u', incarnation: 1, state: 'alive', ageMs: 0 },
        ],
      },
    ]);
  });

  it('stays within the requested range', () => {
    const view = viewOf(...['a', 'b', 'c', 'd'].map((name) => entry(name)));
    const chunk = { after: 'a@h:1', upTo: 'c@h:1', pull: true, entries: [] };
    expect(answersTo(view, chunk, NOW, LIMITS).map(shape)).toEqual([
      ['a@h:1', 'c@h:1', false, ['b@h:1', 'c@h:1']],
    ]);
  });

  it('omits tombstones that are older than half their retention time', () => {
    const view = viewOf(entry('a', { state: 'left', since: NOW - 6 }));
    expect(answersTo(view, everything([]), NOW, LIMITS)).toEqual([]);
  });

  it('comes in chunks when much is missing', () => {
    const view = viewOf(...['a', 'b', 'c'].map((name) => entry(name)));
    expect(answersTo(view, everything([]), NOW, LIMITS).map(shape)).toEqual([
      ['', 'b@h:1', false, ['a@h:1', 'b@h:1']],
      ['b@h:1', null, false, ['c@h:1']],
    ]);
  });
});

it('one gossip exchange makes any two membership views equal', async () => {
  const arbitrary = fc.array(
    fc.record({
      name: fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f'),
      uid: fc.constantFrom('u', 'v'),
      incarnation: fc.integer({ min: 1, max: 3 }),
      state: fc.constantFrom<ViewEntry['state'][]>('alive', 'down', 'left'),
    }),
    { maxLength: 30, size: 'max' },
  );
  const filled = (list: readonly (Partial<ViewEntry> & { readonly name: string })[]) => {
    const view = new View(100);
    for (const { name, ...part } of list) view.merge({ ...entry(name, part), since: NOW });
    return view;
  };
  const take = (view: View, chunk: GossipView) => {
    for (const told of chunk.entries) {
      const taken = toViewEntry(told, NOW);
      if (taken !== null) view.merge(taken);
    }
  };
  await fc.assert(
    fc.property(arbitrary, arbitrary, (mine, theirs) => {
      const here = filled(mine);
      const there = filled(theirs);
      for (const chunk of wholeView(here, NOW, LIMITS, true)) {
        const answers = answersTo(there, chunk, NOW, LIMITS);
        take(there, chunk);
        for (const answer of answers) take(here, answer);
      }
      expect(here.entries()).toEqual(there.entries());
      expect(here.digest).toBe(there.digest);
    }),
  );
});

describe('the conversion between gossip entries and view entries', () => {
  it('converts an age to a time on the local clock and back', () => {
    const told: GossipEntry = { id: 'a@h:1', uid: 'u', incarnation: 3, state: 'down', ageMs: 40 };
    const taken = toViewEntry(told, NOW);
    expect(taken).toEqual(entry('a', { incarnation: 3, state: 'down', since: 960 }));
    expect(taken && toGossipEntry(taken, NOW + 2.5)).toEqual({ ...told, ageMs: 42 });
  });

  it('ignores the age of alive nodes', () => {
    const told: GossipEntry = { id: 'a@h:1', uid: 'u', incarnation: 3, state: 'alive', ageMs: 40 };
    expect(toViewEntry(told, NOW)?.since).toBe(0);
    expect(toGossipEntry(entry('a', { since: 7 }), NOW).ageMs).toBe(0);
  });

  test.each<[string, Partial<GossipEntry>]>([
    ['an id that does not parse', { id: 'a@h' }],
    ['an id that is not canonical', { id: 'a@H:1' }],
    ['no uid', { uid: '' }],
    ['a negative incarnation', { incarnation: -1 }],
    ['a fractional incarnation', { incarnation: 1.5 }],
    ['an incarnation nobody could raise', { incarnation: 2 ** 53 }],
    ['a negative age', { ageMs: -1 }],
    ['no age', { ageMs: Number.NaN }],
    ['an endless age', { ageMs: Number.POSITIVE_INFINITY }],
  ])('refuses a gossip entry with %s', (_, part) => {
    const sound: GossipEntry = { id: 'a@h:1', uid: 'u', incarnation: 1, state: 'down', ageMs: 0 };
    expect(toViewEntry(sound, NOW)).not.toBeNull();
    expect(toViewEntry({ ...sound, ...part }, NOW)).toBeNull();
  });
});
