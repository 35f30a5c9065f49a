import { describe, expect, test, vi } from 'vitest';
import type { Association } from '../../../src/actors/association/association.ts';
import type { EndpointHandler } from '../../../src/actors/endpoints/endpoints.ts';
import type { Server } from '../../../src/index.ts';
import type { Limits } from '../../../src/limits.ts';
import { until } from '../../support/until.ts';
import type { ActorEnd } from '../actor-pair.ts';
import { spawnOn, startPair } from '../actor-pair.ts';
import { brittle } from '../brittle.ts';
import { Downs, downOf, settled } from '../downs.ts';

const OLD = 'old-secret-of-16-bytes';
const NEW = 'new-secret-of-16-bytes';
const echo = (message: unknown) => message;

/** Adds up its messages. */
const adder: Server<number, number, number> = {
  init: () => 0,
  handleCall: (_, sum) => [sum, sum],
  handleCast: (by, sum) => sum + by,
};

function startRenewable(limits: Partial<Limits> = {}) {
  return startPair({ clusterSecret: [OLD], limits: { secretGraceMs: 300, ...limits } });
}

function lineOf(from: ActorEnd, to: ActorEnd): Association {
  const association = from.actors.node.association(to.id);
  if (!association) throw new Error('the two are connected');
  return association;
}

/** Discards all messages that arrive on `association` while `run` executes. */
async function losing(association: Association, run: () => Promise<unknown>): Promise<void> {
  const { receive } = association;
  let lost = 0;
  association.receive = () => {
    lost += 1;
    return null;
  };
  await run();
  await until(() => lost > 0);
  // Messages of the following ticks are lost, too.
  for (let turn = 0; turn < 20; turn += 1) await new Promise(setImmediate);
  association.receive = receive;
}

/**
 * One node declares the other lost, which does not notice. The first node then begins a new
 * association with the same run of the other.
 */
async function forget(by: ActorEnd, other: ActorEnd): Promise<void> {
  const { nodeId, uid } = lineOf(by, other);
  by.actors.node.gone({ peerId: nodeId, peerUid: uid });
  await renew(by, other);
}

/** Replaces the link between two nodes. */
async function renew(...ends: readonly [ActorEnd, ActorEnd]): Promise<void> {
  const marks = ends.map(({ node }) => node.journal.mark);
  for (const { node } of ends) node.cluster.setSecrets([NEW, OLD]);
  for (const [at, { node }] of ends.entries()) {
    await node.journal.waitForEvent('session.opened', 5_000, { from: marks[at] ?? 0 });
  }
}

describe('after the replacement of a link that lost messages', () => {
  test("a node's list of the peer's registered names and group members is correct again", async () => {
    const { here, there } = await startRenewable();
    const [gone, kept, late] = [
      await spawnOn(there, there, echo),
      await spawnOn(there, there, echo),
      await spawnOn(there, there, echo),
    ];
    const names = here.node.cluster.actors;
    const theirs = there.node.cluster.actors;
    await theirs.register('gone', gone);
    await theirs.register('kept', kept);
    await theirs.group('all').join(gone);
    await settled(here, there);
    expect([...names.names().keys()]).toEqual(['gone', 'kept']);
    await losing(lineOf(here, there), async () => {
      await gone.stop();
      await theirs.register('late', late);
      await theirs.group('all').join(late);
    });
    expect([...names.names().keys()]).toEqual(['gone', 'kept']);
    await renew(here, there);
    await until(() => names.whereis('late') !== undefined);
    await until(() => names.whereis('gone') === undefined);
    expect([...names.names()].map(([name, { id }]) => [name, id])).toEqual([
      ['kept', kept.id],
      ['late', late.id],
    ]);
    expect(names.group('all').members.map(({ id }) => id)).toEqual([late.id]);
  });

  test('a monitor reports an exit whose notification was lost', async () => {
    const { here, there } = await startRenewable();
    const ref = await spawnOn(there, there, echo);
    const downs = new Downs();
    here.node.cluster.actors.monitor(ref, downs.add);
    await settled(here, there);
    await losing(lineOf(here, there), () => ref.stop());
    expect(downs.all).toEqual([]);
    await renew(here, there);
    expect(await downs.reasons(1)).toEqual(['stopped']);
    await settled(here, there);
    expect(downs.all).toHaveLength(1);
  });

  test('a monitor whose request was lost still reports the exit, once', async () => {
    const { here, there } = await startRenewable();
    const ref = await spawnOn(there, there, echo);
    const downs = new Downs();
    const before = downOf(here, ref);
    await settled(here, there);
    await losing(lineOf(there, here), async () => {
      here.node.cluster.actors.monitor(ref, downs.add);
    });
    await renew(here, there);
    await until(() => there.actors.node.incomingMonitors.size === 2);
    await ref.stop();
    expect((await before).reason).toBe('stopped');
    expect(await downs.reasons(1)).toEqual(['stopped']);
    await settled(here, there);
    expect(downs.all).toHaveLength(1);
  });

  test('the peer removes a stopped monitor although the `unwatch` message was lost, and keeps the other monitors', async () => {
    const { here, there } = await startRenewable();
    const ref = await spawnOn(there, there, echo);
    const monitor = here.node.cluster.actors.monitor(ref, () => {});
    const down = downOf(here, ref);
    await settled(here, there);
    await losing(lineOf(there, here), async () => monitor.stop());
    expect(there.actors.node.incomingMonitors.size).toBe(2);
    await renew(here, there);
    await until(() => there.actors.node.incomingMonitors.size === 1);
    await ref.stop();
    expect((await down).reason).toBe('stopped');
  });

  test('a node drops the monitors of a peer that had declared it lost', async () => {
    const { here, there } = await startRenewable();
    const ref = await spawnOn(there, there, echo);
    const downs = [downOf(here, ref), downOf(here, ref)];
    await settled(here, there);
    await forget(here, there);
    expect((await Promise.all(downs)).map(({ reason }) => reason)).toEqual([
      'node_down',
      'node_down',
    ]);
    const down = downOf(here, ref);
    await until(() => there.actors.node.incomingMonitors.size === 3);
    await until(() => there.actors.node.incomingMonitors.size === 1);
    await ref.stop();
    expect((await down).reason).toBe('stopped');
  });

  test('all 10,000 monitors of an actor report its real exit reason, although the notifications were lost', async () => {
    const { here, there } = await startRenewable();
    const ref = await spawnOn(there, there, brittle);
    const downs = new Downs();
    for (let n = 0; n < 10_000; n += 1) here.node.cluster.actors.monitor(ref, downs.add);
    await settled(here, there);
    await losing(lineOf(here, there), async () => ref.send({ type: 'finish' }));
    await renew(here, there);
    expect(new Set(await downs.reasons(10_000))).toEqual(new Set(['normal']));
  });

  test('an actor keeps running when its linked actor has finished normally, although the exit notification was lost', async () => {
    const { here, there } = await startRenewable();
    const [one, two] = [await spawnOn(here, here, echo), await spawnOn(here, there, brittle)];
    await here.node.cluster.actors.link(one, two);
    await settled(here, there);
    await losing(lineOf(here, there), async () => two.send({ type: 'finish' }));
    expect(here.actors.node.links.size).toBe(1);
    await renew(here, there);
    await until(() => here.actors.node.links.size === 0);
    expect(await one.ask('alive')).toBe('alive');
  });

  test('an actor outlives the node that spawned it, though the confirmation was lost', async () => {
    const { here, there } = await startRenewable();
    there.actors.behaviors.register('echo', echo);
    await settled(here, there);
    const association = lineOf(there, here);
    const { receive } = association;
    let came = 0;
    // The request to start the actor arrives, and nothing after the request.
    association.receive = (body) => {
      came += 1;
      return came === 1 ? receive.call(association, body) : null;
    };
    const ref = await here.actors.spawn('echo', { on: there.id });
    await until(() => came > 1);
    association.receive = receive;
    const resync = vi.spyOn(here.actors.node.spawnRequests, 'resync');
    await renew(here, there);
    await until(() => resync.mock.calls.length > 0);
    await settled(here, there);
    await here.node.cluster.stop();
    await there.node.journal.waitForDown(here.id, 2_000);
    expect(there.actors.node.table.get(ref.number)).toBeDefined();
  });

  test.each([
    ['a state', 'here'],
    ['that a state has arrived', 'there'],
  ] as const)(
    'a subscription to the state of an actor continues, although the message reporting %s was lost',
    async (_, at) => {
      const { here, there } = await startRenewable();
      const ref = await spawnOn(there, there, adder);
      const states: unknown[] = [];
      const far = here.actors.snapshots(ref.nodeId, ref.uid, ref.number);
      const subscription = far.subscribe((state) => states.push(state));
      await until(() => states.length === 1);
      const [from, to] = at === 'here' ? [here, there] : [there, here];
      await losing(lineOf(from, to), async () => {
        ref.send(1);
        await settled(there, there);
      });
      await renew(here, there);
      ref.send(10);
      await expect.poll(() => states.at(-1)).toBe(11);
      subscription.unsubscribe();
    },
  );

  test('an observer learns that the actor has ended, though the notification was lost', async () => {
    const { here, there } = await startRenewable();
    const ref = await spawnOn(there, there, adder);
    const states: unknown[] = [];
    const errors: unknown[] = [];
    here.actors.snapshots(ref.nodeId, ref.uid, ref.number).subscribe({
      next: (state) => states.push(state),
      error: (error) => errors.push(error),
    });
    await until(() => states.length === 1);
    await losing(lineOf(here, there), () => ref.stop());
    expect(errors).toEqual([]);
    await renew(here, there);
    await until(() => errors.length === 1);
    expect(errors).toMatchObject([{ code: 'ASK_FAILED', reason: 'no_actor' }]);
  });

  test('all observers learn that the actor has ended, however low `maxPendingAsks` is', async () => {
    // 1,000 more asks are reserved for requests between the nodes themselves.
    const { here, there } = await startRenewable({ maxPendingAsks: 1 });
    const ref = await spawnOn(there, there, adder);
    let observed = 0;
    const errors: unknown[] = [];
    for (const count of [600, 1_200]) {
      for (let n = count - 600; n < count; n += 1) {
        here.actors.snapshots(ref.nodeId, ref.uid, ref.number).subscribe({
          next: () => {
            observed += 1;
          },
          error: (error) => errors.push(error),
        });
      }
      await until(() => observed === count);
    }
    await losing(lineOf(here, there), () => ref.stop());
    await renew(here, there);
    await until(() => errors.length === 1_200);
    expect(errors.at(-1)).toMatchObject({ reason: 'no_actor' });
  });

  test("a node forgets an endpoint (an internal message receiver) that a peer closed after declaring the node lost, and keeps the peer's other endpoint", async () => {
    const { here, there } = await startRenewable();
    const known: string[] = [];
    const keeper: EndpointHandler = {
      kind: 'log',
      received: () => {},
      announced: ({ notice }) => known.push(Buffer.from(notice).toString()),
      withdrawn: ({ notice }) =>
        void known.splice(known.indexOf(Buffer.from(notice).toString()), 1),
      nodeLost: () => {},
      stopped: () => {},
    };
    const silent: EndpointHandler = { ...keeper, announced: () => {}, withdrawn: () => {} };
    const { endpoints, loopback } = there.actors.running();
    const [gone, kept] = [endpoints.open(silent, loopback), endpoints.open(silent, loopback)];
    here.actors.running().endpoints.open(keeper, here.actors.running().loopback);
    gone.announce(Buffer.from('gone'));
    kept.announce(Buffer.from('kept'));
    await until(() => known.length === 2);
    const { nodeId, uid } = lineOf(there, here);
    there.actors.node.gone({ peerId: nodeId, peerUid: uid });
    await gone.close();
    await renew(there, here);
    await until(() => !known.includes('gone'));
    await endpoints.whenKnown();
    expect(new Set(known)).toEqual(new Set(['kept']));
  });
});
