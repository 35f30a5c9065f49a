/** The strings that a node publishes about itself, such as its role or version. */
import { FIXED } from '../limits.ts';

export type Metadata = Readonly<Record<string, string>>;

export const NO_METADATA: Metadata = Object.freeze({});

type Entry = readonly [name: string, value: unknown];

/**
 * Metadata must not contain an unpaired surrogate, because a node of the oldest release closes the
 * session when it receives one.
 */
const UNPAIRED_SURROGATE = /\p{Surrogate}/u;

/** Returns frozen metadata, or the rule that the entries break. */
export function readMetadata(entries: readonly Entry[]): Metadata | string {
  const strings: [string, string][] = [];
  let bytes = 0;
  for (const [name, value] of entries) {
    if (name === '') return 'must not have an empty name';
    if (typeof value !== 'string') {
      return `must hold only strings: convert ${JSON.stringify(name)} with String()`;
    }
    if (UNPAIRED_SURROGATE.test(name) || UNPAIRED_SURROGATE.test(value)) {
      return `must not have an unpaired surrogate in ${JSON.stringify(name)}`;
    }
    strings.push([name, value]);
    bytes += Buffer.byteLength(name) + Buffer.byteLength(value);
  }
  if (bytes > FIXED.maxMetadataBytes) {
    return `must have at most ${FIXED.maxMetadataBytes} bytes of names and values, not ${bytes}`;
  }
  return Object.freeze(Object.fromEntries(strings));
}

/** One line for people, such as `role=gateway version=2`. */
export function metadataText(metadata: Metadata): string {
  const quoted = (text: string) => (/^[^\s"=]+$/.test(text) ? text : JSON.stringify(text));
  const pairs = Object.entries(metadata).map(([name, value]) => `${quoted(name)}=${quoted(value)}`);
  return pairs.join(' ');
}
