import { X509Certificate } from 'node:crypto';
import { expect, it } from 'vitest';
import { nameProblem } from '../../src/transport/tls-names.ts';
import { CertificateAuthority, describeCertificates } from '../support/certificate-authority.ts';

const CLAIM = { clusterName: 'default', nodeName: 'a', host: '10.0.0.1' };

describeCertificates('a certificate', () => {
  const authority = new CertificateAuthority();

  function problem(names: string, claim: Partial<typeof CLAIM> = {}): string | null {
    const { cert } = authority.issue('subject.example', names);
    return nameProblem(new X509Certificate(cert).toLegacyObject(), { ...CLAIM, ...claim });
  }

  it.each([
    ['IP:10.0.0.1', {}],
    ['IP:10.0.0.9,IP:10.0.0.1', {}],
    ['IP:fd00::1', { host: 'fd00:0::1' }],
    ['DNS:a.example', { host: 'a.example' }],
    ['DNS:*.shop.example', { host: 'a.shop.example' }],
    ['URI:chartmesh://default/a', {}],
    ['URI:chartmesh://default/a', { host: 'wherever.example' }],
    ['URI:chartmesh://a%20b%2Cc/a', { clusterName: 'a b,c' }],
    ['DNS:other.example,URI:chartmesh://default/a', {}],
  ])(
    'with the names %s is accepted for node a at 10.0.0.1, with the claim changed by %j',
    (names, claim) => {
      expect(problem(names, claim)).toBeNull();
    },
  );

  it.each([
    ['IP:10.0.0.2', {}],
    ['DNS:10.0.0.1', {}],
    ['DNS:a.example', { host: 'b.example' }],
    ['DNS:*.shop.example', { host: 'a.b.shop.example' }],
    ['URI:chartmesh://default/b', {}],
    ['URI:chartmesh://default/ab', {}],
    ['URI:chartmesh://default/a/', {}],
    ['URI:chartmesh://staging/a', {}],
    ['URI:https://default/a', {}],
    // The host is only the common name of the subject.
    ['URI:chartmesh://shop/orders', { host: 'subject.example' }],
    ['DNS:chartmesh://default/a', {}],
  ])(
    'with the names %s is refused for node a at 10.0.0.1, with the claim changed by %j',
    (names, claim) => {
      expect(problem(names, claim)).toMatch(/^its certificate names .*, and neither the host /);
    },
  );

  it("is refused if the node's URI occurs only inside another name, where a naive parser would find it", () => {
    const hidden = 'x, URI:chartmesh://default/a, y';
    const { cert } = authority.issue('a', '@names', { more: `[names]\nDNS=${hidden}\n` });
    const certificate = new X509Certificate(cert).toLegacyObject();
    expect(certificate.subjectaltname).toContain(' URI:chartmesh://default/a');
    expect(nameProblem(certificate, CLAIM)).toMatch(/^its certificate names /);
  });

  it('with many names has only the first ones shown in the error', () => {
    const names = Array.from({ length: 20 }, (_, at) => `DNS:b${at}.example`);
    const shown = /^its certificate names (.*)\.\.\., and neither /.exec(
      problem(names.join()) ?? '',
    );
    expect(shown?.[1]).toBe(names.join(', ').slice(0, 200));
  });

  it('for another node is refused with an error that lists its names and the missing ones', () => {
    expect(problem('DNS:b.example')).toBe(
      'its certificate names DNS:b.example, and neither the host 10.0.0.1 nor ' +
        'chartmesh://default/a: issue one with the right subjectAltName',
    );
  });
});
