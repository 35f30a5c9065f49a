/** The report of a flapping peer, in a cluster with nodes and tools that do not know it. */
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../harness/free-port.mjs';
import type { ClusterConfig } from '../../src/index.ts';
import { command } from './command.ts';
import { type Build, Member } from './member.ts';
import { SECRET } from './mixed-cluster.ts';
import { describeRelease } from './release.ts';

const OLD = '1.2.0';
const LOSSES = 3;
/** The exit code of `doctor` if the releases of the nodes differ, whether or not a peer flaps. */
const MIXED_RELEASES = 1;

async function start(build: Build, config: ClusterConfig) {
  const member = await Member.start(build, { clusterSecret: SECRET, ...config });
  onTestFinished(() => member.kill());
  return member;
}

describeRelease(OLD, 'a flapping peer of release', () => {
  test("is named by today's `doctor`, and the old `doctor` ignores the report", async () => {
    const today = await start('today', { nodeName: 'today', flapDamping: false });
    const config = { nodeName: 'old', port: await freePort(), seeds: [today.id] };
    const peerCount = () =>
      expect.poll(() => today.run(({ cluster }) => cluster.getConnectedNodeCount()));
    for (let loss = 0; loss < LOSSES; loss += 1) {
      const crashing = await start(OLD, config);
      await peerCount().toBe(1);
      await crashing.kill();
      await peerCount().toBe(0);
    }
    const old = await start(OLD, config);
    await peerCount().toBe(1);

    for (const seed of [today, old]) {
      const report = await command('today', seed, ['doctor'], MIXED_RELEASES);
      expect(report).toContainEqual({
        flapping: expect.objectContaining({ peer: old.id, count: LOSSES, hasRestarted: true }),
        reportedBy: [today.id],
      });
      const withoutFlaps = report.filter((record) => !('flapping' in record));
      expect(withoutFlaps).toMatchObject([{ mistake: 'release' }]);
      expect(await command(OLD, seed, ['doctor'], MIXED_RELEASES)).toEqual(withoutFlaps);
    }
  });
});
