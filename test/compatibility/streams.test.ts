/** Streams on real processes, between the last release and today's build. */
import { expect, onTestFinished, test } from 'vitest';
import { LAST_RELEASE } from '../../harness/release.mjs';
import { type Build, Member } from './member.ts';
import { describeLastRelease } from './release.ts';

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

describeLastRelease('streams beside a node of release', () => {
  test.each([
    ['today', LAST_RELEASE],
    [LAST_RELEASE, 'today'],
  ] as const)('a node of %s reads all items from a replica of %s', async (reader, writer) => {
    const { id } = await replica(writer, 'writer');
    const gateway = await replica(reader, 'gateway', [id]);
    const results = await gateway.run(async ({ actors }) => {
      const read = async (method: string) => {
        const items: unknown[] = [];
        await actors.service('writer').waitFor(method);
        for await (const item of actors.service('writer').stream(method)) items.push(item);
        return items;
      };
      return Promise.all([read('one'), read('many')]);
    });
    expect(results).toEqual([['only'], ['a', 'b']]);
  });
});
