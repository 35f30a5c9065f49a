import { expect, test } from 'vitest';
import { BurstDeadline } from '../../../src/durable/routing/burst-deadline.ts';
import { Channel } from '../../../src/durable/routing/channel.ts';
import type { Listener } from '../../../src/durable/routing/entity-mesh.ts';
import type { EntityAnswer, RequestFrame } from '../../../src/durable/routing/frames.ts';
import { Routes } from '../../../src/durable/routing/routes.ts';
import { systemRandom } from '../../../src/system/random.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';

/** A channel to an entity, and what it sends. */
function begin() {
  const clock = new TestClock();
  const state: { owner: string | undefined; problem?: string } = { owner: 'a' };
  const sent: { readonly node: string; readonly done: (answer: EntityAnswer | null) => void }[] =
    [];
  const routes = Object.assign(new Routes(), {
    ownerOf: () => state.owner,
    problemOf: () => state.problem,
  });
  const ask = (node: string, _frame: unknown, { answered }: Listener) =>
    sent.push({ node, done: answered }) > 0;
  const channel = new Channel(
    { clock, random: systemRandom, quarantined: null, mesh: { routes, ask } },
    { kind: 'orders', key: 'o-17', shard: 7, number: 1 },
  );
  const answers: unknown[] = [];
  const giveUp = channel.ask({
    request: { type: 'read' },
    until: 10_000,
    answered: (answer, hasCopy) => answers.push([answer, hasCopy]),
    unserved: (...found) => answers.push(found),
    timedOut: () => {},
    refused: () => {},
  });
  const move = (to: string) => {
    state.owner = to;
    channel.routed();
  };
  const lose = (problem: string) => {
    Object.assign(state, { owner: undefined, problem });
    sent[0]?.done(null);
    clock.advance(1_000);
  };
  return { clock, sent, answers, move, lose, giveUp, nodes: () => sent.map(({ node }) => node) };
}

const MOVED = { type: 'moved', node: 'b', epoch: 2 } as const;
const ANSWER = { type: 'answer', value: 7 } as const;

test.each([
  ['sends it back', MOVED],
  ['is gone', null],
])('a request is sent once to the next owner, although the former one %s later', (_, late) => {
  const { clock, sent, answers, move, nodes } = begin();
  move('b');
  expect(nodes()).toEqual(['a', 'b']);
  sent[0]?.done(late);
  clock.advance(1_000);
  expect(nodes()).toEqual(['a', 'b']);
  sent[1]?.done(ANSWER);
  expect(answers).toEqual([[ANSWER, true]]);
});

test('a late reply of the former owner is accepted', () => {
  const { sent, answers, move } = begin();
  move('b');
  sent[0]?.done(ANSWER);
  sent[1]?.done(ANSWER);
  expect(answers).toEqual([[ANSWER, true]]);
});

test('a request that the former owner may have run is reported as `maybe` delivered', () => {
  const { sent, move, giveUp } = begin();
  move('b');
  sent[0]?.done({ ...MOVED, mayHaveRun: true });
  expect(giveUp()).toBe('maybe');
});

test('a request is reported as `maybe` delivered if its owner is lost and no node serves the kind any more', () => {
  const { answers, lose } = begin();
  lose('no store here');
  expect(answers).toEqual([['no store here', 'maybe']]);
});

test.each([
  ['halted', 'maybe'],
  ['unreadable', 'maybe'],
  ['store', 'maybe'],
  ['timeout', 'maybe'],
  ['not_served', 'maybe'],
  // This failure shows that the node has read the record, and so knows that the request had not
  // run.
  ['threw', 'no'],
])(
  'if the first owner never answered and the next one fails with %s, the caller gets delivered: %s',
  (reason, delivered) => {
    const { sent, answers, move } = begin();
    move('b');
    const failure = { type: 'failed', reason, error: 'why' } as const;
    sent[1]?.done({ ...failure, delivered: 'no' });
    expect(answers).toEqual([[{ ...failure, delivered }, true]]);
  },
);

test("`delivered: 'no'` is passed on unchanged if the request was sent to only one owner", () => {
  const { sent, answers } = begin();
  const failure = { type: 'failed', reason: 'halted', delivered: 'no', error: 'why' } as const;
  sent[0]?.done(failure);
  expect(answers).toEqual([[failure, false]]);
});

test.each([
  ['restarts its default timeout once', 'ask', undefined, [10_000, 10_000, 3_000]],
  ['keeps an explicit timeout', 'ask', 20_000, [20_000, 13_000, 6_000]],
  ['keeps its timeout unless it is a creation', 'query', undefined, [10_000, 3_000, 1]],
])('a call whose shard moves every 7 s %s', (_, type, timeoutMs, expected) => {
  const clock = new TestClock();
  let epoch = 1;
  const routes = Object.assign(new Routes(), { ownerOf: () => `n${epoch}`, epochOf: () => epoch });
  const timeouts: number[] = [];
  const ask = (_node: string, frame: RequestFrame) => timeouts.push(frame.timeoutMs) > 0;
  const channel = new Channel(
    { clock, random: systemRandom, quarantined: null, mesh: { routes, ask } },
    { kind: 'orders', key: 'o-17', shard: 7, number: 1 },
  );
  const deadline = new BurstDeadline({ endedAt: 0 }, 0, timeoutMs);
  channel.ask({ request: { type, mode: 'create' }, until: deadline.until, deadline } as never);
  for (epoch of [2, 3]) {
    clock.advance(7_000);
    channel.routed();
  }
  expect(timeouts).toEqual(expected);
});
