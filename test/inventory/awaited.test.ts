import { expect, test } from 'vitest';
import { type AwaitedView, blockersIn, followAwaited } from '../../src/inventory/awaited.ts';

const WORK = {
  id: 'next',
  name: 'next',
  status: 'running',
  attempt: 1,
  lastError: null,
  retryAt: null,
};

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

test('`followAwaited` stops at entities that wait for each other, and marks them as a cycle', async () => {
  const { work, reads } = await follow(['k/a'], () => view(['k/root', 'k/a']));
  const cycle = { awaited: { status: 'cycle' } };
  expect([reads, work]).toMatchObject([['a'], [{ awaited: { work: [cycle, cycle] } }]]);
});

test('`followAwaited` reads a halted entity that two others wait for only once, and it counts as one blocker', async () => {
  const { work, reads } = await follow(['k/a', 'k/b'], (key) =>
    key === 'x/y' ? view([null, 'k/beyond'], '503') : view(['k/x/y']),
  );
  expect(reads).toEqual(['a', 'b', 'x/y']);
  expect(blockersIn(work)).toEqual([{ entity: 'k/x/y', status: 'halted', error: '503' }]);
  expect(work).toMatchObject([
    { awaited: { work: [{ awaited: { work: [{ entity: null }, { entity: 'k/beyond' }] } }] } },
    { awaited: { work: [{ awaited: { status: 'halted', work: [] } }] } },
  ]);
});

test('`followAwaited` reports missing, unserved, silent and unreadable entities each with its own status', async () => {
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
])(
  'in an endless tree in which each entity waits for %i others, `followAwaited` reads only %i',
  async (breadth, count) => {
    const below = (key: string) => Array.from({ length: breadth }, (_, at) => `k/${key}.${at}`);
    const { work, reads } = await follow(below('0'), (key) => view(below(key)));
    expect(reads).toHaveLength(count);
    expect(JSON.stringify(work)).toContain('"skipped"');
  },
);
