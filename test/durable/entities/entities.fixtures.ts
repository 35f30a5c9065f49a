import type { EntityError } from '../../../src/durable/index.ts';
import { counter } from './machines.ts';

export const IDLE_MS = 400;
export const counters = () => [{ name: 'counters', machine: counter, idleMs: IDLE_MS }];
export const add = (number: number) => ({ type: 'add', number }) as const;

/** What a promise rejects with. */
export function failure(promise: Promise<unknown>): Promise<EntityError> {
  return promise.then(
    (value) => Promise.reject(new Error(`resolved to ${value}`)),
    (error) => error,
  );
}
