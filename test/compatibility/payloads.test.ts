/** Long lists and bursts of replies between today's nodes and those of earlier releases. */
import { expect, onTestFinished, test } from 'vitest';
import type { Release } from '../../harness/release.mjs';
import { type Build, Member } from './member.ts';
import { describeReleases, isSince } from './release.ts';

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

function testOldLimit(release: Release): void {
  test('a list beyond the old limit is refused in both directions, and a list within it arrives', async () => {
    const old = await start(release, 'old');
    const today = await start('today', 'today', [old.id]);
    for (const [from, to] of [
      [old, 'today'],
      [today, 'old'],
    ] as const) {
      expect(await exchange(from, to, 5_000)).toEqual(['NOT_SERIALIZABLE', 'not_serializable']);
      expect(await exchange(from, to, 1_585)).toEqual([1_585, 1_585]);
    }
  });

  test('the first call of a guest with a long list is refused only for the old node', async () => {
    const home = await start('today', 'home');
    await start(release, 'old', [home.id]);
    await start('today', 'new', [home.id]);
    for (const name of ['old', 'new']) await exchange(home, name, 1);
    const outcomes = await home.run(async ({ chartmesh }, seed) => {
      const guest = await chartmesh.createGuest({
        seeds: [seed],
        clusterSecret: 'a secret of both builds',
      });
      const ask = (name: string, count: number) =>
        guest.actors
          .whereis(name)
          ?.ask(new Array(count).fill(1), { timeoutMs: 60_000 })
          .catch((error) => error.code);
      return [await ask('old', 100_000), await ask('old', 60_000), await ask('new', 100_000)];
    }, home.id);
    expect(outcomes).toEqual(['NOT_SERIALIZABLE', 60_000, 100_000]);
  });
}

function testPayloads(release: Release): void {
  if (isSince('1.2.0', release)) {
    test('a list beyond the old limit arrives in both directions', async () => {
      const old = await start(release, 'old');
      const today = await start('today', 'today', [old.id]);
      expect(await exchange(old, 'today', 5_000)).toEqual([5_000, 5_000]);
      expect(await exchange(today, 'old', 5_000)).toEqual([5_000, 5_000]);
    });
  } else testOldLimit(release);

  test('an old caller gets all replies of a burst that fits into the send queue', async () => {
    const today = await start('today', 'today');
    const old = await start(release, 'old', [today.id]);
    await exchange(old, 'today', 1);
    const lengths = await old.run(async ({ actors }) => {
      const ask = () => actors.whereis('today')?.ask(500, { timeoutMs: 60_000 });
      const replies = await Promise.all(Array.from({ length: 150 }, ask));
      return replies.map((reply) => Array.isArray(reply) && reply.length);
    });
    expect(lengths).toEqual(new Array(150).fill(500));
  });
}

describeReleases('payloads beside release', testPayloads, { since: '1.0.0' });
