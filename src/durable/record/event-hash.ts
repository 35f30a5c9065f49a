import { hash64 } from '../../sharding/shards/hash.ts';
import type { RecordCodec } from './record-codec.ts';

/** A hash of an event, the same for equal events whatever the order of their fields. */
export function eventHash(event: object, codec: RecordCodec): string {
  const { high, low } = hash64(codec.writeAsMessage(ordered(event)));
  return `${high.toString(16)}-${low.toString(16)}`;
}

function ordered(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(ordered);
  if (typeof value !== 'object' || value === null) return value;
  if (Object.getPrototypeOf(value) !== Object.prototype) return value;
  const entries = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(entries.map(([key, part]) => [key, ordered(part)]));
}
