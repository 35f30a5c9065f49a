/**
 * Shards with `handOver`, and singletons, in a cluster with nodes of 0.4.0, which support neither.
 */
import { expect, onTestFinished, test } from 'vitest';
import { type Build, Member } from './member.ts';
import { describeRelease } from './release.ts';

const OLD = '0.4.0';

async function start(build: Build, nodeName: string, seeds: string[] = []) {
  const member = await Member.start(build, {
    nodeName,
    seeds,
    leaveTimeoutMs: 30_000,
    joinTimeoutMs: 30_000,
  });
  onTestFinished(() => member.kill());
  return member;
}

const serve = (member: Member) =>
  member.run(async ({ build, cluster, counter, serving, sharding }) => {
    const options = { input: () => ({ from: 0 }), ...(build === 'today' && { handOver: true }) };
    const transport = sharding.meshTransport(cluster);
    const node = new sharding.Node({
      transport,
      numShards: 64,
      handler: sharding.actorHandler(() => counter, options),
    });
    serving.push(transport);
    void node.run();
    await node.started;
  });

/** The distinct pairs of owner and count, after an addition to 200 keys. */
const addTo = (member: Member, by: number) =>
  member.run(async ({ cluster, serving, sharding }, amount) => {
    const client = new sharding.Client({
      transport: serving[0] ?? sharding.meshTransport(cluster),
      numShards: 64,
    });
    const keys = Array.from({ length: 200 }, (_, at) => client.key(`k${at}`));
    const pairs = keys.map(
      async (key) =>
        `${(await key.getNodeInfo()).nodeId[0]} ${await key.request(sharding.message('add'), { by: amount })}`,
    );
    return [...new Set(await Promise.all(pairs))].sort();
  }, by);

describeRelease(OLD, 'rooms and singletons beside release', () => {
  test('the state of a keyed actor is handed over between new nodes, and is reported as lost if an old node takes its shard', async () => {
    const a = await start(OLD, 'a');
    const [b, c] = [await start('today', 'b', [a.id]), await start('today', 'c', [a.id])];
    for (const member of [a, b, c]) await serve(member);
    for (const member of [a, b, c])
      await expect.poll(() => addTo(member, 0)).toEqual(['a 0', 'b 0', 'c 0']);
    expect(await addTo(a, 1)).toEqual(['a 1', 'b 1', 'c 1']);
    const warning = await b.run(async ({ cluster, events$, until }) => {
      await cluster.stop();
      return until(events$, (event) => event.type === 'warning' && /LOST|TIMEOUT/.test(event.code));
    });
    expect(warning).toMatchObject({ message: expect.stringContaining('runs chartmesh 0.4.0') });
    expect(await addTo(c, 1)).toEqual(['a 1', 'a 2', 'c 2']);
  });

  test('a singleton does not start while an actor on an old node holds its name, and the old node can find it once it has started', async () => {
    const a = await start(OLD, 'a');
    await a.run(async ({ actors }) =>
      actors.register('counter', await actors.spawn('counter', { input: { from: 100 } })),
    );
    const b = await start('today', 'b', [a.id]);
    const add = () =>
      b.run(async ({ actors }) =>
        (await actors.singleton('counter', { input: { from: 0 } })).ask(
          { type: 'add', by: 1 },
          { timeoutMs: 30_000 },
        ),
      );
    expect(await add()).toBe(101);
    await a.run(({ actors }) => actors.whereis('counter')?.stop());
    expect(await add()).toBe(1);
    await expect
      .poll(() => a.run(({ actors }) => actors.whereis('counter')?.ask({ type: 'add', by: 0 })))
      .toBe(1);
  });
});
