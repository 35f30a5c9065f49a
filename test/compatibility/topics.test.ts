/** Topic messages, gaps and metadata updates between the last release and today's build. */
import { expect, onTestFinished, test } from 'vitest';
import { LAST_RELEASE } from '../../harness/release.mjs';
import type { ClusterConfig } from '../../src/index.ts';
import { type Build, Member } from './member.ts';
import { describeLastRelease } from './release.ts';

async function start(build: Build, config: ClusterConfig) {
  const member = await Member.start(build, { ...config, clusterSecret: 'a secret of both builds' });
  onTestFinished(() => member.kill());
  return member;
}

describeLastRelease('topics and changed metadata beside release', () => {
  test.each([
    ['today', LAST_RELEASE],
    [LAST_RELEASE, 'today'],
  ] as const)(
    'the messages and the new metadata of a node of %s reach a node of %s, which then sees it leave gracefully',
    async (from, to) => {
      const messages = ['\ud83d', 'x'.repeat(200_000), new Map([[1, new Date(0)]])];
      const subscriber = await start(to, { nodeName: 'subscriber' });
      const seen = subscriber.run(async ({ cluster, events$, until }) => {
        const received: unknown[] = [];
        cluster.topic('news').messages$.subscribe((message) => received.push(message));
        await until(cluster.connectedNodes$, ([node]) => node?.metadata.role === 'primary');
        return [received, await until(events$, ({ type }) => type === 'session.closed')];
      });
      const publisher = await start(from, { nodeName: 'publisher', seeds: [subscriber.id] });
      await publisher.run(
        async ({ actors, cluster, until }, on, all) => {
          await until(cluster.connectedNodes$, ({ length }) => length === 1);
          cluster.setMetadata({ role: 'primary' });
          for (const message of all) cluster.topic('news').publish(message);
          await (await actors.spawn('echo', { on })).ask(1);
          await cluster.stop();
        },
        subscriber.id,
        messages,
      );
      expect(await seen).toMatchObject([messages, { cause: 'left' }]);
    },
  );
});

describeLastRelease('a publisher that reaches only a witness, beside release', () => {
  test.each(['witness', 'subscriber', 'publisher'])(
    'causes a gap at the subscriber when it is killed, if the %s is old',
    async (old) => {
      const join = async (nodeName: string, secrets: string[], seeds: string[]) => {
        const clusterSecret = secrets.map((letter) => letter.repeat(32));
        const config = { nodeName, clusterSecret, seeds, heartbeatIntervalMs: 1_000 };
        const member = await Member.start(nodeName === old ? LAST_RELEASE : 'today', config);
        onTestFinished(() => member.kill());
        return member;
      };
      const witness = await join('witness', ['s', 'p'], []);
      const subscriber = await join('subscriber', ['s'], [witness.id]);
      const gap = subscriber.run(({ cluster, until }) =>
        until(cluster.topic('news').gaps$, () => true),
      );
      const publisher = await join('publisher', ['p'], [witness.id]);
      await publisher.run(({ cluster }) => cluster.topic('news').publish('hello'));
      // Wait for heartbeats, which could wrongly show that the subscriber has met the publisher.
      await witness.run(({ cluster, until }) => {
        const later = Date.now() + 1_000;
        return until(cluster.nodes$, (nodes) => nodes.every((n) => n.lastHeartbeatAt > later));
      });
      await publisher.kill();
      expect(await gap).toBe(witness.id);
    },
  );
});
