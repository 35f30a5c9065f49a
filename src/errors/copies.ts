/**
 * Detects a second copy of this package in the process. Machines, kinds and errors may come from
 * any copy. A node and the objects that refer to it work only with the functions of the copy that
 * created them.
 */

export const ONE_COPY =
  "Load one copy: in Next.js set serverExternalPackages: ['chartmesh'], in Vite set " +
  "ssr.external: ['chartmesh'], in a workspace package make chartmesh a peer dependency and set " +
  '"type": "module"';

/** Registered symbols, because all copies must find them. */
const OWNER = Symbol.for('chartmesh.copy');
const DEFAULT_NODES = Symbol.for('chartmesh.defaultNodes');

const THIS_COPY = Symbol('chartmesh copy');

/** Marks an object that only this copy can use. */
export function ownedByThisCopy<T extends object>(value: T): T {
  return Object.defineProperty(value, OWNER, { value: THIS_COPY });
}

/**
 * Returns an error message if another copy of the package owns the object, and null otherwise.
 * `name` describes the object in that message.
 */
export function otherCopyProblem(value: unknown, name: string): string | null {
  if (typeof value !== 'object' || value === null || !(OWNER in value)) return null;
  if (value[OWNER] === THIS_COPY) return null;
  return `${name} comes from a second copy of chartmesh in this process. ${ONE_COPY}`;
}

/** For each copy that has started its default node, a function that says whether it still runs. */
function defaultNodes(): Map<symbol, () => boolean> {
  const nodes = Reflect.get(globalThis, DEFAULT_NODES) ?? new Map();
  Reflect.set(globalThis, DEFAULT_NODES, nodes);
  return nodes;
}

export function noteDefaultNode(isRunning: () => boolean): void {
  defaultNodes().set(THIS_COPY, isRunning);
}

/**
 * Returns an explanation if the application has started the `Cluster` of another copy of the
 * package, and never that of this copy. Otherwise returns null.
 */
export function idleCopyProblem(): string | null {
  const nodes = defaultNodes();
  if (nodes.has(THIS_COPY) || ![...nodes.values()].some((isRunning) => isRunning())) return null;
  return `chartmesh is loaded twice in this process, and the Cluster of the other copy runs. ${ONE_COPY}`;
}
