/** Checks whether a certificate names a node, by its host or by its cluster and name. */
import type { PeerCertificate } from 'node:tls';
import { shortened } from '../errors/short-text.ts';
import type { NodeClaim } from '../ports.ts';
import { nodeTls } from './node-tls.ts';

/** The most characters of a certificate's names that an error message quotes. */
const MAX_NAMES_LENGTH = 200;

/** The URI which names a node on any host. */
export function nodeUri({ clusterName, nodeName }: NodeClaim): string {
  return `chartmesh://${encoded(clusterName)}/${encoded(nodeName)}`;
}

/** Null if the certificate has the host of the node or its URI. */
export function nameProblem(certificate: PeerCertificate, claim: NodeClaim): string | null {
  const uri = nodeUri(claim);
  const names = alternativeNames(certificate.subjectaltname ?? '');
  if (names.includes(`URI:${uri}`)) return null;
  // Ignore the subject's CN: the key's owner chose it, and a CA need not verify it.
  const bare = { ...certificate, subject: { ...certificate.subject, CN: '' } };
  if (nodeTls().checkServerIdentity(claim.host, bare) === undefined) return null;
  const named = names.length > 0 ? names.join(', ') : 'nothing';
  return (
    `its certificate names ${shortened(named, MAX_NAMES_LENGTH)}, and neither the host ${claim.host} ` +
    `nor ${uri}: issue one with the right subjectAltName`
  );
}

/**
 * Splits the list of subject alternative names. Node.js puts a name that contains commas or quotes
 * in quotes, and such a name must not be split into several names.
 */
function alternativeNames(text: string): readonly string[] {
  return text.match(/(?:"(?:[^"\\]|\\.)*"|[^",])+/g)?.map((name) => name.trim()) ?? [];
}

/**
 * Percent-encodes as in RFC 3986, and also encodes the apostrophe, because Node.js would otherwise
 * put the whole name in quotes.
 */
function encoded(part: string): string {
  return encodeURIComponent(part).replaceAll("'", '%27');
}
