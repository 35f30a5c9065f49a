/**
 * Programs on release 0.1.0-a can use references to entities, although that release has no
 * entities.
 */
import { expect, test } from 'vitest';
import type { ReplyTo } from '../../src/index.ts';
import { Member } from './member.ts';
import { describeRelease } from './release.ts';

interface Errand {
  readonly to: { send(event: object): void; ask(event: object): Promise<unknown> };
}

describeRelease('0.1.0-a', 'entities beside nodes of release', () => {
  test('an actor of the release reaches an entity through the node that sent the reference', async () => {
    const clusterSecret = 'a secret that both builds share';
    const today = await Member.start('today', { nodeName: 'today', clusterSecret });
    const release = await Member.start('0.1.0-a', {
      ...{ nodeName: 'release', clusterSecret, seeds: [today.id] },
    });
    try {
      await release.run(({ actors }) => {
        actors.behaviors.register('courier', ({ to }: Errand, replyTo: ReplyTo) => {
          to.send({ type: 'add', by: 1 });
          to.ask({ type: 'add', by: 2 }).then((count) => replyTo.send(count));
        });
      });
      const count = await today.run(async ({ cluster, actors, durable, counter, until }, on) => {
        await until(cluster.connectedNodes$, ({ length }) => length === 1);
        const counters = durable.entities(cluster, {
          ...{ name: 'counters', machine: counter, store: durable.memoryStore() },
          input: () => ({ from: 4 }),
        });
        const courier = await actors.spawn('courier', { on });
        return courier.ask({ to: counters.get('a') });
      }, release.id);
      expect(count).toBe(7);
    } finally {
      await Promise.all([today.kill(), release.kill()]);
    }
  });
});
