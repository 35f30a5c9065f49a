/**
 * Names the URL parameter that fixes a failed TLS connection. `psql` tries TLS by itself and, by
 * default, verifies no certificate; `pg` does the opposite on both counts. So a URL that works with
 * `psql` often fails here. The store never retries with weaker settings: that is the user's choice.
 */
import { fieldsOf } from '../../../fields.ts';

/** The codes of Node.js for a certificate that no trusted CA has signed. */
const UNTRUSTED: ReadonlySet<unknown> = new Set([
  'CERT_SIGNATURE_FAILURE',
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
]);

/**
 * Matches the messages with which PostgreSQL and poolers refuse an unencrypted connection. They
 * have no common SQLSTATE for that.
 */
const NEEDS_TLS = /no encryption|SSL off|(SSL|TLS)( connection is)? required/;

/** Returns undefined if TLS is not the cause of the error. */
export function tlsRemedy(error: unknown): string | undefined {
  const { code, message, path, syscall } = fieldsOf(error);
  if (UNTRUSTED.has(code)) {
    return (
      "Add sslrootcert=FILE to the URL, with the provider's CA certificate as a PEM file. " +
      'If there is none, sslmode=no-verify encrypts without checking who the server is.'
    );
  }
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') {
    return (
      'In the URL, use a host name that the certificate lists. To check only the CA of ' +
      'sslrootcert, set sslmode=verify-ca&uselibpqcompat=true.'
    );
  }
  // The only files that `pg` reads without catching errors are those of the TLS parameters.
  if (syscall === 'open' || code === 'EISDIR') {
    return path === 'system'
      ? 'Replace sslrootcert=system in the URL by sslmode=verify-full, which uses the CAs of Node.js.'
      : 'Correct sslrootcert, sslcert or sslkey in the URL: each is the path of a PEM file, ' +
          'absolute or relative to the working directory.';
  }
  if (message === 'The server does not support SSL connections') {
    return 'Turn on TLS on the server or, on a trusted network, set sslmode=disable in the URL, with no space after it.';
  }
  if (!NEEDS_TLS.test(String(message))) return undefined;
  return (
    'If the server requires TLS, add sslmode=verify-full to the URL, ' +
    'and sslrootcert=FILE if the provider has its own CA.'
  );
}
