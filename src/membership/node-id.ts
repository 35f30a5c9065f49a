/** Node ids: `name@host:port` in canonical form, so equal nodes have equal strings. */
import { InvalidNodeIdError } from '../errors.ts';
import { FIXED } from '../limits.ts';
import { formatAddress, readAddress } from './address.ts';
import { bareHost, bracketed } from './host.ts';
import { nodeNameProblem } from './node-name.ts';

declare const brand: unique symbol;
export type NodeId = string & { readonly [brand]: 'NodeId' };

export interface NodeIdComponents {
  readonly name: string;
  /** The host in lower case, without IPv6 brackets. */
  readonly host: string;
  readonly port: number;
}

const OCTET = '(?:25[0-5]|2[0-4]\\d|1\\d\\d|[1-9]?\\d)';
/** A fast path for the most common form of id, since a record of gossip may hold a thousand. */
const WITH_IPV4 = new RegExp(
  `^([A-Za-z][\\w-]{0,${FIXED.maxNodeNameLength - 1}})@((?:${OCTET}\\.){3}${OCTET}):([1-9]\\d{0,4})$`,
);

/** Parses a canonical id with an IPv4 host. Returns null for any other string, valid or not. */
function readCommon(text: string): NodeIdComponents | null {
  const match = WITH_IPV4.exec(text);
  if (match === null) return null;
  const port = Number(match[3]);
  return port <= 65_535 ? { name: match[1] ?? '', host: match[2] ?? '', port } : null;
}

/** Returns the components, or the reason why the value is invalid. */
function read(value: unknown): NodeIdComponents | string {
  if (typeof value !== 'string') return 'must be a string like name@host:port';
  if (value === '') return 'is empty: expected name@host:port';
  if (value.length > FIXED.maxNodeIdBytes) {
    return `must have at most ${FIXED.maxNodeIdBytes} characters`;
  }
  const at = value.indexOf('@');
  if (at < 0) return 'has no "@": expected name@host:port';
  const name = value.slice(0, at);
  const nameProblem = nodeNameProblem(name);
  if (nameProblem !== null) return nameProblem;
  const address = readAddress(value.slice(at + 1));
  return typeof address === 'string' ? address : { name, ...address };
}

function format(parts: NodeIdComponents): NodeId {
  return `${parts.name}@${formatAddress(parts)}` as NodeId;
}

function components(id: string): NodeIdComponents {
  const parts = (typeof id === 'string' && readCommon(id)) || read(id);
  if (typeof parts === 'string') throw new InvalidNodeIdError(id, parts);
  return parts;
}

/**
 * Whether the value is a node id in its canonical form. `App@HOST:1` can be parsed, but is not
 * canonical, because its host is in upper case.
 */
export function isNodeId(value: unknown): value is NodeId {
  if (typeof value !== 'string') return false;
  return readCommon(value) !== null || NodeId.tryParse(value) === value;
}

export const NodeId = {
  /**
   * Returns the id in its canonical form. Throws an InvalidNodeIdError if the value is not a valid
   * node id.
   */
  parse(value: unknown): NodeId {
    const parts = read(value);
    if (typeof parts === 'string') throw new InvalidNodeIdError(value, parts);
    return format(parts);
  },

  /** Like `parse`, but returns undefined if the value is not a node id. */
  tryParse(value: unknown): NodeId | undefined {
    const parts = read(value);
    return typeof parts === 'string' ? undefined : format(parts);
  },

  /** Builds a node id from its parts. An IPv6 host may be given with or without brackets. */
  create(name: string, host: string, port: number): NodeId {
    return NodeId.parse(`${name}@${bracketed(bareHost(host))}:${port}`);
  },

  /** Whether `parse` accepts the value. */
  isValid(value: unknown): boolean {
    return typeof read(value) !== 'string';
  },

  /**
   * `components`, `getName`, `getHost` and `getPort` accept any valid node id, and throw an
   * InvalidNodeIdError otherwise.
   */
  components,
  getName: (id: string): string => components(id).name,
  getHost: (id: string): string => components(id).host,
  getPort: (id: string): number => components(id).port,
  equals: (a: NodeId, b: NodeId): boolean => a === b,
  toString: (id: NodeId): string => id,
};
