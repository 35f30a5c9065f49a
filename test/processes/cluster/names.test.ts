import { expect, test } from 'vitest';
import { ChildNode } from '../../support/child-node.ts';
import type { Journal } from '../../support/journal.ts';
import { waitForMesh } from '../../support/mesh.ts';
import { measure } from '../../support/timing.ts';

const FAST = { heartbeatIntervalMs: 500, heartbeatMissThreshold: 3 };

test('a new node with the id of a running node is refused with `name_conflict`, and the running node is unaffected', async () => {
  const first = await ChildNode.start({ nodeName: 'twin' });
  const witness = await ChildNode.start({ nodeName: 'witness', seeds: [first.id] });
  await waitForMesh([first, witness], 2_000);

  const newcomer = await ChildNode.start({
    nodeName: 'twin',
    advertiseHost: '127.0.0.1',
    advertisePort: first.port,
    seeds: [witness.id],
  });
  expect(newcomer.id).toBe(first.id);
  await expect(newcomer.connect(witness.id)).rejects.toMatchObject({
    code: 'CONNECT_FAILED',
    reason: 'name_conflict',
  });
  expect(await newcomer.journal.waitForEvent('peer.refused', 1_000)).toMatchObject({
    direction: 'outbound',
    reason: 'name_conflict',
    nodeId: witness.id,
  });
  expect(await witness.journal.waitForEvent('name.conflict', 1_000)).toMatchObject({
    nodeId: first.id,
  });
  expect([first, witness].flatMap(({ journal }) => journal.downs())).toEqual([]);
  expect(await witness.health()).toMatchObject({ reachable: [first.id], unreachable: [] });
});

test('a node that advertises the id of its seed gets a name conflict from that seed', async () => {
  const first = await ChildNode.start({ nodeName: 'twin' });
  const newcomer = await ChildNode.start({
    nodeName: 'twin',
    advertiseHost: '127.0.0.1',
    advertisePort: first.port,
    seeds: [first.id],
  });
  expect(newcomer.id).toBe(first.id);
  expect(await newcomer.journal.waitForEvent('seed.unreachable', 1_000)).toMatchObject({
    failure: 'name_conflict',
  });
  expect(await first.journal.waitForEvent('name.conflict', 1_000)).toMatchObject({
    nodeId: first.id,
  });
});

test('a node that is killed and restarted under the same id is reported down once, and then up again', async () => {
  const witness = await ChildNode.start({ nodeName: 'witness' });
  const old = await ChildNode.start({ nodeName: 'again', seeds: [witness.id] });
  await waitForMesh([witness, old], 2_000);
  const mark = witness.journal.mark;

  old.kill();
  const successor = await ChildNode.start({
    nodeName: 'again',
    port: old.port,
    seeds: [witness.id],
  });
  const up = await witness.journal.waitForUp(old.id, 2_000, mark);
  measure(
    'restart: nodeUp after the session has opened',
    up.at - (await timeOfSession(witness.journal, mark)),
  );
  measure('restart: nodeUp after the call of start()', up.at - successor.started.calledAt);
  expect(witness.journal.downs(mark)).toHaveLength(1);
});

test('when a new process starts with the id of a frozen one, a peer reports the old one down and then the new one up', async () => {
  const witness = await ChildNode.start({ nodeName: 'witness', ...FAST });
  const hanging = await ChildNode.start({ nodeName: 'again', seeds: [witness.id], ...FAST });
  await waitForMesh([witness, hanging], 2_000);
  const mark = witness.journal.mark;

  hanging.freeze();
  const successor = await ChildNode.start({
    nodeName: 'again',
    advertiseHost: '127.0.0.1',
    advertisePort: hanging.port,
    seeds: [witness.id],
    ...FAST,
  });
  const up = await witness.journal.waitForUp(hanging.id, 2_000, mark);
  const down = await witness.journal.waitForDown(hanging.id, 0, mark);
  expect(down.at).toBeLessThanOrEqual(up.at);
  measure('restart: nodeUp while the old process hangs', up.at - successor.started.calledAt);
  expect(witness.journal.downs(mark)).toHaveLength(1);
});

function timeOfSession(journal: Journal, from: number): Promise<number> {
  return journal.first(
    (entry) =>
      entry.type === 'event' && entry.event.type === 'session.opened' ? entry.at : undefined,
    'session',
    0,
    from,
  );
}
