import { NO_LIMIT } from '../../codec/writer.ts';
import { hash64 } from '../../sharding/shards/hash.ts';
import type { RecordCodec } from './record-codec.ts';

/**
 * Hashes an event. Equal events get the same hash, even if their fields are in a different order.
 */
export function eventHash(event: object, codec: RecordCodec): string {
  const { high, low } = hash64(codec.contentOf(ordered(event), NO_LIMIT));
  return `${high.toString(16)}-${low.toString(16)}`;
}

function ordered(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(ordered);
  if (typeof value !== 'object' || value === null) return value;
  if (Object.getPrototypeOf(value) !== Object.prototype) return value;
  const entries = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(entries.map(([key, part]) => [key, ordered(part)]));
}
