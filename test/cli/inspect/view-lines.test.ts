import { expect, test } from 'vitest';
import { viewLines } from '../../../src/cli/inspect/view-lines.ts';
import type { AwaitedEntity, FollowedWork } from '../../../src/inventory/awaited.ts';
import type { InstanceView } from '../../../src/inventory/view.ts';

const view: InstanceView = {
  ...{ key: 'a', node: null, state: 'waiting', since: 0, due: null, halted: null },
  ...{ status: 'active', isAwake: false, states: {}, context: undefined, hasAllSteps: true },
  ...{ delays: [], invocations: [], events: [], steps: [] },
};
const ASKING = {
  id: 'hold',
  name: 'hold',
  status: 'asking',
  attempt: 1,
  lastError: null,
  retryAt: null,
};

test.each<[string, AwaitedEntity, boolean]>([
  [
    'does not exist: its message has not arrived yet, or it was deleted or lost in a restore',
    { status: 'missing' },
    false,
  ],
  ['no node serves its kind', { status: 'unserved' }, false],
  ['is of a kind that is not in this store', { status: 'unserved' }, true],
  ['see above: these entities wait for each other', { status: 'cycle' }, false],
  ['not read: the search has reached its limit', { status: 'skipped' }, false],
  ['cannot be read: no answer', { status: 'unknown', error: 'no answer' }, false],
  [
    'over for 2 s; finished',
    { status: 'done', state: 'over', since: 0, error: null, work: [] },
    false,
  ],
])('`show` says of an awaited entity: %s', (text, awaited, isFromStore) => {
  const work = [{ ...ASKING, entity: 'shows/gig', awaited }];
  const shown = { id: 'orders/a', view, work, chart: undefined, hasHistory: false, isFromStore };
  expect(viewLines({ ...shown, now: 2_000 })).toEqual([
    'orders/a  waiting for 2 s',
    'hold: waits for the answer of shows/gig',
    `  shows/gig  ${text}`,
  ]);
});

function linesOf(changes: Partial<InstanceView>) {
  const shown = { id: 'orders/a', work: [], chart: undefined, hasHistory: false };
  return viewLines({ ...shown, view: { ...view, ...changes }, isFromStore: false, now: 0 }).slice(
    1,
  );
}

test('`show` prints no "waits for" line for a finished entity, even if the root of its machine handles events', () => {
  expect(linesOf({ events: ['cancel'] })).toEqual(['waits for: cancel']);
  expect(linesOf({ events: ['cancel'], status: 'done' })).toEqual([]);
});

test.each([
  ['reminder', 'after reminder'],
  ['60000', 'after 1 min'],
])('`show` still labels the timer `%s` after a deploy has renamed its state', (delay, label) => {
  const delays = [{ event: `xstate.after.${delay}.order.open`, due: 2_000 }];
  expect(linesOf({ delays })).toEqual([`planned: ${label}, in 2 s`]);
});

function linesOfWork(work: readonly FollowedWork[]) {
  const shown = { id: 'orders/a', view, chart: undefined, hasHistory: false, isFromStore: false };
  return viewLines({ ...shown, work, now: 0 }).slice(1);
}

test('`show` adds the ids of steps that have the same name, also on their progress lines', () => {
  const tool = { ...ASKING, name: 'tool', status: 'running', entity: null };
  const work = [20, 60].map((progress, n) => ({ ...tool, id: `tool-${n}`, progress }));
  expect(linesOfWork(work)).toEqual([
    'tool (tool-0): attempt 1 runs',
    'tool (tool-0): progress 20',
    'tool (tool-1): attempt 1 runs',
    'tool (tool-1): progress 60',
  ]);
});

test('`show` summarizes in one line the many awaited entities that it has not read', () => {
  const work = Array.from({ length: 1_001 }, (_, n) => ({
    ...{ ...ASKING, entity: `shows/${n}` },
    awaited: { status: n === 0 ? 'unserved' : 'skipped' } as const,
  }));
  expect(linesOfWork(work)).toEqual([
    'hold: waits for the answer of shows/0',
    '  shows/0  no node serves its kind',
    '1000 further entities are awaited, and were not read; --json lists them',
  ]);
});
