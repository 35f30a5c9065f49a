import { expect, test } from 'vitest';
import { Channel } from '../../../src/durable/routing/channel.ts';
import type { Listener } from '../../../src/durable/routing/entity-mesh.ts';
import type { EntityAnswer } from '../../../src/durable/routing/frames.ts';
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
