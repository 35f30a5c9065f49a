/**
 * Records the writes of a run, so that the stored state of each entity can be read without waking
 * it.
 */
import type { StateValue } from 'xstate';
import { withMatches } from '../../../actors/refs/matches.ts';
import { isDeferredQueue } from '../../../durable/record/deferred-queue.ts';
import { AT_ONCE, isQueuedDue } from '../../../durable/record/due-times.ts';
import type { EntityRecord, StoredActor } from '../../../durable/record/entity-record.ts';
import type { StoredReceipt, WriteRequest } from '../../../durable/store/entity-store.ts';
import { type Changes, changesOf, type Write } from './changes.ts';
import { envelopeOf, recordOf, stateOf } from './decode.ts';
import { formatState, formatValue } from './format.ts';
import { coarse, hashOf, keyOf } from './keys.ts';

interface Stored {
  readonly write: WriteRequest;
  /** Null for a deleted entity. */
  readonly record: EntityRecord | null;
  /** Whether `forgetAfterMs` has deleted the entity. */
  readonly hasExpired: boolean;
  /** The idempotency keys of the events that the entity has processed, with their expiry. */
  readonly receipts: readonly StoredReceipt[];
  /**
   * A hash of the deferred events that have overflowed from the record into the store, since that
   * overflow queue was last empty.
   */
  readonly queued: string;
  /** How many entities have had this key. */
  readonly generations: number;
  readonly revision: number;
  /** Caches the state in the form that invariants receive. It is computed on first use. */
  shown?: unknown;
}

const described = new WeakMap<Write, Changes>();

export class StoredEntities {
  /** The entity that made the latest write. */
  latest: string | null = null;
  readonly #entities = new Map<string, Stored>();
  /** The random id of each generation, and its number among the entities with its key. */
  readonly #generations = new Map<string, number>();

  /** Records a committed write. */
  add(write: Write): Changes {
    const { request } = write;
    const id = `${request.kind}/${request.key}`;
    const before = this.#entities.get(id);
    const record = request.body && recordOf(request.body);
    const isNew = record !== null && !this.#generations.has(record.life);
    const generations = (before?.generations ?? 0) + Number(isNew);
    if (isNew) this.#generations.set(record.life, generations);
    const receipts = [...(before?.receipts ?? []), ...request.once];
    const skipped = (before?.revision ?? 0) - (write.replaces ?? before?.revision ?? 0);
    const revision = record === null ? 0 : (request.columns.revision ?? 0) + skipped;
    const queued = record?.deferred?.queued ? withQueued(before?.queued ?? '', request) : '';
    // Of the writes that delete an entity, only an expiry has `erasesHistory` (`removalOf`).
    const hasExpired =
      record === null && (request.erasesHistory !== undefined || before?.hasExpired === true);
    this.#entities.set(id, {
      write: request,
      record,
      hasExpired,
      receipts,
      queued,
      generations,
      revision,
    });
    const changes = described.getOrInsertComputed(write, () =>
      changesOf(write, before?.write, this.normalize),
    );
    this.latest = changes.entity;
    return changes;
  }

  has(entity: string): boolean {
    return this.#entities.has(entity);
  }

  hasExpired(kind: string, key: string): boolean {
    return this.#entities.get(`${kind}/${key}`)?.hasExpired === true;
  }

  state(kind: string, key: string): unknown {
    const stored = this.#entities.get(`${kind}/${key}`);
    if (!stored?.write.body) return undefined;
    const { halted } = stored.write.columns;
    stored.shown ??= withMatches({
      ...stateOf(stored.write.body),
      revision: stored.revision,
      ...(halted !== null && { halted }),
    });
    return stored.shown;
  }

  /** How many attempts of the entity's step with this key do not count against `retries`. */
  uncounted(entity: string | null, key: string): number {
    const root = this.#entities.get(entity ?? '')?.record?.root;
    return root ? uncountedIn(root, key) : 0;
  }

  /** A line for each entity, with its state and context. */
  get summary(): string[] {
    return [...this.#entities].flatMap(([id, { record }]) => {
      if (record === null) return [];
      const { value, context } = record.root;
      const parts = [formatState(value as StateValue), formatValue(context)];
      return `${id}: ${parts.filter((part) => part !== '' && part !== '{}').join(', ')}`;
    });
  }

  /** The state value of each entity, in an order that does not depend on the run. */
  get states(): string {
    const states = this.writes.map(({ kind, columns }) => `${kind} ${columns.state}`);
    return states.sort().join();
  }

  /** The latest write of each entity. */
  get writes(): readonly WriteRequest[] {
    return Array.from(this.#entities.values(), ({ write }) => write);
  }

  get hasQueuedStep(): boolean {
    return this.writes.some(({ due }) => isQueuedDue(due));
  }

  /**
   * Removes the random generation ids from idempotency keys and from the keys of child entities,
   * which then are equal in all runs.
   */
  readonly normalize = (text: string): string => {
    let result = text;
    for (const [life, number] of this.#generations) {
      if (!result.includes(life)) continue;
      for (const sign of '/.') {
        result = result.replaceAll(sign + life, number === 1 ? '' : sign + number);
      }
    }
    return result;
  };

  /**
   * Everything that determines what the entities do next, for comparing states. Times are relative
   * to `now`, and rounded.
   */
  fingerprint(now: number): unknown {
    const sorted = [...this.#entities].sort(([a], [b]) => (a < b ? -1 : 1));
    return sorted.map(([id, { write, record, receipts, queued }]) => {
      if (record === null) return id;
      const { root, delays, deferred, effects, asks, counter } = record;
      return [
        [id, write.columns.halted !== null, counter, effects, withoutTimes(root)],
        (write.due ?? 0) > now && coarse((write.due ?? 0) - now),
        receipts.map(({ id, until }) => [id, coarse(until - now)]),
        delays.map(({ due, ...delay }) => [delay, coarse(due - now)]),
        deferred?.waiting.map(({ event, once }) => [event, once]),
        write.body && envelopeOf(write.body).outputs?.map(({ at: _, ...kept }) => kept),
        queued && [queued, deferred?.queued],
        asks.filter(({ answer }) => answer === null).map(({ back }) => back?.id),
      ];
    });
  }
}

function withQueued(hash: string, { sent = [] }: WriteRequest): string {
  const rows = sent.filter(({ kind }) => isDeferredQueue(kind));
  return rows.length === 0 ? hash : hashOf(keyOf([hash, rows]));
}

/** The dates at which a stored entity has work: its delays, its retries and its expiry. */
export function deadlinesOf({ body, due }: WriteRequest): number[] {
  const record = body && recordOf(body);
  const own = record ? [...record.delays.map((delay) => delay.due), ...retriesOf(record.root)] : [];
  // Values of `due` up to `AT_ONCE` are not dates, but markers for work in progress.
  return due !== null && due > AT_ONCE ? [...own, due] : own;
}

function uncountedIn({ key, step, children = {} }: StoredActor, wanted: string): number {
  if (key === wanted) return step?.uncounted ?? 0;
  const below = Object.values(children).map(({ snapshot }) => uncountedIn(snapshot, wanted));
  return Math.max(0, ...below);
}

function retriesOf({ step, children = {} }: StoredActor): number[] {
  const below = Object.values(children).flatMap(({ snapshot }) => retriesOf(snapshot));
  return step?.retryAt ? [step.retryAt, ...below] : below;
}

export function withoutTimes({ step, children = {}, ...actor }: StoredActor): unknown {
  const inner = Object.entries(children).map(([id, { snapshot }]) => [id, withoutTimes(snapshot)]);
  const { status, attempt, uncounted, hasAdvanced, progress } = step ?? {};
  return [actor, step && [status, attempt, uncounted, hasAdvanced, progress], inner];
}
