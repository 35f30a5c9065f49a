/** Released nodes ignore the metadata in `hello`, whichever side dials. */
import { expect, onTestFinished, test } from 'vitest';
import type { ClusterConfig } from '../../src/index.ts';
import { type Build, Member } from './member.ts';
import { describeReleases } from './release.ts';

/**
 * Two metadata objects of exactly 1,024 bytes: one with a single long value, one with many keys.
 */
const LONG = { note: `😀${'x'.repeat(1_016)}` };
const MANY = Object.fromEntries(
  Array.from({ length: 512 }, (_, index) => [String.fromCodePoint(0x100 + index), '']),
);

async function start(build: Build, config: ClusterConfig) {
  const member = await Member.start(build, { ...config, clusterSecret: 'a secret of both builds' });
  onTestFinished(() => member.kill());
  return member;
}

describeReleases('1 KiB of metadata beside release', (release) => {
  test('old and new nodes form one cluster, in which the old node appears with empty metadata', async () => {
    const a = await start('today', { nodeName: 'a', metadata: LONG });
    const old = await start(release, { nodeName: 'old', seeds: [a.id] });
    const b = await start('today', { nodeName: 'b', seeds: [old.id], metadata: MANY });
    const seen = [a, b].map((member) =>
      member.run(async ({ cluster, until }) => {
        const nodes = await until(cluster.connectedNodes$, ({ length }) => length === 2);
        return Object.fromEntries(nodes.map(({ name, metadata }) => [name, metadata]));
      }),
    );
    expect(await Promise.all(seen)).toEqual([
      { b: MANY, old: {} },
      { a: LONG, old: {} },
    ]);
    const answers = old.run(async ({ actors, cluster, until }) => {
      const nodes = await until(cluster.connectedNodes$, ({ length }) => length === 2);
      return Promise.all(
        nodes.map(async ({ id }) => (await actors.spawn('echo', { on: id })).ask(1)),
      );
    });
    expect(await answers).toEqual([1, 1]);
  });
});
