import { expect, onTestFinished, test } from 'vitest';
import { createGuest, type GuestConfig } from '../../../src/index.ts';
import { CertificateAuthority } from '../../support/certificate-authority.ts';
import { ChildNode } from '../../support/child-node.ts';
import { waitForMesh } from '../../support/mesh.ts';

const clusterSecret = 'a secret of more than sixteen bytes';

async function visit(config: GuestConfig) {
  const guest = await createGuest(config);
  onTestFinished(() => guest.stop());
  return guest;
}

test('guests find named actors in all processes, and nodes do not report a guest that stops as down', async () => {
  const one = await ChildNode.start({ nodeName: 'one', clusterSecret, tls: true });
  const more = { clusterSecret, tls: true, seeds: [one.id] };
  const two = await ChildNode.start({ nodeName: 'two', ...more });
  const three = await ChildNode.start({ nodeName: 'three', ...more });
  await waitForMesh([one, two, three], 5_000);
  await two.name('echo', 'clerk', 'workers');
  await three.name('echo', 'other', 'workers');

  const guests = await Promise.all([1, 2, 3, 4].map(() => visit(more)));
  const asked = guests.map(({ actors }, at) => actors.whereis('clerk')?.ask(at));
  expect(await Promise.all(asked)).toEqual([0, 1, 2, 3]);
  const ids = guests.map(({ actors }) => actors.group('workers').members.length);
  expect(ids).toEqual([2, 2, 2, 2]);

  two.kill();
  const clerks = () => guests.map(({ actors }) => actors.whereis('clerk'));
  await expect.poll(clerks).toEqual(Array(4).fill(undefined));
  // Kill the guests' seed too. They must then connect to the remaining node.
  one.kill();
  const connected = () => guests.map((guest) => guest.getConnectedNodes().map(({ id }) => id));
  await expect.poll(connected).toEqual(Array(4).fill([three.id]));
  const others = guests.map(({ actors }, at) => actors.whereis('other')?.ask(at));
  expect(await Promise.all(others)).toEqual([0, 1, 2, 3]);
  await Promise.all(guests.map((guest) => guest.stop()));
  // The child process reports its events over IPC, so its report may arrive after the guests have
  // noticed the loss.
  await three.journal.waitForDown(one.id, 2_000);
  expect((await three.getNodes()).map(({ id }) => id).sort()).toEqual([one.id, two.id].sort());
  expect(three.journal.downs().map(({ nodeId }) => nodeId)).toEqual([two.id, one.id]);
});

test('all guests of one name can share a certificate, which is valid for no other name', async () => {
  const authority = new CertificateAuthority();
  const one = await ChildNode.start({
    nodeName: 'one',
    tls: authority.issue('one', 'IP:127.0.0.1'),
  });
  const tls = authority.issue('web', 'URI:chartmesh://default/web');
  const guests = await Promise.all(
    [1, 2].map(() => visit({ nodeName: 'web', tls, seeds: one.id })),
  );
  expect(guests.map((guest) => guest.getNodeIds())).toEqual([[one.id], [one.id]]);
  const other = createGuest({ nodeName: 'other', tls, seeds: one.id });
  await expect(other).rejects.toMatchObject({ reason: 'certificate' });
});
