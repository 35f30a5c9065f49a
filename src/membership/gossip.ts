/**
 * The gossip messages, in which nodes exchange their views (their lists of the cluster's nodes).
 *
 * A view travels in chunks. Each chunk covers a range of ids, so the receiver can see from one
 * chunk alone which entries the sender lacks.
 */
import type { Limits } from '../limits.ts';
import { chunked } from './chunks.ts';
import { isNodeId } from './node-id.ts';
import { compareClaims, type Retention, retentionMs, type View, type ViewEntry } from './view.ts';

export interface GossipEntry extends Pick<ViewEntry, 'incarnation' | 'state' | 'uid'> {
  readonly id: string;
  /**
   * How long ago the node went down or left, or 0 while it is alive. This is an age instead of a
   * timestamp, because the clocks of nodes differ.
   */
  readonly ageMs: number;
}

export interface GossipView {
  /** The chunk covers the ids with `after < id <= upTo`. Null: up to the last id. */
  readonly after: string;
  readonly upTo: string | null;
  /** Whether the receiver should answer with its newer or missing entries. */
  readonly pull: boolean;
  readonly entries: readonly GossipEntry[];
}

type GossipLimits = Retention & Pick<Limits, 'maxGossipEntries'>;

/** Keeps a chunk below one record of 64 KiB, even with ids of the greatest length. */
const MAX_CHUNK_BYTES = 49_152;
/** The bytes of an entry without its id: uid, incarnation, state, age and their headers. */
const ENTRY_BYTES = 48;

/** The whole view, in at least one chunk. */
export function wholeView(
  view: View,
  now: number,
  limits: GossipLimits,
  pull: boolean,
): GossipView[] {
  const entries = view.entries().filter((entry) => isGossiped(entry, now, limits));
  return ranges({ after: '', upTo: null, pull }, entries, now, limits);
}

/** The entries of this view which are newer than the chunk, or missing there. */
export function answersTo(
  view: View,
  chunk: GossipView,
  now: number,
  limits: GossipLimits,
): GossipView[] {
  const theirs = new Map(chunk.entries.map((entry) => [entry.id, entry]));
  const news = view.entries().filter((entry) => {
    if (entry.id <= chunk.after || (chunk.upTo !== null && entry.id > chunk.upTo)) return false;
    if (!isGossiped(entry, now, limits)) return false;
    const other = theirs.get(entry.id);
    // Ignore ages: they always differ by the transit time, so the answers would never end.
    return other === undefined || compareClaims(entry, other) > 0;
  });
  return news.length === 0 ? [] : ranges({ ...chunk, pull: false }, news, now, limits);
}

/** Validates and converts an entry. Returns null for one that no correct node would send. */
export function toViewEntry(entry: GossipEntry, now: number): ViewEntry | null {
  const { id, uid, incarnation, state, ageMs } = entry;
  if (!isNodeId(id) || uid === '') return null;
  if (!Number.isSafeInteger(incarnation) || incarnation < 0) return null;
  if (!Number.isFinite(ageMs) || ageMs < 0) return null;
  return { id, uid, incarnation, state, since: state === 'alive' ? 0 : now - ageMs };
}

export function toGossipEntry(entry: ViewEntry, now: number): GossipEntry {
  const { id, uid, incarnation, state, since } = entry;
  const ageMs = state === 'alive' ? 0 : Math.max(0, Math.floor(now - since));
  return { id, uid, incarnation, state, ageMs };
}

/**
 * Tombstones are gossiped only for the first half of their retention time. Otherwise they would be
 * sent back to nodes that have already removed them.
 */
function isGossiped(entry: ViewEntry, now: number, retention: Retention): boolean {
  return entry.state === 'alive' || now - entry.since <= retentionMs(entry.state, retention) / 2;
}

/** Divides a range of ids into at least one chunk. */
function ranges(
  { after, upTo, pull }: Omit<GossipView, 'entries'>,
  entries: readonly ViewEntry[],
  now: number,
  { maxGossipEntries }: GossipLimits,
): GossipView[] {
  const bytesOf = ({ id }: ViewEntry) => id.length + ENTRY_BYTES;
  const [first = [], ...rest] = chunked(entries, bytesOf, MAX_CHUNK_BYTES, maxGossipEntries);
  const groups = [first, ...rest];
  return groups.map((group, index) => ({
    after: groups[index - 1]?.at(-1)?.id ?? after,
    upTo: index === groups.length - 1 ? upTo : (group.at(-1)?.id ?? upTo),
    pull,
    entries: group.map((entry) => toGossipEntry(entry, now)),
  }));
}
