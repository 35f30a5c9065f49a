import { expect, it } from 'vitest';
import { CertificateAuthority, describeCertificates } from '../../support/certificate-authority.ts';
import { localNode } from '../local-nodes.ts';
import { warningsOf } from './warnings.fixtures.ts';

describeCertificates('the warnings of a start with certificates', () => {
  const authority = new CertificateAuthority();
  const loopback = 'IP:127.0.0.1';

  it('do not ask for a secret on a routable address if there are certificates', async () => {
    const tls = authority.issue('a', `${loopback},URI:chartmesh://default/a`);
    expect(await warningsOf({ host: '0.0.0.0', tls })).toEqual({ warned: [], events: [] });
  });

  it.each([
    ['has expired', loopback, -1],
    ['names another host', 'IP:10.0.0.1', 1],
  ])("report the node's own certificate when it %s", async (_, names, days) => {
    const tls = authority.issue('a', names, { days });
    expect((await warningsOf({ tls })).warned).toEqual(['CHARTMESH_TLS_CERTIFICATE']);
  });

  it('report an expired revocation list, unless a current one supersedes it', async () => {
    const other = new CertificateAuthority('other');
    const issued = authority.issue('a', loopback);
    const [old, current] = [authority.revocationList(-1), authority.revocationList()];
    for (const [crl, codes] of [
      [current, []],
      [[old, current], []],
      [[current, old], []],
      [current + other.revocationList(), []],
      [old, ['CHARTMESH_TLS_CRL']],
      [[current, other.revocationList(-1)], ['CHARTMESH_TLS_CRL']],
      [current + other.revocationList(-1), ['CHARTMESH_TLS_CRL']],
    ] as const) {
      expect((await warningsOf({ tls: { ...issued, crl } })).warned).toEqual(codes);
    }
  });

  it('are also emitted when setTls passes an expired revocation list', async () => {
    const texts: string[] = [];
    const cluster = localNode({ warn: (message) => texts.push(message) });
    const tls = authority.issue('a', loopback);
    await cluster.start({ nodeName: 'a', host: '127.0.0.1', port: 0, tls });
    cluster.setTls({ ...tls, crl: authority.revocationList(-1) });
    expect(texts).toEqual([
      expect.stringMatching(/will refuse other nodes: a list in tls\.crl has expired \(.+ GMT\)/),
    ]);
  });

  it('never contain the secret', async () => {
    const texts: string[] = [];
    const cluster = localNode({ warn: (message) => texts.push(message) });
    await cluster.start({ nodeName: 'a', host: '127.0.0.1', port: 0, clusterSecret: 'hunter2' });
    expect(texts).toHaveLength(1);
    expect(texts.join()).not.toContain('hunter2');
  });
});
