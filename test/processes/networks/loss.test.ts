import { describe, expect, test } from 'vitest';
import type { Entry, Journal } from '../../support/journal.ts';
import { waitForMesh } from '../../support/mesh.ts';
import { startInBadWeather } from './bad-weather.ts';
import { atMost, inForm, note, remark } from './figures.ts';

/** How long the test watches the cluster. `npm run campaign -- networks-loss` sets half an hour. */
const WATCHED_MS = Number(process.env.CHARTMESH_LOSS_MS ?? inForm(6_000, 60_000));
const SEED = Number(process.env.CHARTMESH_SEED ?? 1);
const WEATHER = { delayMs: 50, jitterMs: 10, loss: 0.05, duplicate: 0.02, seed: SEED };
const OPTIONS = { heartbeatIntervalMs: 1_000, heartbeatMissThreshold: 3 };
const MESH_TIMEOUT_MS = 30_000;

const T = OPTIONS.heartbeatIntervalMs * OPTIONS.heartbeatMissThreshold;

/** What one node logged in a span of time. */
function storyOf(journal: Journal, from: number, to: number): string {
  const told = journal.all((entry) => (entry.at >= from && entry.at <= to ? entry : undefined));
  return told
    .map(({ at, ...rest }) => `${(at - to).toFixed(0)} ${JSON.stringify(rest)}`)
    .join('\n');
}

const isDown = (entry: Entry) => (entry.type === 'down' ? entry : undefined);

describe('five hosts on a lossy network', () => {
  test(`with 5 % packet loss and a delay of 50 ± 10 ms, a live node is reported down at most once in ${WATCHED_MS} ms (seed ${SEED})`, {
    timeout: WATCHED_MS + 90_000,
  }, async () => {
    const { nodes, means } = await startInBadWeather(WEATHER, OPTIONS);
    remark(`Bad weather is made by ${means}.`);
    const [first, second] = nodes;
    if (!first || !second) throw new Error('there are five');
    await waitForMesh(nodes, MESH_TIMEOUT_MS);
    const marks = nodes.map(({ journal }) => journal.mark);
    const trips = await first.roundTrips(second.id, 10);
    // A round trip takes at least twice the delay. Less would mean that the network is not
    // impaired.
    expect(Math.min(...trips)).toBeGreaterThanOrEqual(2 * (WEATHER.delayMs - WEATHER.jitterMs));
    await new Promise((resolve) => setTimeout(resolve, WATCHED_MS));

    const downs = nodes.flatMap(({ journal }, index) => journal.all(isDown, marks[index]));
    // Without the log, a count of wrong verdicts cannot be diagnosed.
    for (const [index, { journal }] of nodes.entries()) {
      for (const { at } of journal.all(isDown, marks[index])) {
        console.log(storyOf(journal, at - 2 * T, at + 1));
      }
    }
    // The other nodes can determine whether the link or the node has failed.
    const faults = nodes.flatMap(({ journal }, index) =>
      journal.events('link.fault', marks[index]),
    );
    atMost(
      '5 % loss: of these, not recognised as a fault of the link',
      0,
      downs.length - faults.length,
      'nodeDown',
    );
    const health = await Promise.all(nodes.map((node) => node.health({ timeoutMs: 10_000 })));
    note(
      '5 % loss: nodes that reach all others at the end',
      '5',
      `${health.filter(({ reachable }) => reachable.length === 4).length}`,
      health.every(({ reachable }) => reachable.length === 4),
    );
    const minutes = Math.round(WATCHED_MS / 6_000) / 10;
    atMost(
      `5 % loss, 50 ms +- 10, 2 % doubled, ${minutes} min: nodeDown of the living`,
      1,
      downs.length,
      'nodeDown',
    );
  });
});
