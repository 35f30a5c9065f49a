/** Streams on real processes, in a cluster with a node of the last release without streams. */
import { expect, onTestFinished, test } from 'vitest';
import { type Build, Member } from './member.ts';
import { describeRelease } from './release.ts';

const OLD = '1.1.0';

async function replica(build: Build, nodeName: string, seeds: string[] = []) {
  const member = await Member.start(build, {
    nodeName,
    seeds,
    joinTimeoutMs: 30_000,
    clusterSecret: 'a secret of both builds',
  });
  onTestFinished(() => member.kill());
  await member.run(async ({ actors }, name) => {
    await actors.serve(name, {
      one: () => 'only',
      async *many() {
        yield* ['a', 'b'];
      },
    });
  }, nodeName);
  return member;
}

describeRelease(OLD, 'streams beside a node of release', () => {
  test('an old replica answers with one item or `not_serializable`, and stays in the cluster', async () => {
    const old = await replica(OLD, 'old');
    await replica('today', 'new', [old.id]);
    const gateway = await replica('today', 'gateway', [old.id]);
    const results = await gateway.run(async ({ actors }) => {
      const read = async (name: string, method: string) => {
        const items: unknown[] = [];
        await actors.service(name).waitFor(method);
        try {
          for await (const item of actors.service(name).stream(method)) items.push(item);
        } catch (error) {
          items.push((error as { reason: string }).reason);
        }
        return items;
      };
      return Promise.all(['old', 'new'].flatMap((name) => [read(name, 'one'), read(name, 'many')]));
    });
    expect(results).toEqual([['only'], ['not_serializable'], ['only'], ['a', 'b']]);
    const seen = await old.run(async ({ actors, events$ }) => {
      const downs: unknown[] = [];
      events$.subscribe((event) => event.type === 'node.down' && downs.push(event));
      return [
        downs,
        await actors
          .service('new')
          .ask('many')
          .catch(({ reason }) => reason),
      ];
    });
    expect(seen).toEqual([[], 'not_serializable']);
  });
});
