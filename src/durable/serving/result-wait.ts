/**
 * Answers `result()` on the node that owns the entity. It reads the entity's record, unless the
 * entity is running here, and then waits for this node to write the final state. The wait neither
 * loads the entity nor keeps it in memory.
 */
import { fieldsOf } from '../../fields.ts';
import type { EntityHost } from '../entity/host/entity-host.ts';
import { shardOf } from '../entity/kind/shard-of.ts';
import { failed, MOVED, type Outcome } from '../entity/requests/outcome.ts';
import { type ShownState, shownState } from '../entity/storage/shown-state.ts';
import type { StoredEntity } from '../entity/storage/stored-entity.ts';
import type { EntityTable } from '../scheduler/entity-table.ts';

export interface ResultHost extends Pick<EntityHost, 'form' | 'envelopes'> {
  readonly table: EntityTable;
}

export interface ResultWait {
  readonly kind: string;
  readonly key: string;
  readonly limitMs: number;
  /**
   * Called if the entity exists and has not ended. It sends the entity's generation id to the
   * calling node, which can then detect if the entity is deleted and created again.
   */
  found(generation: string | null): void;
}

/** A reply without a value. It means "no result yet", and makes the calling node poll again. */
const AGAIN: Outcome = { type: 'answer', value: undefined };

/**
 * Waits up to `call.limitMs` for the entity to end. If it has finished, the reply's value is `{
 * life, output }`. `life` is the generation id, which changes if the entity is deleted and created
 * again.
 */
export async function waitForResult(host: ResultHost, call: ResultWait): Promise<Outcome> {
  const { table } = host;
  const { kind, key, limitMs } = call;
  let isMissing = false;
  const isWanted = (record: StoredEntity) => isMissing || mayHaveEnded(record);
  const watch = table.watchers.watch(kind, shardOf(key), key, limitMs, isWanted);
  let generation = table.activeGeneration(kind, key);
  let outcome: Outcome | null = null;
  if (generation !== null) call.found(generation);
  else {
    const present = await table.read(kind, key);
    outcome = endIn(present);
    if (outcome === null && present.type === 'state') {
      isMissing = present.state === undefined;
      if (isMissing) outcome = outcomeOfMissing(host, call);
      else call.found(present.generation);
      generation = present.generation;
    }
  }
  if (outcome !== null) watch.cancel();
  // Prefer the result from `watch` over `outcome`. If the entity finished and was deleted during
  // the reads above, `outcome` only says that it is missing, but `watch` has seen its final state.
  const next = await watch.next;
  // A creation may have replaced the entity during the read. `watch` has then seen the old one.
  const isOther = next?.type === 'state' && generation !== null && next.generation !== generation;
  return (next && !isOther ? endIn(next) : null) ?? outcome ?? AGAIN;
}

/**
 * A quick filter that avoids decoding the record: false if the status column shows that the entity
 * is still active. True is not conclusive: only the decoded record shows whether it has ended.
 */
function mayHaveEnded({ row }: StoredEntity): boolean {
  return row?.columns.status !== 'active';
}

/**
 * The reply to `result()` for this state: the output if the entity has finished, or a failure if it
 * has halted or could not be read. Null if the entity is still active, or does not exist.
 */
function endIn(shown: ShownState | Outcome): Outcome | null {
  if (shown.type !== 'state') return shown;
  const { status, output, halted } = fieldsOf(shown.state);
  if (status === 'done') return { type: 'answer', value: { life: shown.generation, output } };
  if (typeof halted !== 'string') return null;
  return failed(shown.isUnreadable ? 'unreadable' : 'halted', 'no', new Error(halted));
}

/**
 * Decides how to answer `result()` for a key that has no record. Returns null if the call should
 * keep waiting, because the entity is about to start by itself.
 */
function outcomeOfMissing(host: ResultHost, call: ResultWait): Outcome | null {
  const { table } = host;
  const { key } = call;
  const kind = table.kindOf(call.kind);
  if (kind === undefined) return MOVED;
  if (kind.keepAwake.has(key)) return null;
  const ending = table.watchers.endings.get(kind.name, key);
  return (ending && endIn(shownState(ending, kind, host))) ?? failed('not_found', 'no', undefined);
}
