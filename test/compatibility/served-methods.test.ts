/** Services on real processes, in a cluster whose seed is a node of the last release. */
import { expect, onTestFinished, test } from 'vitest';
import { LAST_RELEASE } from '../../harness/release.mjs';
import { type Build, Member } from './member.ts';
import { describeLastRelease } from './release.ts';

const clusterSecret = 'a secret of both builds';

async function start(build: Build, nodeName: string, seeds: string[] = []) {
  const member = await Member.start(build, {
    nodeName,
    seeds,
    clusterSecret,
    joinTimeoutMs: 30_000,
  });
  onTestFinished(() => member.kill());
  return member;
}

/** A replica replies with its name. The name also selects its build and its methods. */
async function replica(name: string, seeds: string[]) {
  const member = await start(name.startsWith('old') ? LAST_RELEASE : 'today', name, seeds);
  await member.run(async ({ actors }, name) => {
    const get = async () => {
      await new Promise((resolve) => setTimeout(resolve, 5));
      if (name === 'broken') throw new Error('the pool is closed');
      return name;
    };
    await actors.serve('users', name.startsWith('new') ? { get, list: get } : { get });
  }, name);
  return member;
}

/** Makes calls, 16 at a time, and returns their replies and errors. */
function load(gateway: Member, method: string, rounds: number) {
  return gateway.run(
    async ({ actors }, method, rounds) => {
      const ends: unknown[] = [];
      const users = actors.service('users');
      const caller = async () => {
        for (let round = 0; round < rounds; round += 1)
          ends.push(await users.ask(method, round, { timeoutMs: 30_000 }).catch(String));
      };
      await Promise.all(Array.from({ length: 16 }, caller));
      return ends;
    },
    method,
    rounds,
  );
}

describeLastRelease('services beside a node of release', () => {
  test('a deploy that adds a method fails no call, and a broken replica fails under 5 %', {
    timeout: 300_000,
  }, async () => {
    const old = await start(LAST_RELEASE, 'seed');
    const gateway = await start('today', 'gateway', [old.id]);
    const seeds = [old.id, gateway.id];
    const first = [await replica('old-0', seeds), await replica('old-1', seeds)];
    const ends = new Set(await load(gateway, 'get', 1));
    let isDeploying = true;
    const keepCalling = async (method: string) => {
      while (isDeploying) for (const end of await load(gateway, method, 20)) ends.add(end);
    };
    const loads = [keepCalling('get')];
    for (const [index, member] of first.entries()) {
      await member.run(({ cluster }) => cluster.stop());
      await replica(`new-${index}`, seeds);
      loads.push(keepCalling('list'));
    }
    isDeploying = false;
    await Promise.all(loads);
    expect([...ends].sort()).toEqual(['new-0', 'new-1', 'old-0', 'old-1']);

    await replica('broken', seeds);
    const failed = (await load(gateway, 'get', 125)).filter((end) => `${end}`.includes('AskError'));
    expect(failed.length).toBeGreaterThanOrEqual(5);
    expect(failed.length).toBeLessThan(100);
    const downs = await old.run(({ events$ }) => {
      const reasons: string[] = [];
      events$.subscribe((event) => event.type === 'node.down' && reasons.push(event.reason));
      return reasons;
    });
    expect(downs).toEqual(['graceful_shutdown', 'graceful_shutdown']);
  });

  test('a guest that knows only the older node calls a service, but cannot serve one', async () => {
    const old = await start(LAST_RELEASE, 'seed');
    await replica('new-0', [old.id]);
    const script = await Member.fork('today');
    onTestFinished(() => script.kill());
    const results = await script.run(
      async ({ chartmesh }, config) => {
        const { actors } = await chartmesh.createGuest(config);
        return [
          await actors.service('users').ask('get'),
          await actors.serve('own', { get: () => 1 }).catch(String),
        ];
      },
      { seeds: [old.id], clusterSecret },
    );
    expect(results).toEqual([
      'new-0',
      expect.stringContaining('a guest can call services, but cannot serve "own"'),
    ]);
  });
});
