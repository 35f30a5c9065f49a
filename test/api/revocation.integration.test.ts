import { filter, firstValueFrom } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import type { LocalCluster } from '../../src/api/cluster.ts';
import { createGuest } from '../../src/index.ts';
import {
  CertificateAuthority,
  describeCertificates,
  type Issued,
} from '../support/certificate-authority.ts';
import { startedNode } from './local-nodes.ts';

const NAMES = 'IP:127.0.0.1';

/** The sweep that renews and closes links runs with the heartbeats. */
const CONFIG = { heartbeatIntervalMs: 200, heartbeatMissThreshold: 100, logger: false } as const;

/** Starts `a`, and lets `b` and `c` dial it. Records how the sessions of `a` end. */
async function threeNodes([ofA, ofB, ofC]: readonly Issued[], secretGraceMs: number) {
  const start = (name: string, tls: Issued | undefined, seed?: LocalCluster) =>
    startedNode(name, {
      ...CONFIG,
      tls,
      limits: { secretGraceMs },
      seeds: seed ? [seed.getLocalNodeId()] : [],
    });
  const a = await start('a', ofA);
  const [b, c] = [await start('b', ofB, a), await start('c', ofC, a)];
  const ends: string[] = [];
  a.events$.subscribe((event) => {
    if (event.type === 'session.closed') ends.push(`${event.nodeId[0]} ${event.cause}`);
  });
  const peers = () => a.getConnectedNodes().map(({ name }) => name);
  return { a, b, c, ends, peers };
}

describeCertificates('after `setTls`', () => {
  const authority = new CertificateAuthority();
  const other = new CertificateAuthority('other');
  const [ofA, ofB, ofC] = ['a', 'b', 'c'].map((name) => authority.issue(name, NAMES)) as [
    Issued,
    Issued,
    Issued,
  ];

  it('a node closes the link of a revoked peer that has dialled it, and no other', async () => {
    const { a, ends, peers } = await threeNodes([ofA, ofB, ofC], 1_000);
    a.setTls({ ...ofA, crl: authority.revocationList(1, ofB.cert) });
    await expect.poll(peers).toEqual(['c']);
    expect(ends).toEqual(['b certificate_retired']);
  });

  it('a node closes the link of a revoked peer that it has dialled', async () => {
    const { b } = await threeNodes([ofA, ofB, ofC], 1_000);
    b.setTls({ ...ofB, crl: authority.revocationList(1, ofA.cert) });
    await expect.poll(() => b.getConnectedNodes().map(({ name }) => name)).toEqual(['c']);
  });

  it('a node closes the link of a peer whose intermediate CA is revoked', async () => {
    const middle = new CertificateAuthority('middle', authority);
    const leaf = middle.issue('b', NAMES);
    const below = { ...leaf, cert: leaf.cert + middle.cert, ca: ofA.ca };
    const { a, ends, peers } = await threeNodes([ofA, below, ofC], 1_000);
    a.setTls({ ...ofA, crl: [authority.revocationList(1, middle.cert), middle.revocationList()] });
    await expect.poll(peers).toEqual(['c']);
    expect(ends).toEqual(['b certificate_retired']);
  });

  it('a node closes the link of a peer whose CA it no longer trusts, although its list has expired', async () => {
    const ca = [authority.cert, other.cert];
    const all = [ofA, other.issue('b', NAMES), ofC].map((each) => ({ ...each, ca }));
    const { a, ends, peers } = await threeNodes(all, 1_000);
    a.setTls({ ...ofA, crl: authority.revocationList(-1) });
    await expect.poll(peers).toEqual(['c']);
    expect(ends).toEqual(['b certificate_retired']);
  });

  it('a peer that has a new certificate stays connected when its old one is revoked', async () => {
    const { a, b, ends, peers } = await threeNodes([ofA, ofB, ofC], 10_000);
    b.setTls(authority.issue('b', NAMES));
    a.setTls({ ...ofA, crl: authority.revocationList(1, ofB.cert) });
    await expect.poll(() => new Set(ends)).toEqual(new Set(['b replaced']));
    expect(peers().sort()).toEqual(['b', 'c']);
  });

  it('a guest with a new certificate renews its link, because no node can dial it', async () => {
    const { a, ends } = await threeNodes([ofA, ofB, ofC], 10_000);
    const tls = authority.issue('guest', NAMES);
    const guest = await createGuest({ tls, seeds: [a.getLocalNodeId()] });
    onTestFinished(() => guest.stop());
    guest.setTls(authority.issue('guest', NAMES));
    await expect.poll(() => ends).toEqual(['g replaced']);
  });

  it('a guest whose renewal was refused tries it again when it gets the next list', async () => {
    const { a, ends } = await threeNodes([ofA, ofB, ofC], 10_000);
    const tls = authority.issue('guest', NAMES);
    const guest = await createGuest({ tls, seeds: [a.getLocalNodeId()], logger: false });
    onTestFinished(() => guest.stop());
    const refused = firstValueFrom(a.events$.pipe(filter(({ type }) => type === 'peer.refused')));
    const renewed = authority.issue('guest', NAMES);
    a.setTls({ ...ofA, crl: authority.revocationList(-1) });
    guest.setTls(renewed);
    await refused;
    const crl = authority.revocationList(1, tls.cert);
    a.setTls({ ...ofA, crl });
    // A call has no effect until the guest has learned of the refusal.
    const afterSetTls = () => {
      guest.setTls({ ...renewed, crl });
      return ends;
    };
    await expect.poll(afterSetTls).toEqual(['g replaced']);
  });
});
