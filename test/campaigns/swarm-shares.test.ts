/** When the swarm's rule about shares allows for the long calls of another node. */
import { expect, test } from 'vitest';
import { judgeShares } from '../../campaigns/swarm/oracles/shares.mjs';

const workerOf = (name: string) => ({ name, isWorker: true, startedAt: 0, leftAt: Infinity });
const [BUSY, SLOW] = [workerOf('busy'), workerOf('slow')];
const [FIRST, SECOND] = [{ options: { limit: 'l' } }, { options: { limit: 'l' } }];

function callOf(node: object, id: string, at: number, ms: number, part = FIRST) {
  return { node, id, key: id, attempt: 1, part, at, endedAt: at + ms };
}

/** The busy node holds 0.6 of its share for 20 s, while the other one makes a call of 3 s. */
function brokenRules(laterCalls: readonly object[]): string[] {
  const backlog = Array.from({ length: 21 }, (_, at) => callOf(BUSY, `b${at}`, at * 1_000, 450));
  const rules: string[] = [];
  judgeShares({
    plan: {
      options: { keptShares: true },
      limits: [{ name: 'l', options: { concurrency: 2 } }],
      kinds: [{ options: {}, parts: [FIRST, SECOND] }],
    },
    diary: {
      calls: [...backlog, callOf(SLOW, 'long', 5_000, 3_000), ...laterCalls],
      polls: [{ at: 0, jobs: [{ steps: [{ key: 'b20', status: 'queued' }] }] }],
      nodes: [BUSY, SLOW],
      ...{ requests: [], events: [], faults: [] },
    },
    count: () => {},
    find: (rule: string) => rules.push(rule),
  });
  return rules;
}

test('a node may get less than its share while a step waits behind a long call elsewhere', () => {
  expect(brokenRules([callOf(SLOW, 'other', 8_000, 100)])).toEqual([]);
});

test.each([
  ['no other call', []],
  ['only the next part of the same job', [callOf(SLOW, 'long', 8_000, 100, SECOND)]],
])('a node must get its share if a long call elsewhere is followed by %s', (_, laterCalls) => {
  expect(brokenRules(laterCalls)).toEqual(['a busy node does not get its share']);
});
