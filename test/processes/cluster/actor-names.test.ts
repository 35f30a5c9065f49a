import { expect, test } from 'vitest';
import { ChildNode } from '../../support/child-node.ts';
import { waitForMesh } from '../../support/mesh.ts';

test('a process that joins later learns the registered names and group members, and those of a killed process are removed', async () => {
  const seed = await ChildNode.start({ nodeName: 'seed' });
  const holder = await ChildNode.start({ nodeName: 'holder', seeds: [seed.id] });
  await waitForMesh([seed, holder], 5_000);
  const [member, leader] = [
    await seed.name('echo', 'member', 'workers'),
    await holder.name('echo', 'leader', 'workers'),
  ];

  const late = await ChildNode.start({ nodeName: 'late', seeds: [seed.id] });
  await waitForMesh([seed, holder, late], 5_000);
  for (const { id } of [seed, holder]) await late.known('leader', 'workers', id);
  const all = { holder: leader, members: [leader, member] };
  expect(await late.known('leader', 'workers')).toEqual(all);
  expect(await seed.known('leader', 'workers', holder.id)).toEqual(all);

  const left = [seed, late].map((node) => node.knownAtDown('leader', 'workers'));
  // Once a later command has returned, both are listening for the node to go down.
  await Promise.all([seed, late].map((node) => node.known('leader', 'workers')));
  holder.kill();
  const gone = { holder: null, members: [member] };
  expect(await Promise.all(left)).toEqual([gone, gone]);
  // The name is free.
  const next = await late.name('echo', 'leader', 'workers');
  expect((await seed.known('leader', 'workers', late.id)).holder).toBe(next);
});

test('an observer of a group is notified when a member joins, and when the process of a member is killed', async () => {
  const watcher = await ChildNode.start({ nodeName: 'watcher' });
  const one = await ChildNode.start({ nodeName: 'one', seeds: [watcher.id] });
  const two = await ChildNode.start({ nodeName: 'two', seeds: [watcher.id] });
  await waitForMesh([watcher, one, two], 5_000);
  await watcher.watchMembers('workers');
  const told = (count: number) =>
    expect.poll(async () => (await watcher.toldMembers()).length).toBe(count);
  await told(1);
  const first = await one.name('echo', 'first', 'workers');
  await told(2);
  const second = await two.name('echo', 'second', 'workers');
  await told(3);
  one.kill();
  await told(4);
  two.kill();
  await told(5);
  expect(await watcher.toldMembers()).toEqual([[], [first], [first, second], [second], []]);
});

test('when a name was registered twice during a partition, all nodes keep the older holder', async () => {
  const one = await ChildNode.start({ nodeName: 'one' });
  const two = await ChildNode.start({ nodeName: 'two', seeds: [one.id] });
  const three = await ChildNode.start({ nodeName: 'three', seeds: [one.id, two.id] });
  const nodes = [one, two, three];
  await waitForMesh(nodes, 5_000);
  for (const { id } of [one, three]) await two.disconnect(id);
  for (const { journal } of [one, three]) await journal.waitForDown(two.id, 2_000);
  const kept = await two.name('echo', 'leader', 'workers');
  const givenAt = Date.now();
  await expect.poll(() => Date.now()).toBeGreaterThan(givenAt + 1);
  const lost = await one.name('echo', 'leader', 'workers');
  expect((await two.known('leader', 'workers')).holder).toBe(kept);

  for (const { id } of [one, three]) await two.connect(id);
  const holders = () =>
    Promise.all(nodes.map(async (node) => (await node.known('leader', 'workers')).holder));
  await expect.poll(holders).toEqual([kept, kept, kept]);
  expect(await one.lostNames()).toEqual([{ name: 'leader', id: lost }]);
  for (const node of [two, three]) expect(await node.lostNames()).toEqual([]);
});
