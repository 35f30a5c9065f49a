/**
 * The refused calls of programs, until the next write of their entity stores them. A refusal needs
 * no write of its own. But its answer may get lost while later calls change the state, and the
 * repeated call must not run behind those.
 */
import { LRUCache } from 'lru-cache';
import type { EntityErrorReason } from '../../errors/durable.ts';
import { textOf } from '../../errors/short-text.ts';
import type { Refusal } from '../executor/execution.ts';
import { isPersistent } from '../record/request-id.ts';
import type { Entry } from './queue.ts';

/** Of a node, some 200 bytes each. Most are acknowledged with the next call. */
const MAX_REFUSALS = 100_000;
/** Of one entity, which one write has to carry. Only one that cannot write has so many. */
const MAX_OF_ENTITY = 10_000;
/** So many of one entity get a write of their own. */
const WORTH_A_WRITE = 1_000;

export interface RefusedCall {
  readonly callId: string;
  /** Milliseconds since 1970. The caller does not repeat the call after this time. */
  readonly until: number;
  readonly reason: EntityErrorReason;
  readonly cause: string;
}

/** One for all entities of a store, since an entity may sleep between two calls. */
export class Refusals {
  /** By `kind/key`, and then by the id of the call. Made with the first refusal. */
  #entities: LRUCache<string, Map<string, RefusedCall>> | null = null;

  add(entity: string, call: RefusedCall): void {
    this.#entities ??= new LRUCache({ maxSize: MAX_REFUSALS });
    const calls = this.#entities.get(entity) ?? new Map<string, RefusedCall>();
    const [oldest] = calls.keys();
    if (oldest !== undefined && calls.size >= MAX_OF_ENTITY) calls.delete(oldest);
    // The cache takes a new size only with a new entry.
    this.#entities.delete(entity);
    this.#entities.set(entity, calls.set(call.callId, call), { size: calls.size });
  }

  of(entity: string): readonly RefusedCall[] {
    return [...(this.#entities?.get(entity)?.values() ?? [])];
  }

  needWrite(entity: string): boolean {
    return (this.#entities?.get(entity)?.size ?? 0) >= WORTH_A_WRITE;
  }

  /** The store has these, or their callers have the answers. */
  remove(entity: string, callIds: readonly string[]): void {
    const calls = this.#entities?.get(entity);
    if (calls === undefined) return;
    for (const callId of callIds) calls.delete(callId);
    if (calls.size === 0) this.#entities?.delete(entity);
  }
}

/** `isSure`: the receipts were looked up, so a repeated call has not run before either. */
export function refusedCalls(
  entries: readonly Entry[],
  { reason, cause }: Refusal,
  isSure: boolean,
): readonly RefusedCall[] {
  return entries.flatMap(({ request, delivered, isRepeated }) => {
    // A node of format 1 repeats its messages on purpose.
    if (request.type !== 'event' || isPersistent(request.callId)) return [];
    if (!isSure && (isRepeated || delivered !== 'no')) return [];
    return { callId: request.callId, until: request.until, reason, cause: textOf(cause ?? reason) };
  });
}
