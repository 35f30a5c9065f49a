/** Checks whether a certificate names a node, by its host or by its cluster and name. */
import { checkServerIdentity, type PeerCertificate } from 'node:tls';
import { shortened } from '../errors/short-text.ts';
import type { NodeClaim } from '../ports.ts';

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
  if (checkServerIdentity(claim.host, bare) === undefined) return null;
  const named = names.length > 0 ? names.join(', ') : 'nothing';
  return (
    `its certificate names ${shortened(named, MAX_NAMES_LENGTH)}, and neither the host ${claim.host} ` +
    `nor ${uri}: issue one with the right subjectAltName`
  );
}

/** Node.js quotes a name with commas or quotes. Such a name must not look like several names. */
function alternativeNames(text: string): readonly string[] {
  return text.match(/(?:"(?:[^"\\]|\\.)*"|[^",])+/g)?.map((name) => name.trim()) ?? [];
}

/** Encoded as in RFC 3986, and also the quote, for which Node.js would quote the whole name. */
function encoded(part: string): string {
  return encodeURIComponent(part).replaceAll("'", '%27');
}
