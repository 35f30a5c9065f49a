/** Machines of `actorHandler` with `handOver` move to and from nodes of 0.5.0. */
import { expect, onTestFinished, test } from 'vitest';
import { type Build, Member } from './member.ts';
import { describeRelease } from './release.ts';

const OLD = '0.5.0';

/** Serves counters with a delay and a child. The key `linked` also keeps that child in a set. */
async function serve(build: Build, nodeName: string, seeds: string[] = []) {
  const member = await Member.start(build, {
    nodeName,
    seeds,
    leaveTimeoutMs: 30_000,
    joinTimeoutMs: 30_000,
  });
  onTestFinished(() => member.kill());
  await member.run(async ({ cluster, counter, serving, sharding, xstate }) => {
    const machine = xstate.setup({ actors: { counter } }).createMachine({
      context: ({ spawn, input }) => {
        const child = spawn('counter', { id: 'counter', input: { from: 0 } });
        return { child, all: new Set(Object(input).key === 'linked' ? [child] : []) };
      },
      after: { 3600000: { actions: xstate.stopChild('counter') } },
      on: { add: { actions: xstate.forwardTo(({ context }) => context.child) } },
    });
    const transport = sharding.meshTransport(cluster);
    const handler = sharding.actorHandler(() => machine, { handOver: true });
    const node = new sharding.Node({ transport, numShards: 8, handler });
    serving.push(transport);
    void node.run();
    await node.started;
  });
  return member;
}

async function replace(former: Awaited<ReturnType<typeof serve>>, build: Build, nodeName: string) {
  const next = await serve(build, nodeName, [former.id]);
  await former.run(({ cluster }) => cluster.stop());
  return next;
}

const add = (member: Member, key: string) =>
  member.run(({ cluster, serving, sharding }, own) => {
    const transport = serving[0] ?? sharding.meshTransport(cluster);
    const client = new sharding.Client({ transport, numShards: 8, timeoutMs: 30_000 });
    return client.key(own).request(sharding.message('add'), { by: 1 });
  }, key);

describeRelease(OLD, 'machines that move between nodes, in a cluster with release', () => {
  test('a machine keeps its child when it moves to or from the release, and a state that the release cannot restore is reported as lost', async () => {
    const a = await serve(OLD, 'a');
    expect(await add(a, 'plain')).toBe(1);
    const b = await replace(a, 'today', 'b');
    expect([await add(b, 'plain'), await add(b, 'linked')]).toEqual([2, 1]);
    const c = await replace(b, OLD, 'c');
    expect([await add(c, 'plain'), await add(c, 'linked')]).toEqual([3, 1]);
    const warning = await c.run(({ events$, until }) =>
      until(events$, (event) => event.type === 'warning' && event.code === 'CHARTMESH_STATE_LOST'),
    );
    expect(warning).toMatchObject({ message: expect.stringContaining('"linked" is lost') });
  });

  test('rooms can be created and listed in a cluster with an old node that does not support rooms', async () => {
    const b = await serve('today', 'b', [(await serve(OLD, 'a')).id]);
    const listed = await b.run(async ({ cluster, counter, sharding }) => {
      const counters = sharding.rooms(cluster, { name: 'counters', machine: counter });
      for (const key of 'abcdefgh') await counters.create(key, { from: 0 });
      return (await counters.list()).length;
    });
    expect(listed).toBe(8);
  });
});
