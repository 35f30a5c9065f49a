/** Views as immutable trees of JSON, so that viewers and states can share their equal parts. */
import { types } from 'node:util';
import { emptiedByJson } from '../../client/json.ts';
import { InvalidWebOptionError } from '../../errors/web.ts';
import { preview } from '../../errors.ts';
import { fieldsOf, isPlain } from '../../fields.ts';
import { WEB } from '../../limits/web.ts';
import { sizeOf } from './held-states.ts';
import { CombinedContext, SharedField } from './shared-fields.ts';

export type Part = Tree | string | number | boolean | null;

export interface Tree {
  /**
   * `string` and `json` are leaves with a single part. A `string` wraps a long string in an object,
   * so that its memory is counted only once when it is shared. A `json` holds the JSON of a value
   * that is nested deeper than `WEB.treeDepth`.
   */
  readonly type: 'object' | 'array' | 'string' | 'json';
  /** The name of each part of an object. */
  readonly names: readonly string[];
  readonly parts: readonly Part[];
  /** The approximate length of the JSON. Equal trees have equal lengths. */
  readonly length: number;
  /** The estimated memory, including that of all subtrees. */
  readonly bytes: number;
  /** The latest value of a `SharedField` that had this content. */
  source: unknown;
  /** How many kept views and trees contain this one. A tree belongs to a single `KeptViews`. */
  holders: number;
}

/** An earlier part at the same path, which is reused if it is equal. */
type Like = Part | undefined;

const NONE: readonly never[] = [];
/** A tree and its two arrays. */
const TREE_BYTES = 200;

export function isTree(part: Like): part is Tree {
  return typeof part === 'object' && part !== null;
}

/**
 * Converts a view to a tree with the same content as `jsonOf(view)`. To save memory, it reuses the
 * equal parts of `peer`, which is another viewer's view, and of `own`, which is this viewer's
 * previous one. Parts are reused only after a comparison, so neither can affect the content. Except
 * for shared fields, no object of `view` is kept, since the application may modify it.
 */
export function treeOf(view: object, peer?: Tree, own?: Tree): Tree {
  return objectOf(view, peer, own, 0);
}

/** Undefined for a value that JSON omits. */
function partOf(value: unknown, name: string | number, peer: Like, own: Like, depth: number): Like {
  let parsed = value;
  if (!isLiteral(value, depth)) {
    if (value instanceof CombinedContext) return objectOf(value.fields, peer, own, depth);
    if (value instanceof SharedField) return sharedOf(value.value, name, peer, own, depth);
    parsed = throughJson(value, name);
  }
  if (typeof parsed === 'number') return Number.isFinite(parsed) ? parsed : null;
  if (typeof parsed === 'string') {
    if (parsed.length < WEB.sharedStringLength) return stringOf(parsed, peer, own);
    return leafOf('string', parsed, peer, own);
  }
  if (typeof parsed === 'boolean' || parsed === null || parsed === undefined) return parsed;
  if (depth >= WEB.treeDepth) return leafOf('json', JSON.stringify(parsed), peer, own);
  if (Array.isArray(parsed)) return arrayOf(parsed, peer, own, depth);
  return objectOf(parsed, peer, own, depth);
}

function sharedOf(value: unknown, name: string | number, peer: Like, own: Like, depth: number) {
  const like = isTree(peer) && peer.source ? peer : own;
  const part =
    isTree(like) && like.source
      ? derived(value, name, like.source, like, depth)
      : partOf(value, name, peer, own, depth);
  // Older trees may be kept for a long time, and their budget does not count a source.
  if (isTree(like)) like.source = undefined;
  if (isTree(part)) part.source = value;
  return part;
}

/**
 * Like `partOf` for a value that never changes. `like` was made from the earlier value `old`, so
 * the objects that both values contain need no comparison.
 */
function derived(
  value: unknown,
  name: string | number,
  old: unknown,
  like: Like,
  depth: number,
): Like {
  if (isTree(like) && value === old) return like;
  if (isTree(like) && like.length > WEB.derivedLength) {
    if (like.type === 'array' && Array.isArray(value) && Array.isArray(old)) {
      return derivedArray(value, old, like, depth);
    }
    if (like.type === 'object' && isPlain(value) && isPlain(old)) {
      const names = Object.keys(value).filter((key) => value[key] !== undefined);
      const likes = partsNamed(names, like);
      const parts = names.map(
        (key, at) => derived(value[key], key, old[key], likes[at], depth + 1) ?? null,
      );
      return reused('object', names, parts, like) ?? created('object', names, parts);
    }
  }
  return partOf(value, name, like, like, depth);
}

function derivedArray(
  items: readonly unknown[],
  old: readonly unknown[],
  like: Tree,
  depth: number,
): Tree {
  const parts = new Array<Part>(items.length);
  for (let at = 0, from = 0, searches = 0; at < parts.length; at += 1, from += 1) {
    const item = items[at];
    if (item !== old[from] && searches < WEB.maxShift) {
      searches += 1;
      // Items before this one may have been removed or inserted.
      const found = typeof item === 'object' && item !== null ? old.indexOf(item) : -1;
      if (found >= 0) from = found;
    }
    const part = like.parts[from];
    parts[at] = (item === old[from] ? part : derived(item, at, old[from], part, depth + 1)) ?? null;
  }
  return reused('array', NONE, parts, like) ?? created('array', NONE, parts);
}

/** False for values that need the rules of `JSON.stringify`, such as dates and cycles. */
function isLiteral(value: unknown, depth: number): boolean {
  if (typeof value !== 'object' || value === null) {
    return typeof value !== 'bigint' && typeof value !== 'function' && typeof value !== 'symbol';
  }
  const fields = value as Readonly<Record<PropertyKey, unknown>>;
  if (depth >= WEB.treeDepth || typeof fields.toJSON === 'function') return false;
  return (
    Array.isArray(value) ||
    (value.constructor === Object && fields[Symbol.toStringTag] === undefined)
  );
}

function throughJson(value: unknown, name: string | number): unknown {
  return Object.values(JSON.parse(jsonOf({ [name]: value })))[0];
}

function stringOf(value: string, peer: Like, own: Like): string {
  if (value === peer) return peer;
  // A substring keeps its whole source in memory, which no budget would count. A copy does not.
  return value === own ? own : JSON.parse(JSON.stringify(value));
}

function leafOf(type: 'string' | 'json', value: string, peer: Like, own: Like): Tree {
  const parts = [stringOf(value, partsOf(peer)[0], partsOf(own)[0])];
  return reused(type, NONE, parts, peer, own) ?? created(type, NONE, parts);
}

function arrayOf(items: readonly unknown[], peer: Like, own: Like, depth: number): Tree {
  const peers = partsOf(peer);
  const owns = partsOf(own);
  const parts = new Array<Part>(items.length);
  for (let at = 0; at < parts.length; at += 1) {
    parts[at] = partOf(items[at], at, peers[at], owns[at], depth + 1) ?? null;
  }
  return reused('array', NONE, parts, peer, own) ?? created('array', NONE, parts);
}

function objectOf(value: object, peer: Like, own: Like, depth: number): Tree {
  if (isTree(peer) && isFlatCopy(fieldsOf(value), peer)) return peer;
  const keys = Object.keys(value);
  const peers = partsNamed(keys, peer);
  const owns = own === peer ? peers : partsNamed(keys, own);
  const fields = fieldsOf(value);
  const all = keys.map((key, at) => partOf(fields[key], key, peers[at], owns[at], depth + 1));
  const parts = all.every(isPresent) ? all : all.filter(isPresent);
  const names = parts === all ? keys : keys.filter((_, at) => isPresent(all[at]));
  const equal = reused('object', names, parts, peer, own);
  if (equal) return equal;
  // Copy a proxy to a plain object first. Patches address fields by position, and a proxy may list
  // its keys in an order that the page's plain object cannot have.
  if (types.isProxy(value)) return objectOf({ ...value }, peer, own, depth);
  return created('object', names, parts);
}

/** Most objects of a long view are unchanged rows of primitives. This test allocates nothing. */
function isFlatCopy(
  fields: Readonly<Record<string, unknown>>,
  { type, names, parts }: Tree,
): boolean {
  let at = 0;
  for (const name in fields) {
    if (name !== names[at] || isTree(parts[at]) || fields[name] !== parts[at]) return false;
    // biome-ignore lint/suspicious/noPrototypeBuiltins: V8 removes this form from `for in`.
    if (!Object.prototype.hasOwnProperty.call(fields, name)) return false;
    at += 1;
  }
  return type === 'object' && at === names.length;
}

function isPresent(part: Like): part is Part {
  return part !== undefined;
}

function partsOf(like: Like): readonly Part[] {
  return isTree(like) ? like.parts : NONE;
}

function partsNamed(names: readonly string[], like: Like): readonly Like[] {
  if (!isTree(like) || areSame(names, like.names)) return partsOf(like);
  const byName = new Map(like.names.map((name, at) => [name, like.parts[at]]));
  return names.map((name) => byName.get(name));
}

function reused(
  type: Tree['type'],
  names: Tree['names'],
  parts: Tree['parts'],
  peer: Like,
  own?: Like,
): Tree | undefined {
  const isAlike = isTree(peer) && peer.type === type;
  if (isAlike && areSame(parts, peer.parts) && areSame(names, peer.names)) return peer;
  return own ? reused(type, names, parts, own) : undefined;
}

function created(type: Tree['type'], names: Tree['names'], parts: Tree['parts']): Tree {
  let length = 1;
  let bytes = TREE_BYTES;
  for (const name of names) {
    length += name.length + 3;
    bytes += sizeOf(name);
  }
  for (const part of parts) {
    if (typeof part === 'string') length += part.length + 3;
    else length += (isTree(part) ? part : String(part)).length + 1;
    bytes += isTree(part) ? sizeOf(null) + part.bytes : sizeOf(part);
  }
  return { type, names, parts, length, bytes, source: undefined, holders: 0 };
}

function areSame(some: readonly unknown[], others: readonly unknown[]): boolean {
  if (some.length !== others.length) return false;
  for (let at = 0; at < some.length; at += 1) if (some[at] !== others[at]) return false;
  return true;
}

export function areEqual(one: Like, other: Like): boolean {
  if (one === other) return true;
  if (!isTree(one) || !isTree(other) || one.length !== other.length) return false;
  return (
    one.type === other.type &&
    areSame(one.names, other.names) &&
    one.parts.every((part, at) => areEqual(part, other.parts[at]))
  );
}

export function serialized(part: Part): string {
  // The numbers of a tree are finite, so only a string needs the slower `JSON.stringify`.
  if (!isTree(part)) return typeof part === 'string' ? JSON.stringify(part) : `${part}`;
  if (part.type === 'json') return part.parts.join();
  const parts = part.parts.map(serialized);
  if (part.type === 'string') return parts.join();
  if (part.type === 'array') return `[${parts.join()}]`;
  return `{${part.names.map((name, at) => `${JSON.stringify(name)}:${parts[at]}`).join()}}`;
}

/** Serializes a view or an answer, and throws for an object that JSON turns into `{}`. */
export function jsonOf(shown: object): string {
  if (fieldsOf(shown).context instanceof CombinedContext) return jsonByField(shown);
  // A replacer makes `JSON.stringify` several times slower, and plain data needs none.
  if (isPlainData(shown, 0)) return JSON.stringify(shown);
  return JSON.stringify(shown, (name, value: unknown) => {
    const unfit = typeof value === 'bigint' ? 'a BigInt' : emptiedByJson(value);
    if (unfit === undefined) return value;
    const fault = `${preview(name)} is ${unfit}, which JSON cannot hold`;
    const remedy =
      'use an array, a string or a plain object in the view, the answer or the shared field';
    throw new InvalidWebOptionError(`${fault}: ${remedy}`);
  });
}

/** Serializes each field separately, so that all viewers can use one JSON of a shared field. */
function jsonByField(fields: object): string {
  const entries = Object.entries(fields).map(([name, part]) => {
    const entryOf = (value: unknown) => jsonOf({ [name]: value }).slice(1, -1);
    if (part instanceof CombinedContext) return `"${name}":${jsonByField(part.fields)}`;
    if (!(part instanceof SharedField)) return entryOf(part);
    part.json ??= entryOf(part.value);
    return part.json;
  });
  return `{${entries.filter(Boolean).join()}}`;
}

function isPlainData(value: unknown, depth: number): boolean {
  if (!isLiteral(value, depth)) return false;
  if (typeof value !== 'object' || value === null) return true;
  if (Array.isArray(value)) {
    for (const item of value) if (!isPlainData(item, depth + 1)) return false;
    return true;
  }
  const fields = value as Readonly<Record<string, unknown>>;
  for (const name in fields) if (!isPlainData(fields[name], depth + 1)) return false;
  return true;
}
