/**
 * Lists the running instances of a machine in pages, ordered by how long they are in their state.
 */
import { plannedBy } from '../xstate/systems.ts';
import { type Instance, instanceOf } from './instance.ts';
import type { MachineRecord } from './machine-record.ts';
import type { StateRecord, Visit } from './visits.ts';

export interface InstanceFilter {
  /** The id of a state, or its last segments. Null matches any state. */
  readonly state: string | null;
  readonly olderThanMs: number;
  /** A substring of the key. */
  readonly text: string | null;
  readonly isHalted: boolean;
  /** The cursor `next` of the previous page. */
  readonly after: string | null;
  readonly limit: number;
}

export interface InstanceRow {
  readonly key: string;
  /** The node that runs the instance, or would wake it. */
  readonly node: string | null;
  /** The innermost states, such as `paying.authorizing`. Commas separate parallel regions. */
  readonly state: string;
  /** When the instance entered the state, in milliseconds since 1970. */
  readonly since: number;
  /** When the next delay is due, or null without one. */
  readonly due: number | null;
  /** Why an entity has halted, or null. */
  readonly halted: string | null;
  /** The step and the error of a failed job, in a list that selects such jobs. */
  readonly failure?: string;
  /** Set for an entity whose only work is steps that wait for a permit. */
  readonly isQueued?: true;
  /** The status of an active entity of a kind with steps. */
  readonly activity?: 'queued' | 'running' | 'delayed';
}

export interface InstanceRows {
  /** Each row has the cursor at which a page after it begins. */
  readonly rows: readonly (readonly [row: InstanceRow, cursor: string])[];
  /** Null after the last page. */
  readonly next: string | null;
}

/** A full page of the longest keys fits into a message. */
export const MAX_ROWS = 200;
/** The instances that one page examines, so that a search for a rare key cannot block the node. */
const MAX_LOOKS = 20_000;

/** Whether `wanted` names the state with this id: in full, or by its last segments. */
export function isMeant(id: string, wanted: string): boolean {
  return id === wanted || id.endsWith(`.${wanted}`);
}

/** Returns one page. `offset` converts the record's monotonic times to wall-clock time. */
export function listInstances(
  record: MachineRecord,
  node: string,
  offset: number,
  { state, olderThanMs, text, isHalted, after, limit }: InstanceFilter,
): InstanceRows {
  const rows: [InstanceRow, string][] = [];
  const wanted = [...record.states.values()].filter(({ id, isInnermost }) =>
    state === null ? isInnermost : isMeant(id, state),
  );
  const from = Number(after ?? 0);
  const before = olderThanMs > 0 ? record.now() - olderThanMs : Number.POSITIVE_INFINITY;
  let looks = 0;
  // Only entities halt, and those are listed from their store.
  for (const visit of isHalted ? [] : byAge(wanted, from)) {
    if (visit.since > before) break;
    if (visit.number <= from) continue;
    looks += 1;
    const instance = instanceOf(visit);
    const isFirst =
      instance?.position?.states.find((each) => wanted.includes(each)) === visit.state;
    if (instance && isFirst && (text === null || String(instance.key).includes(text))) {
      rows.push([rowOf(instance, node, visit.since + offset), String(visit.number)]);
    }
    if (rows.length >= limit || looks >= MAX_LOOKS) return { rows, next: String(visit.number) };
  }
  return { rows, next: null };
}

export function rowOf(instance: Instance, node: string, since: number): InstanceRow {
  const [next] = plannedBy(instance.actor);
  return {
    key: String(instance.key),
    node,
    state: instance.position?.text ?? '',
    since: Math.round(since),
    due: next?.due ?? null,
    halted: null,
  };
}

/** The visits to these states after the cursor `from`, oldest first. */
function* byAge(states: readonly StateRecord[], from: number): Generator<Visit> {
  const next = states.flatMap((state) => state.after(from) ?? []);
  while (next.length > 0) {
    let first = 0;
    for (const [at, { number }] of next.entries()) {
      if (number < (next[first]?.number ?? 0)) first = at;
    }
    const visit = next[first];
    if (!visit) return;
    if (visit.newer) next[first] = visit.newer;
    else next.splice(first, 1);
    yield visit;
  }
}
