/** Validates the arguments of calls to rooms, with the error that entities throw for them. */
import { isServiceCall, isSignal } from '../actors/association/deadlines.ts';
import { InvalidEntityOptionError } from '../errors/durable.ts';
import { keyFault } from '../errors/key-fault.ts';
import { unknownName } from '../errors/unknown-name.ts';
import { preview } from '../errors.ts';
import { isPlain } from '../fields.ts';
import { LISTS } from '../limits/durable.ts';
import type { Query } from './protocol.ts';

export function checkedKey(key: string): string {
  const fault = keyFault(key);
  if (fault !== null) throw new InvalidEntityOptionError(`a key ${fault}`);
  return key;
}

export function checkAskOptions(options: unknown, ...others: readonly string[]): void {
  const { timeoutMs, signal } = checkedFields('the options', options, [
    'timeoutMs',
    'signal',
    ...others,
    ...(isServiceCall(options) ? ['meta'] : []),
  ]);
  if (timeoutMs !== undefined && !(typeof timeoutMs === 'number' && timeoutMs > 0)) {
    throw mustBe('timeoutMs', 'a positive number', timeoutMs);
  }
  if (signal !== undefined && !(signal && isSignal(signal as AbortSignal)))
    throw mustBe('signal', 'an AbortSignal', signal);
}

export function checkedQuery(query: unknown): Omit<Query, 'shards'> {
  const fields = checkedFields('the query', query, ['in', 'after', 'limit']);
  const { in: given, after = '', limit = LISTS.pageItems } = fields;
  const states = given === undefined ? [] : [given].flat();
  if (!states.every((state) => typeof state === 'string') || (given && states.length === 0)) {
    throw mustBe('in', "a state such as 'open.bidding', or a list of states", given);
  }
  if (typeof after !== 'string') throw mustBe('after', 'a key', after);
  if (!Number.isInteger(limit) || Number(limit) < 1 || Number(limit) > LISTS.maxPageItems) {
    throw mustBe('limit', `a whole number from 1 to ${LISTS.maxPageItems}`, limit);
  }
  return { states, after, limit: Number(limit) };
}

function checkedFields(subject: string, value: unknown, known: readonly string[]) {
  if (!isPlain(value)) throw mustBe(subject, 'an object', value);
  const unknown = unknownName(Object.keys(value), known);
  if (unknown) throw new InvalidEntityOptionError(`a call to rooms has an ${unknown}`);
  return value;
}

function mustBe(name: string, rule: string, value: unknown): Error {
  return new InvalidEntityOptionError(`${name} must be ${rule}, got ${preview(value)}`);
}
