import { tlsNetwork } from '../../src/transport/tls.ts';
import { CertificateAuthority, describeCertificates } from '../support/certificate-authority.ts';
import { overSockets } from './network.fixtures.ts';
import { networkContract } from './network.ts';

describeCertificates('with a certificate authority', () => {
  const certificates = new CertificateAuthority().issue('a', 'IP:127.0.0.1');

  networkContract('tls with certificates', () =>
    overSockets(tlsNetwork({ kind: 'certificates', certificates }), true),
  );
});
