/** The runtime of this process. Bun and Deno have most modules of Node.js, but not all of each. */

export interface Runtime {
  readonly name: 'Node.js' | 'Bun' | 'Deno';
  readonly version: string;
}

/** Bun and Deno also claim a version of Node.js. */
export function runtimeOf({ bun, deno, node = '' }: Partial<Record<string, string>>): Runtime {
  if (bun !== undefined) return { name: 'Bun', version: bun };
  if (deno !== undefined) return { name: 'Deno', version: deno };
  return { name: 'Node.js', version: node };
}

/** Why this runtime does not support this kind of TLS, with the fix. Null if it does. */
export function tlsProblem({ name, version }: Runtime, hasCertificates: boolean): string | null {
  if (name === 'Node.js') return null;
  const [major = 0, minor = 0] = version.split('.').map(Number);
  const takesCertificates = name === 'Bun' && (major > 1 || minor >= 4);
  if (takesCertificates && hasCertificates) return null;
  return takesCertificates
    ? `tls: true does not work on ${name} ${version}: pass tls: { key, cert, ca }, or run this node on Node.js`
    : `tls does not work on ${name} ${version}: run this node on Node.js, or leave tls out on all nodes`;
}
