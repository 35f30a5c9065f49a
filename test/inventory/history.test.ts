import { describe, expect, test } from 'vitest';
import { type AnyStateNodeConfig, createMachine, type StateValue } from 'xstate';
import { chartOf } from '../../src/inventory/chart.ts';
import { edgeIdsOf } from '../../src/inventory/edge-ids.ts';
import { pathOfEntry } from '../../src/inventory/history.ts';
import { withPath } from '../../src/inventory/path-words.ts';

const guard = () => true;
const chartWith = (open: AnyStateNodeConfig) =>
  chartOf(
    createMachine({
      ...{ id: 'o', initial: 'open' },
      states: { open, booked: { always: 'paid' }, paid: {}, refused: {} },
    }),
  );

describe('a history entry that has recorded the ids of its chart edges', () => {
  const pay = { guard: 'isCovered', target: 'paid' };
  const entry = { event: { type: 'pay' }, from: 'open', to: 'paid' };
  // The ids are stored, so this number never changes.
  const edgeIds = [664_417_056];

  test('still maps to the same edge after other transitions were added to the machine before it', () => {
    expect(edgeIdsOf(chartWith({ on: { pay } })).slice(0, 1)).toEqual(edgeIds);
    const edited = chartWith({ on: { refuse: 'refused', pay } });
    expect(pathOfEntry(edited, { ...entry, edgeIds })).toEqual({ edges: [1], hasGap: false });
  });

  test('is marked with a gap if its transition was removed, although another one connects the same states', () => {
    const edited = chartWith({ on: { pay: { guard: 'isFree', target: 'paid' } } });
    expect(pathOfEntry(edited, { ...entry, edgeIds })).toEqual({ edges: [], hasGap: true });
  });

  test('distinguishes inline guards with the same target, and is marked with a gap once their number changes', () => {
    const inline = { guard, target: 'paid' };
    const chart = chartWith({ on: { pay: [inline, inline] } });
    const second = { ...entry, edgeIds: edgeIdsOf(chart).slice(1, 2) };
    expect(pathOfEntry(chart, second).edges).toEqual([1]);
    expect(withPath(chart, [1], { event: 'pay', state: 'paid' }).event).toBe('pay [guard 2]');
    const edited = chartWith({ on: { pay: [inline, inline, inline] } });
    expect(pathOfEntry(edited, second)).toEqual({ edges: [], hasGap: true });
  });
});

test('the text of a history entry includes its named guards, and the transient states that it passed through', () => {
  const chart = chartWith({ on: { pay: { guard: 'isCovered', target: 'booked' } } });
  expect(withPath(chart, [0, 1], { event: 'pay', state: 'paid' })).toEqual({
    event: 'pay [isCovered]',
    state: 'paid (via booked)',
  });
});

test("the text of a history entry labels the guards of `always` and of raised events separately from the event's own guard", () => {
  const states = {
    open: { on: { pay: { guard: 'isCovered', target: 'booked' } } },
    booked: { always: { guard: 'isLarge', target: 'checking' } },
    checking: { on: { approve: { guard: 'isKnown', target: 'paid' } } },
    paid: {},
  };
  const chart = chartOf(createMachine({ initial: 'open', states }));
  expect(withPath(chart, [0, 1, 2], { event: 'pay', state: 'paid' }).event).toBe(
    'pay [isCovered] [always: isLarge] [approve: isKnown]',
  );
});

describe('a history entry of an earlier release, which has no edge ids,', () => {
  const chart = chartWith({
    on: {
      pay: [
        { guard: 'isFraud', target: 'refused' },
        { guard: 'lacksFunds', target: 'refused' },
        { target: 'paid' },
      ],
      book: 'booked',
      settle: [{ guard: 'isFree', target: 'paid' }, { target: 'booked' }],
      'note.*': { actions: () => {} },
    },
  });

  test.each<[string, StateValue | null, StateValue, readonly string[], boolean]>([
    ['pay', 'open', 'paid', ['o.open o.paid'], false],
    ['pay', 'open', 'refused', [], true],
    ['book', 'open', 'paid', ['o.open o.booked'], true],
    ['settle', 'open', 'paid', [], true],
    ['note.added', 'open', 'open', ['o.open '], false],
    ['chartmesh.repair', 'open', 'open', [], false],
    ['xstate.init', null, 'open', [], false],
    ['xstate.init', null, 'paid', [], true],
    ['pay', 'of another version', { gone: 'too' }, [], true],
  ])(
    'for %s from %j to %j is inferred to have taken %j (marked with a gap: %s)',
    (type, from, to, taken, isGap) => {
      const { edges, hasGap } = pathOfEntry(chart, { event: { type }, from, to });
      const ends = edges.map((index) => `${chart.edges[index]?.from} ${chart.edges[index]?.to}`);
      expect([ends, hasGap]).toEqual([taken, isGap]);
    },
  );

  test("gets no edges if the chart has another version, or no longer has the entry's states", () => {
    const entry = { event: { type: 'pay' }, from: 'open', to: 'paid', version: 1 };
    const unknown = { edges: [], hasGap: true };
    expect(pathOfEntry(chart, entry, 1)).toEqual({ edges: [2], hasGap: false });
    expect(pathOfEntry(chart, entry, 2)).toEqual(unknown);
    expect(pathOfEntry(chart, { ...entry, from: { open: 'removed' } }, 1)).toEqual(unknown);
  });
});
