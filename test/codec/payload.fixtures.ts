import { expect } from 'vitest';
import type { Foreign } from '../../src/codec/foreign.ts';
import { payloadFault } from '../../src/codec/payload-fault.ts';
import { Reader } from '../../src/codec/reader.ts';
import { Writer } from '../../src/codec/writer.ts';

export class Badge {
  readonly number: number;
  constructor(number: number) {
    this.number = number;
  }
}

export const foreign: Foreign = {
  toParts: (value) => (value instanceof Badge ? [value.number] : null),
  fromParts: ([number]) => (typeof number === 'number' ? new Badge(number) : undefined),
};

export const reader = new Reader(foreign, () => 0);

export function written(value: unknown): Uint8Array {
  const writer = new Writer(foreign);
  writer.begin(0);
  writer.payload(value);
  return writer.finish(0);
}

export function read(bytes: Uint8Array): unknown {
  reader.begin(bytes);
  const value = reader.value();
  expect(reader.isAtEnd).toBe(true);
  return value;
}

/** Writes the value and reads it back. */
export function carried(value: unknown): unknown {
  return read(written(value));
}

function isRefused(value: unknown): boolean {
  try {
    written(value);
    return false;
  } catch {
    return true;
  }
}

export function faultOf(value: unknown): string {
  expect(isRefused(value)).toBe(true);
  const { path, reason } = payloadFault(value, foreign);
  return `${path} ${reason}`;
}

export function keyed(keys: number): Record<string, number> {
  return Object.fromEntries(
    Array.from({ length: keys }, (_, i) => [String.fromCharCode(97 + i), i]),
  );
}

export const values = [
  [1, 'a text that is longer than a head', new Uint8Array(300).fill(7), 'ž', -5, 1e300],
  { key: { inner: new Uint8Array(70).fill(1) }, 'a longer key': new Map([[1, new Set(['x'])]]) },
  [new Error('x', { cause: 2n ** 70n }), new Date(5), null, undefined, true],
  [new Set([1, 2, 3]), 7, 8, 9, 10, 11, 12, 13, 14, 15, 16],
  [new Map([['id', 1]]), new Error('m', { cause: 5 }), 'some text behind it'],
];
