import { expect, test } from 'vitest';
import { type AwaitedView, blockersIn, followAwaited } from '../../src/inventory/awaited.ts';

const WORK = { name: 'next', status: 'running', attempt: 1, lastError: null, retryAt: null };

function view(awaited: readonly (string | null)[], halted: string | null = null): AwaitedView {
  const work = awaited.map((entity) => ({ ...WORK, entity }));
  const invocations = [{ id: 'next', name: 'next', machine: null, key: null, work }];
  return { status: 'active', state: 'waiting', since: 0, halted, invocations };
}

/** Follows `k/root`, which waits for `first`. */
async function follow(
  first: string[],
  find: (key: string) => AwaitedView | 'missing' | 'unserved',
) {
  const reads: string[] = [];
  const work = await followAwaited('k/root', view(first), async (_, key) => {
    reads.push(key);
    return find(key);
  });
  return { work, reads };
}

test('a cycle ends the search', async () => {
  const { work, reads } = await follow(['k/a'], () => view(['k/root', 'k/a']));
  const cycle = { awaited: { status: 'cycle' } };
  expect([reads, work]).toMatchObject([['a'], [{ awaited: { work: [cycle, cycle] } }]]);
});

test('an entity that two others wait for is read once, and is one blocker', async () => {
  const { work, reads } = await follow(['k/a', 'k/b'], (key) =>
    key === 'x/y' ? view([null, 'k/beyond'], '503') : view(['k/x/y']),
  );
  expect(reads).toEqual(['a', 'b', 'x/y']);
  expect(blockersIn(work)).toEqual([{ entity: 'k/x/y', status: 'halted', error: '503' }]);
  expect(work).toMatchObject([
    { awaited: { work: [{ awaited: { work: [{ status: 'halted' }, { entity: 'k/beyond' }] } }] } },
    { awaited: { work: [{ awaited: { status: 'halted', work: [] } }] } },
  ]);
});

test('an entity that cannot be read is reported, and hides no other', async () => {
  const { work } = await follow(['k/missing', 'k/unserved', 'k/silent', 'k/old'], (key) => {
    if (key === 'silent') throw new Error('no answer');
    if (key === 'missing' || key === 'unserved') return key;
    return { ...view([], 'no such state'), isUnreadable: true };
  });
  expect(work.map(({ awaited }) => awaited)).toMatchObject([
    { status: 'missing' },
    { status: 'unserved' },
    { status: 'unknown', error: 'no answer' },
    { status: 'unreadable', error: 'no such state' },
  ]);
});

test.each([
  [1, 5],
  [30, 100],
])('of endless entities that each wait for %i, it reads %i', async (breadth, count) => {
  const below = (key: string) => Array.from({ length: breadth }, (_, at) => `k/${key}.${at}`);
  const { work, reads } = await follow(below('0'), (key) => view(below(key)));
  expect(reads).toHaveLength(count);
  expect(JSON.stringify(work)).toContain('"skipped"');
});
