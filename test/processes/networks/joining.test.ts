import { expect, test } from 'vitest';
import type { ClusterConfig } from '../../../src/index.ts';
import { CertificateAuthority } from '../../support/certificate-authority.ts';
import { waitForMesh } from '../../support/mesh.ts';
import { type Host, Lab, PORT } from '../../support/network-lab.ts';
import { describeNetworks } from './networks.ts';

const clusterSecret = 'a secret for hosts of their own';

/** Starts a node on each of two hosts. Unlike in the other tests, `host` has its default. */
async function twoHosts(optionsOf: (host: Host) => Partial<ClusterConfig>) {
  const lab = await Lab.open(2);
  const [first, second] = lab.hosts as [Host, Host];
  const start = (nodeName: string, host: Host, seeds: readonly string[]) =>
    lab.start(host, { nodeName, host: undefined, seeds, ...optionsOf(host) });
  const a = await start('a', first, []);
  return { a, startB: () => start('b', second, [`${first.address}:${PORT}`]) };
}

describeNetworks('two nodes on different hosts', () => {
  const authority = new CertificateAuthority();

  test.each<[string, (host: Host) => Partial<ClusterConfig>]>([
    ['a secret', () => ({ clusterSecret })],
    ['a secret and `tls: true`', () => ({ clusterSecret, tls: true })],
    ['a secret and `advertiseHost`', ({ address }) => ({ clusterSecret, advertiseHost: address })],
    ['certificates', ({ address }) => ({ tls: authority.issue('node', `IP:${address}`) })],
    ["`host: '0.0.0.0'` and no secret", () => ({ host: '0.0.0.0' })],
  ])('form a cluster with %s', async (_, optionsOf) => {
    const { a, startB } = await twoHosts(optionsOf);
    const b = await startB();
    await waitForMesh([a, b], 10_000);
    expect([a.id, b.id]).toEqual(['a@192.0.2.1:4369', 'b@192.0.2.2:4369']);
  });

  test('with default options, the first listens on loopback, and the second is refused at its start', async () => {
    const { a, startB } = await twoHosts(() => ({}));
    expect(a.id).toBe('a@127.0.0.1:4369');
    await expect(startB()).rejects.toThrow('Give all nodes the same clusterSecret');
  });
});
