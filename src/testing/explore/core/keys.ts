/** Turns values into strings by which states are compared. */
import { hash } from 'node:crypto';
import { temporalParts } from '../../../codec/temporal-parts.ts';
import { nestedFieldsOf } from '../../../errors/nested.ts';
import { EXPLORE } from '../../../limits/explore.ts';
import { serialize } from './format.ts';

export function hashOf(text: string): string {
  return hash('sha256', text);
}

/** Rounds a time, for comparing states. */
export function coarse(ms: number): number {
  return Math.round(ms / EXPLORE.timeGrainMs);
}

/**
 * Returns a string that differs for different values. It handles plain data itself, which is
 * several times as fast as `serialize`, and calls `serialize` for everything else.
 */
export function keyOf(value: unknown, ancestors: object[] = []): string {
  if (typeof value === 'string') return `"${value.length}:${value}`;
  if (typeof value === 'number' || typeof value === 'boolean' || value == null) return `${value}`;
  if (typeof value !== 'object') return serialize(value);
  if (ancestors.includes(value)) return `^${ancestors.indexOf(value)}`;
  ancestors.push(value);
  const key = objectKeyOf(value, ancestors);
  ancestors.pop();
  return key;
}

function objectKeyOf(value: object, ancestors: object[]): string {
  const prototype = Object.getPrototypeOf(value);
  if (prototype === Object.prototype) return fieldsKeyOf(value, ancestors);
  if (Array.isArray(value)) return itemsKeyOf(value, ancestors);
  if (prototype === Map.prototype) return `M${itemsKeyOf(value as Set<unknown>, ancestors)}`;
  if (prototype === Set.prototype) return `S${itemsKeyOf(value as Set<unknown>, ancestors)}`;
  if (value instanceof Uint8Array) return `B${keyOf(Buffer.from(value).toString('latin1'))}`;
  const temporal = temporalParts(value);
  if (temporal) return `T${temporal.join()}`;
  if (!(value instanceof Error)) return serialize(value);
  const { constructor: type, name, message, cause } = value;
  const parts = [type.name, name, message, cause, nestedFieldsOf(value)];
  return itemsKeyOf(parts, ancestors) + fieldsKeyOf(value, ancestors);
}

function itemsKeyOf(items: Iterable<unknown>, ancestors: object[]): string {
  let key = '[';
  for (const item of items) key += `${keyOf(item, ancestors)},`;
  return `${key}]`;
}

function fieldsKeyOf(value: object, ancestors: object[]): string {
  let key = '{';
  for (const name in value) key += `${name}:${keyOf(Reflect.get(value, name), ancestors)},`;
  return `${key}}`;
}
