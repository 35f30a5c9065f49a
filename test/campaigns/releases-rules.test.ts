/** What the campaign `releases` measures, and which differences it calls regressions. */
import { describe, expect, test } from 'vitest';

const load = (name: string) =>
  import(new URL(`../../campaigns/releases/${name}.mjs`, import.meta.url).href);
const { findingsOf, judge, withException } = await load('findings');
const { measure } = await load('measure');
const { summaryOf } = await load('summary');

/** The verdict for one measure. A caller's other measures are zero unless `others` sets them. */
function verdictOf(name: string, before: number[], after: number[], others = {}) {
  const runsOf = (values: number[]) =>
    values.map((value) => ({
      'a: failed': 0,
      'a: unfinished': 0,
      ...others,
      [`a: ${name}`]: value,
    }));
  return findingsOf(runsOf(before), runsOf(after))[0]?.verdict ?? 'none';
}

describe('findings', () => {
  test.each([
    ['failed', 0, 0.03, 'none'],
    ['failed', 0, 0.04, 'regression'],
    ['failed', 0.1, 0.25, 'none'],
    ['failed', 0.1, 0.26, 'trade'],
    ['failed', 0.5, 0, 'none'],
    ['unfinished', 0, 0.31, 'regression'],
    ['unfinished', 0.1, 0.41, 'trade'],
    ['failed visits', 0, 2, 'none'],
    ['failed visits', 0, 3, 'regression'],
    ['failed visits', 10, 17, 'none'],
    ['failed visits', 10, 18, 'trade'],
    ['duplicates', 0, 1, 'regression'],
    ['ran but reported as not delivered', 0, 1, 'regression'],
    ['wrong values', 0, 1, 'regression'],
    ['reversed within one replica', 0, 1, 'regression'],
    ['reversed within one replica', 10, 50, 'none'],
    ['reversed within one replica', 10, 51, 'regression'],
    ['overtaken on another replica', 0, 1, 'regression'],
    ['false nodeDown', 0, 1, 'regression'],
    ['crashes', 0, 1, 'regression'],
    ['standstill', 1_000, 2_300, 'none'],
    ['standstill', 1_000, 2_301, 'regression'],
    ['duration', 1_000, 2_200, 'none'],
    ['duration', 1_000, 9_000, 'trade'],
  ])('if "%s" goes from %d to %d in every run, the verdict is %s', (name, old, now, verdict) => {
    expect(verdictOf(name, [old, old, old], [now, now, now])).toBe(verdict);
  });

  test('a difference that one of three runs lacks is not a finding', () => {
    expect(verdictOf('duplicates', [0, 0, 0], [5, 0, 5])).toBe('none');
  });

  test.each([
    [[1, 1], []],
    [[1, 1, 0], []],
    [[1, 1, 1, 0], ['unconfirmed']],
    [[1, 1, 1, 1, 0], ['unconfirmed']],
    [[1, 1, 1, 1, 1], ['regression']],
  ])('runs with %j crashes, beside runs with none, give the verdicts %j', (crashes, verdicts) => {
    const before = crashes.map(() => ({ 'a: crashes': 0 }));
    const after = crashes.map((count) => ({ 'a: crashes': count }));
    expect(judge(before, after).map(({ verdict }: { verdict: string }) => verdict)).toEqual(
      verdicts,
    );
  });

  test('a caller counts as working before if most of its runs had no failure', () => {
    expect(verdictOf('failed', [0, 0.01, 0], [0.9, 0.9, 0.9])).toBe('regression');
    expect(verdictOf('failed', [0, 0.01, 0.01], [0.9, 0.9, 0.9])).toBe('trade');
  });

  test('for a caller that had failures, more wasted work is a trade, but a duplicate is a regression', () => {
    const failing = { 'a: failed': 0.5 };
    expect(verdictOf('ran but failed', [0], [0.4], failing)).toBe('trade');
    expect(verdictOf('duplicates', [0], [1], failing)).toBe('regression');
  });

  test('a finding shows the pair of runs with the smallest difference', () => {
    const runsOf = (...values: number[]) => values.map((value) => ({ 'a: crashes': value }));
    expect(findingsOf(runsOf(0, 1, 0), runsOf(3, 2, 4))).toEqual([
      { measure: 'a: crashes', before: 1, after: 2, verdict: 'regression' },
    ]);
  });

  test.each([
    ['a: failed', '1.1.0', 'exception'],
    ['a: failed', '1.2.0', 'regression'],
    ['b: failed', '1.1.0', 'regression'],
    ['a: duplicates', '1.1.0', 'regression'],
  ])(
    'with an exception for "a: failed" beside 1.1.0, a regression of "%s" beside %s has the verdict %s',
    (name, beside, verdict) => {
      const exceptions = [{ measure: 'a: failed', beside: '1.1.0' }];
      const finding = { measure: name, verdict: 'regression' };
      expect(withException(finding, beside, exceptions).verdict).toBe(verdict);
    },
  );
});

describe('measures', () => {
  const SEEN = { beganAt: 0, endedAt: 1_000, calls: { a: [] }, visits: {}, stops: [], crashes: 0 };
  const start = (id: number, replica = 0) => ({ kind: 'start', caller: 'a', id, replica });

  function measured(notes: object[], seen = {}, caller = {}) {
    const callers = [{ name: 'a', target: 'service', count: 4, by: 'key', keys: 1, ...caller }];
    return measure({ replicas: 1, callers }, { ...SEEN, ...seen }, notes);
  }

  test.each([
    ['in order, across a move', [start(0), start(1), start(2, 1)], 1, 0, 0],
    ['in reverse on one replica', [start(2), start(1), start(0)], 1, 2, 0],
    ['first on the other replica', [start(2, 1), start(0), start(1)], 1, 0, 2],
    ['in reverse, but with different keys', [start(1), start(0)], 2, 0, 0],
  ])(
    'calls that start %s are counted by where they were passed',
    (_, notes, keys, within, across) => {
      expect(measured(notes, {}, { keys })).toMatchObject({
        'a: reversed within one replica': within,
        'a: overtaken on another replica': across,
      });
    },
  );

  test('calls that ran with a changed input are wrong values, and neither duplicates nor reversed', () => {
    expect(measured([start(0), start(0), start(-1), start(-1)])).toMatchObject({
      'a: duplicates': 1,
      'a: wrong values': 2,
      'a: reversed within one replica': 0,
    });
  });

  test('a repeated action of an entity is not a duplicate, but an event that it took twice is', () => {
    const action = (id: number, taken: number) => ({ ...start(id), taken });
    expect(measured([action(0, 1), action(1, 1), action(0, 1), action(1, 2)])).toMatchObject({
      'a: duplicates': 1,
      'a: reversed within one replica': 0,
    });
  });

  test('a cancelled call has not failed, and a call without an outcome is unfinished', () => {
    const a = [
      { id: 0, end: 'failed', delivered: 'no' },
      { id: 1, end: 'failed', delivered: 'no' },
      { id: 2, end: 'cancelled' },
    ];
    expect(measured([start(0)], { calls: { a } })).toMatchObject({
      'a: failed': 0.5,
      'a: ran but failed': 0.25,
      'a: ran but reported as not delivered': 1,
      'a: unfinished': 0.25,
    });
  });

  test('a job that was accepted is unfinished until it has started', () => {
    const a = [0, 1, 2, 3].map((id) => ({ id, end: 'succeeded' }));
    expect(measured([start(0)], { calls: { a } }, { target: 'job' })['a: unfinished']).toBe(0.75);
  });

  test('a standstill lasts until the end of the run, or until a signal has ended the process', () => {
    const ticks = [100, 300].map((at) => ({ kind: 'tick', replica: 0, at }));
    const stops = [{ kind: 'signal', replica: 0, beganAt: 250, endedAt: 350 }];
    expect(measured(ticks)['cluster: standstill']).toBe(700);
    expect(measured(ticks, { stops })).toMatchObject({
      'cluster: standstill': 200,
      'signal of replica 0: duration': 100,
    });
  });
});

describe('the report', () => {
  const FINE = { name: 'seed 1', findings: [], comparisons: [], cpuWait: 0.01 };

  test.each([
    [{}, []],
    [
      { findings: [{ verdict: 'trade' }, { verdict: 'exception' }, { verdict: 'unconfirmed' }] },
      [],
    ],
    [
      { findings: [{ verdict: 'exception' }, { verdict: 'regression' }] },
      ['cases with a regression'],
    ],
    [{ error: 'no answer' }, ['cases that could not run']],
    [{ cpuWait: 0.5 }, ['cases that were short of CPU time']],
  ])('for a result with %j, the failed rows are %j', (result, failed) => {
    const rows: { what: string; ok: boolean }[] = summaryOf([{ ...FINE, ...result }]).rows;
    expect(rows.filter(({ ok }) => !ok).map(({ what }) => what)).toEqual(failed);
  });

  test('counts a fault that both builds have, although it is not a finding', () => {
    const side = { name: '1.2.0', plan: { notUpgraded: [] }, runs: [{ 'a: wrong values': 3 }] };
    const { notes } = summaryOf([{ ...FINE, comparisons: [{ before: side, after: side }] }]);
    expect(notes).toContain(
      'unmixed cases with "wrong values" in the first run: 1 on 1.2.0, and 1 after the upgrade (seed 1)',
    );
  });

  test('gives the share of the cases with a trade, and names them', () => {
    const traded = { ...FINE, name: 'seed 4', findings: [{ verdict: 'trade' }] };
    const { rows, notes } = summaryOf([FINE, FINE, FINE, traded]);
    expect(rows).toContainEqual(expect.objectContaining({ measured: '25 %' }));
    expect(notes).toContain('cases with a trade: seed 4');
  });
});
