/** Checks the allowed uses of a certificate. */

const SERVER_AUTH = '1.3.6.1.5.5.7.3.1';
const CLIENT_AUTH = '1.3.6.1.5.5.7.3.2';

/**
 * The missing uses, or null. Every node is a server and a client, but OpenSSL checks only the
 * current role. With a certificate for servers only, a join would depend on which side dials.
 */
export function missingUsage(usages: readonly string[] | undefined): string | null {
  if (!usages || usages.length === 0) return null;
  const missing = [
    ...(usages.includes(SERVER_AUTH) ? [] : ['serverAuth']),
    ...(usages.includes(CLIENT_AUTH) ? [] : ['clientAuth']),
  ];
  return missing.length === 0 ? null : missing.join(' and ');
}
