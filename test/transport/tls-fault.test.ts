import { expect, test } from 'vitest';
import { linkError } from '../../src/transport/tls-fault.ts';

test.each([
  'ERR_SSL_SSLV3_ALERT_HANDSHAKE_FAILURE',
  'ERR_SSL_SSL/TLS_ALERT_HANDSHAKE_FAILURE',
  'ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE',
  'ERR_SSL_SSL/TLS_ALERT_BAD_CERTIFICATE',
])('%s is classified as a certificate fault, whichever OpenSSL version reports it', (code) => {
  expect(linkError(Object.assign(new Error(code), { code }))).toMatchObject({
    fault: 'certificate',
  });
});
