/** `waitForNodes` and short-lived publishers on real processes, beside a node of 0.7.0. */
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../harness/free-port.mjs';
import type { ClusterConfig } from '../../src/index.ts';
import { type Build, Member } from './member.ts';
import { describeRelease } from './release.ts';

const OLD = '0.7.0';
/** Long timeouts, so that a busy host does not cut a hand-over short. */
const COMMON = {
  host: '127.0.0.1',
  clusterSecret: 'a secret of both builds',
  leaveTimeoutMs: 30_000,
};

interface Chat {
  /** Ends the load, and resolves to the number of acknowledged events. */
  pause(): Promise<number>;
  acknowledged(): number;
  /** The sum of the events that all rooms have applied. */
  applied(): Promise<number>;
}

/** Starts a node that serves 30 rooms, and sends events to them as soon as it is running. */
async function startChat(build: Build, config: Partial<ClusterConfig> & { nodeName: string }) {
  const member = await Member.fork(build);
  onTestFinished(() => member.kill());
  await member.run(
    (scene, given) => {
      const { cluster, sharding, xstate } = scene;
      const machine = xstate.createMachine({
        context: { lines: 0 },
        on: { say: { actions: xstate.assign({ lines: ({ context }) => context.lines + 1 }) } },
      });
      const chats = sharding.rooms(cluster, { name: 'chats', machine });
      let [acknowledged, isPaused] = [0, false];
      const visit = async (key: string) => {
        while (!isPaused) {
          const room = await chats.create(key, undefined, { ifExists: 'keep' }).catch(() => null);
          const answer = await room?.ask({ type: 'say' }).then(
            () => 1,
            () => 0,
          );
          acknowledged += answer ?? 0;
        }
      };
      const keys = Array.from({ length: 30 }, (_, index) => `room-${index}`);
      const load = cluster.start(given).then(() => Promise.all(keys.map(visit)));
      const chat: Chat = {
        pause: async () => {
          isPaused = true;
          await load;
          return acknowledged;
        },
        acknowledged: () => acknowledged,
        applied: async () =>
          (await chats.list()).reduce((sum, { context }) => sum + context.lines, 0),
      };
      Object.assign(scene, { chat });
    },
    { ...COMMON, port: 0, ...config },
  );
  const call = (method: keyof Chat) =>
    member.run((scene, name) => (Reflect.get(scene, 'chat') as Chat)[name](), method);
  /** Resolves once the node has had 300 further events acknowledged. */
  const works = async () => {
    const before = await call('acknowledged');
    await expect
      .poll(() => call('acknowledged'), { timeout: 60_000 })
      .toBeGreaterThan(before + 300);
  };
  return Object.assign(member, { call, works });
}

describeRelease(OLD, 'a restart of the only seed beside release', () => {
  test('loses no acknowledged event of a room under load', { timeout: 240_000 }, async () => {
    const port = await freePort();
    const seeds = [`127.0.0.1:${port}`];
    const startSeed = () => startChat('today', { nodeName: 'seed', port, seeds, waitForNodes: 2 });
    let seed = await startSeed();
    await expect.poll(() => seed.run(({ cluster }) => cluster.ready().detail)).toMatch(/waiting/);
    const old = await startChat(OLD, { nodeName: 'old', seeds, joinTimeoutMs: 30_000 });
    await old.works();
    const peer = await startChat('today', { nodeName: 'peer', seeds, waitForNodes: 2 });
    await peer.works();
    let acknowledged = 0;
    for (let restart = 0; restart < 2; restart += 1) {
      acknowledged += await seed.call('pause');
      await seed.run(({ cluster }) => cluster.stop());
      await seed.kill();
      await Promise.all([old.works(), peer.works()]);
      seed = await startSeed();
      await seed.works();
    }
    for (const node of [seed, old, peer]) acknowledged += await node.call('pause');
    // An ask that has timed out on a busy host may still have been applied.
    expect(await old.call('applied')).toBeGreaterThanOrEqual(acknowledged);
    const downs = await old.run(({ events$ }) => {
      const found: string[] = [];
      events$
        .subscribe((event) => {
          if (event.type === 'node.down')
            found.push(`${event.nodeId.split('@')[0]} ${event.reason}`);
        })
        .unsubscribe();
      return found;
    });
    expect(downs).toEqual(['seed graceful_shutdown', 'seed graceful_shutdown']);
  });
});

describeRelease(OLD, 'a short-lived publisher beside release', () => {
  test.for([OLD, 'today'] as const)(
    'causes no `gaps$` event for a subscriber on %s that was connected to it',
    async (build) => {
      const start = async (of: Build, nodeName: string, seeds: string[]) => {
        const member = await Member.start(of, {
          ...COMMON,
          nodeName,
          seeds,
          joinTimeoutMs: 30_000,
        });
        onTestFinished(() => member.kill());
        return member;
      };
      const seed = await start('today', 'seed', []);
      const subscriber = await start(build, 'subscriber', [seed.id]);
      await subscriber.run((scene) => {
        const seen: unknown[] = [];
        scene.cluster.topic('news').messages$.subscribe((message) => seen.push(message));
        scene.cluster.topic('news').gaps$.subscribe(() => seen.push('gap'));
        Object.assign(scene, { seen });
      });
      const script = await start(OLD, 'script', [seed.id]);
      await script.run(({ cluster }) => {
        cluster.topic('news').publish('of the script');
        return cluster.stop();
      });
      // The seed's message follows its notice of the lost publisher on the same link.
      await seed.run(async ({ cluster, events$, until }) => {
        await until(events$, ({ type }) => type === 'node.down');
        await new Promise((resolve) => setImmediate(resolve));
        cluster.topic('news').publish('of the seed');
      });
      await expect
        .poll(() => subscriber.run((scene) => Reflect.get(scene, 'seen')))
        .toEqual(['of the script', 'of the seed']);
    },
  );
});
