import { expect, test } from 'vitest';
import type { ChildNode } from '../../support/child-node.ts';
import { timeNow } from '../../support/journal.ts';
import { Lab } from '../../support/network-lab.ts';
import { atMost, exactly, fullTest, inForm, speedGoal } from './figures.ts';
import { describeNetworks, isChange, meshOn, pairs, QUICK, T } from './networks.ts';

const WATCHED_MS = inForm(3_000, 10_000);
const RE_MESHED_MS = 2_000;

const times = (name: string, nodes: readonly ChildNode[], reason?: string) =>
  nodes
    .flatMap(({ journal }) => journal.downs())
    .filter((down) => (reason === undefined || down.reason === reason) && name !== down.nodeId)
    .length;

async function five() {
  const lab = await Lab.open(5);
  // Nodes check the address of a new peer by dialling it. That must happen immediately, or a test
  // would count those dials as reconnects.
  const { nodes, hosts } = await meshOn(lab, { ...QUICK, limits: { dialBackDelayMs: 1 } });
  const [first] = nodes;
  const last = nodes[4];
  if (!first || !last) throw new Error('there are five');
  return { lab, nodes, hosts, first, last, others: nodes.slice(0, 4) };
}

/**
 * Waits until a node that has timed out is connected to all others again. Returns how many
 * milliseconds after `at` that was.
 */
async function reMeshedMs(
  node: ChildNode,
  others: readonly ChildNode[],
  at: number,
  marks: ReadonlyMap<ChildNode, number>,
): Promise<number> {
  const ups = await Promise.all(
    others.flatMap((other) => [
      other.journal.waitForUp(node.id, 10_000, marks.get(other)),
      node.journal.waitForUp(other.id, 10_000, marks.get(node)),
    ]),
  );
  return Math.max(...ups.map((up) => up.at - at));
}

const marksOf = (nodes: readonly ChildNode[]): ReadonlyMap<ChildNode, number> =>
  new Map(nodes.map((node) => [node, node.journal.mark]));

describeNetworks('in a cluster of five processes', () => {
  // test/processes/faults/freeze.test.ts checks the same with three processes, in every run.
  fullTest(
    'one that is frozen for half the heartbeat timeout causes no node to be reported down',
    {
      timeout: 90_000,
    },
    async () => {
      const { nodes, last } = await five();
      for (let round = 0; round < 10; round += 1) {
        last.freeze();
        await Promise.all(
          nodes.slice(0, 4).map(({ journal }) => journal.never(isChange, 'change', T / 2)),
        );
        last.thaw();
        await Promise.all(nodes.map(({ journal }) => journal.never(isChange, 'change', T)));
      }
      exactly('SIGSTOP of T/2, 10 times: nodeDown anywhere', 0, times('', nodes));
    },
  );

  fullTest(
    'one that is frozen for three heartbeat timeouts is reported down once, and times out no peer',
    {},
    async () => {
      const { nodes, others, last } = await five();
      last.freeze();
      await Promise.all(others.map(({ journal }) => journal.waitForDown(last.id, 3 * T)));
      const marks = marksOf(nodes);
      await Promise.all(others.map(({ journal }) => journal.never(isChange, 'change', 2 * T)));
      const took = await reMeshedMs(last, others, last.thaw(), marks);
      speedGoal('SIGSTOP of 3 T: meshed again after SIGCONT', RE_MESHED_MS, took);
      exactly(
        'SIGSTOP of 3 T: nodeDown beyond one at each of the others',
        0,
        times('', others) - others.length,
      );
      exactly('SIGSTOP of 3 T: nodes it took for dead', 0, times('', [last], 'heartbeat_timeout'));
    },
  );

  test('one whose event loop is blocked for two heartbeat timeouts is reported down once, and times out no peer', async () => {
    const { nodes, others, last } = await five();
    const marks = marksOf(nodes);
    const blocked = last.block(2 * T);
    const downs = await Promise.all(
      others.map(({ journal }) => journal.waitForDown(last.id, 3 * T)),
    );
    expect(new Set(downs.map(({ reason }) => reason))).toEqual(new Set(['heartbeat_timeout']));
    await blocked;
    const took = await reMeshedMs(last, others, timeNow(), marks);
    speedGoal('event loop blocked for 2 T: meshed again afterwards', RE_MESHED_MS, took);
    exactly(
      'event loop blocked for 2 T: nodeDown beyond one at each of the others',
      0,
      times('', others) - others.length,
    );
    exactly(
      'event loop blocked for 2 T: nodes it took for dead',
      0,
      times('', [last], 'heartbeat_timeout'),
    );
  });

  test('four that were frozen together reconnect with at most two dials for each pair of nodes', async () => {
    const { lab, nodes, hosts, first } = await five();
    const stopped = nodes.slice(1);
    const marks = marksOf(nodes);
    for (const node of stopped) node.freeze();
    await Promise.all(stopped.map(({ id }) => first.journal.waitForDown(id, 4 * T)));
    lab.countDials();
    const thawedAt = stopped.map((node) => node.thaw())[0] ?? 0;
    speedGoal(
      'all but one stopped: meshed with the survivor after SIGCONT',
      RE_MESHED_MS,
      await reMeshedMs(first, stopped, thawedAt, marks),
    );
    const watch = thawedAt + WATCHED_MS - timeNow();
    await Promise.all(nodes.map(({ journal }) => journal.never(isChange, 'change', watch)));
    const dials = pairs(hosts).map(([a, b]) => lab.dials(a, b) + lab.dials(b, a));
    atMost(
      `all but one stopped: dials between two nodes in ${WATCHED_MS / 1_000} s after SIGCONT`,
      2,
      Math.max(...dials),
      'dials',
    );
    exactly(
      'all but one stopped: nodes that these took for dead',
      0,
      times('', stopped, 'heartbeat_timeout'),
    );
  });
});
