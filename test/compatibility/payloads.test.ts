/** Long lists and bursts of replies between today's nodes and those of the last release. */
import { expect, onTestFinished, test } from 'vitest';
import { LAST_RELEASE } from '../../harness/release.mjs';
import { type Build, Member } from './member.ts';
import { describeLastRelease } from './release.ts';

/** A node with an actor of its name, which answers a number with as many rows, and else counts. */
async function start(build: Build, nodeName: string, seeds: string[] = []) {
  const clusterSecret = 'a secret of both builds';
  const config = {
    nodeName,
    seeds,
    clusterSecret,
    joinTimeoutMs: 30_000,
    heartbeatMissThreshold: 60,
  };
  const member = await Member.start(build, config);
  onTestFinished(() => member.kill());
  await member.run(async ({ actors }, name) => {
    const row = Object.fromEntries(Array.from({ length: 20 }, (_, at) => [`field${at}`, at]));
    actors.behaviors.register('rows', (asked: number | unknown[]) =>
      typeof asked === 'number' ? new Array(asked).fill(row) : asked.length,
    );
    await actors.register(name, await actors.spawn('rows'));
  }, nodeName);
  return member;
}

/** Sends that many rows to the actor of a node, asks it for as many, and returns both outcomes. */
function exchange(from: Member, to: string, count: number) {
  return from.run(
    async ({ actors }, name, count) => {
      for (let tries = 0; !actors.whereis(name) && tries < 3_000; tries += 1)
        await new Promise((resolve) => setTimeout(resolve, 10));
      const row = Object.fromEntries(Array.from({ length: 20 }, (_, at) => [`field${at}`, at]));
      const ask = (message: unknown) =>
        actors
          .whereis(name)
          ?.ask(message, { timeoutMs: 60_000 })
          .then(
            (reply) => (Array.isArray(reply) ? reply.length : reply),
            (error) => (error.code === 'NOT_SERIALIZABLE' ? error.code : error.reason),
          );
      return [await ask(new Array(count).fill(row)), await ask(count)];
    },
    to,
    count,
  );
}

describeLastRelease('payloads beside release', () => {
  test('a list of 200,000 values arrives in both directions', async () => {
    const old = await start(LAST_RELEASE, 'old');
    const today = await start('today', 'today', [old.id]);
    expect(await exchange(old, 'today', 5_000)).toEqual([5_000, 5_000]);
    expect(await exchange(today, 'old', 5_000)).toEqual([5_000, 5_000]);
  });

  test.each([
    [LAST_RELEASE, 'today'],
    ['today', LAST_RELEASE],
  ] as const)(
    'a guest of %s sends a long list in its first call to a node of %s that is not its seed',
    async (guestBuild, nodeBuild) => {
      const seed = await start(nodeBuild, 'seed');
      await start(nodeBuild, 'other', [seed.id]);
      await exchange(seed, 'other', 1);
      const script = await Member.fork(guestBuild);
      onTestFinished(() => script.kill());
      const length = script.run(async ({ chartmesh }, id) => {
        const clusterSecret = 'a secret of both builds';
        const { actors } = await chartmesh.createGuest({ seeds: [id], clusterSecret });
        return actors.whereis('other')?.ask(new Array(100_000).fill(1), { timeoutMs: 30_000 });
      }, seed.id);
      expect(await length).toBe(100_000);
    },
  );

  test('an old caller gets all replies of a burst that fits into the send queue', async () => {
    const today = await start('today', 'today');
    const old = await start(LAST_RELEASE, 'old', [today.id]);
    await exchange(old, 'today', 1);
    const lengths = await old.run(async ({ actors }) => {
      const ask = () => actors.whereis('today')?.ask(500, { timeoutMs: 60_000 });
      const replies = await Promise.all(Array.from({ length: 150 }, ask));
      return replies.map((reply) => Array.isArray(reply) && reply.length);
    });
    expect(lengths).toEqual(new Array(150).fill(500));
  });
});
