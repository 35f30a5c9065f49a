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

/**
 * The oldest supported releases. Before these, a runtime lacks `node:sqlite` or other APIs, or
 * lets the async context of one request reach another.
 */
const OLDEST = { 'Node.js': '26', Bun: '1.4', Deno: '2.9' };

/** Why chartmesh does not run on this runtime, with the fix. Null if it does. */
export function versionProblem({ name, version }: Runtime): string | null {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  const [leastMajor = 0, leastMinor = 0] = OLDEST[name].split('.').map(Number);
  if ((major - leastMajor || minor - leastMinor) >= 0) return null;
  return `chartmesh does not run on ${name} ${version}: upgrade to ${name} ${OLDEST[name]} or later`;
}

/** Why this runtime does not support this kind of TLS, with the fix. Null if it does. */
export function tlsProblem({ name, version }: Runtime, hasCertificates: boolean): string | null {
  if (name === 'Node.js' || (name === 'Bun' && hasCertificates)) return null;
  return name === 'Bun'
    ? `tls: true does not work on ${name} ${version}: pass tls: { key, cert, ca }, or run this node on Node.js`
    : `tls does not work on ${name} ${version}: run this node on Node.js, or leave tls out on all nodes`;
}
