/** Links with a secret between the last release and today's build are encrypted. */
import { expect, onTestFinished, test } from 'vitest';
import { LAST_RELEASE } from '../../harness/release.mjs';
import type { ClusterConfig } from '../../src/index.ts';
import { type Build, Member, type Scene } from './member.ts';
import { SECRET } from './mixed-cluster.ts';
import { describeLastRelease } from './release.ts';

async function start(build: Build, config: ClusterConfig) {
  const member = await Member.start(build, { ...config, clusterSecret: SECRET });
  onTestFinished(() => member.kill());
  return member;
}

describeLastRelease('a link with a secret to release', () => {
  test.each([false, true])(
    'carries large messages while its keys change, whoever dials (tls: %s)',
    async (tls) => {
      const config = { tls, limits: { rekeyIntervalMs: 5 } };
      const dialled = await start('today', { ...config, nodeName: 'dialled' });
      const old = await start(LAST_RELEASE, { ...config, nodeName: 'old', seeds: [dialled.id] });
      const dialer = await start('today', { ...config, nodeName: 'dialer', seeds: [old.id] });
      for (const member of [dialled, dialer]) {
        const link = member.run(async ({ actors, cluster, events$, until }, on) => {
          await until(cluster.connectedNodes$, ({ length }) => length === 2);
          const text = 'x'.repeat(200_000);
          const isEchoed = (await (await actors.spawn('echo', { on })).ask(text)) === text;
          const opened = await until(
            events$,
            (event) => event.type === 'session.opened' && event.nodeId === on,
          );
          return { isEchoed, ...opened };
        }, old.id);
        expect(await link).toMatchObject({ isEchoed: true, isEncrypted: true });
      }
    },
  );
});

/** Serves twelve rooms, adds one to each, and returns their counts. */
async function addToRooms({ cluster, rooms, xstate, machine: { reply } }: Scene, isFirst: boolean) {
  const add = xstate.assign(({ context }) => ({ count: context.count + 1 }));
  const answer = reply(({ context }: { context: { count: number } }) => context.count);
  const config: object = { context: { count: 0 }, on: { add: { actions: [add, answer] } } };
  const kind = rooms(cluster, { name: 'counters', machine: xstate.createMachine(config) });
  const keys = [...'abcdefghijkl'];
  if (isFirst) await Promise.all(keys.map((key) => kind.create(key)));
  return Promise.all(keys.map((key) => kind.get(key).ask({ type: 'add' })));
}

describeLastRelease('a cluster with a secret of release', () => {
  test.each([false, true])(
    'stays whole and keeps all rooms in a rolling upgrade and its rollback (tls: %s)',
    async (tls) => {
      const builds = ([LAST_RELEASE, 'today', LAST_RELEASE] as const).flatMap((one) => [one, one]);
      const running: Awaited<ReturnType<typeof start>>[] = [];
      for (const [index, build] of builds.entries()) {
        const seeds = running.map(({ id }) => id);
        const timeouts = { leaveTimeoutMs: 30_000, joinTimeoutMs: 30_000 };
        const member = await start(build, { nodeName: `n${index}`, seeds, tls, ...timeouts });
        expect(await member.run(addToRooms, index === 0)).toEqual(Array(12).fill(index + 1));
        expect(await member.run(({ cluster }) => cluster.getConnectedNodeCount())).toBe(
          seeds.length,
        );
        running.push(member);
        if (running.length > 2) await running.shift()?.run(({ cluster }) => cluster.stop());
      }
    },
  );
});
