/** The difference between two views of one caller, as the JSON of a `Patch`. */
import { WEB } from '../../limits/web.ts';
import { areEqual, isTree, type Part, serialized, type Tree } from './json-tree.ts';

type Splice = readonly [removed: number, added: number];

/** Returns the splice that aligns two containers at these positions, if they need one. */
type Align = (old: number, next: number) => Splice | undefined;

/**
 * Caches patches by their new and old tree, so that viewers with the same two trees share the work.
 * An entry is garbage-collected with either tree.
 */
const known = new WeakMap<Tree, WeakMap<Tree, string>>();

/**
 * Returns the JSON of the patch from `before` to `after`, or an empty string if they are equal. The
 * result depends only on the content of these two values.
 */
export function changeOf(before: Part, after: Part): string {
  if (before === after) return '';
  const old = stringIn(before);
  const next = stringIn(after);
  if (old !== undefined && next?.startsWith(old)) {
    return next === old ? '' : JSON.stringify(next.slice(old.length));
  }
  if (!isContainer(before) || !isContainer(after) || before.type !== after.type) {
    return areEqual(before, after) ? '' : `[${serialized(after)}]`;
  }
  const cached = known.get(after)?.get(before);
  if (cached !== undefined) return cached;
  const patch = patchBetween(before, after);
  const change = patch.length > after.length + 2 ? `[${serialized(after)}]` : patch;
  if (after.parts.length >= WEB.cachedParts) known.set(after, new WeakMap([[before, change]]));
  return change;
}

function stringIn(part: Part): string | undefined {
  const value = isTree(part) && part.type === 'string' ? part.parts[0] : part;
  return typeof value === 'string' ? value : undefined;
}

function isContainer(part: Part): part is Tree {
  return isTree(part) && (part.type === 'object' || part.type === 'array');
}

/**
 * Builds the patch between two arrays or two objects. It consists of splices, from left to right,
 * followed by patches of the remaining parts.
 */
function patchBetween(before: Tree, after: Tree): string {
  const align = after.type === 'array' ? byContent(before, after) : byName(before, after);
  const splices: string[] = [];
  const changes: string[] = [];
  for (let old = 0, next = 0; old < before.parts.length || next < after.parts.length;) {
    const from = before.parts[old];
    const to = after.parts[next];
    if (from === to && (after.type === 'array' || before.names[old] === after.names[next])) {
      old += 1;
      next += 1;
      continue;
    }
    const splice: Splice | undefined =
      from === undefined || to === undefined
        ? [before.parts.length - old, after.parts.length - next]
        : align(old, next);
    if (splice) splices.push(`[${next},${splice[0]},[${addedTo(after, next, splice[1])}],`);
    else {
      const change = changeOf(from ?? null, to ?? null);
      if (change) changes.push(`${JSON.stringify(after.names[next] ?? `${next}`)}:${change}`);
    }
    old += splice?.[0] ?? 1;
    next += splice?.[1] ?? 1;
  }
  if (splices.length + changes.length === 0) return '';
  return `${splices.join('')}{${changes.join()}}${']'.repeat(splices.length)}`;
}

/** The items of an array, or the entries of an object. */
function addedTo({ type, names, parts }: Tree, at: number, count: number): string {
  const added = parts.slice(at, at + count).map(serialized);
  if (type === 'array') return added.join();
  return added.map((json, n) => `[${JSON.stringify(names[at + n])},${json}]`).join();
}

/** Looks for removed or inserted items. A poor match only makes the patch longer. */
function byContent({ parts: before }: Tree, { parts: after }: Tree): Align {
  let searches = 0;
  // Require two equal items in a row, because a single match is often a coincidence, as in a list
  // of small numbers.
  const meet = (old: number, next: number) =>
    old < before.length &&
    areEqual(before[old], after[next]) &&
    areEqual(before[old + 1], after[next + 1]);
  return (old, next) => {
    if (searches >= WEB.maxSplices || areEqual(before[old], after[next])) return undefined;
    searches += 1;
    for (let by = 1; by <= Math.min(WEB.maxShift, before.length); by += 1) {
      if (meet(old + by, next + by)) return undefined;
      if (meet(old + by, next)) return [by, 0];
      if (meet(old, next + by)) return [0, by];
    }
    const growth = after.length - next - (before.length - old);
    const [removed, added] = [Math.max(0, -growth), Math.max(0, growth)];
    return meet(old + removed, next + added) ? [removed, added] : undefined;
  };
}

/**
 * Aligns the fields of two objects by name. Each splice ends at a field that both have, so that the
 * patched object in the page has the same order of keys, even though JavaScript sorts integer keys.
 */
function byName({ names: before }: Tree, { names: after }: Tree): Align {
  let searches = 0;
  return (old, next) => {
    if (before[old] === after[next]) return undefined;
    searches += 1;
    const removed = countUntilCommon(before.slice(old), new Set(after));
    const added = countUntilCommon(after.slice(next), new Set(before));
    const isAligned = searches <= WEB.maxSplices && before[old + removed] === after[next + added];
    return isAligned ? [removed, added] : [before.length - old, after.length - next];
  };
}

function countUntilCommon(names: readonly string[], others: ReadonlySet<string>): number {
  const at = names.findIndex((name) => others.has(name));
  return at < 0 ? names.length : at;
}
