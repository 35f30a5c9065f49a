/**
 * The queues for permits in one run of the quick search. They use the same queue class as a node,
 * and `Quota` decides when a permit is free.
 */
import { type Queued, TicketQueue } from '../../../durable/machine/ticket-queue.ts';
import type { StoredActor } from '../../../durable/record/entity-record.ts';
import { recordOf } from '../core/decode.ts';
import { keyOf } from '../core/keys.ts';
import type { Cell } from './cell.ts';
import { Quota, type Use } from './quota.ts';
import type { PermitOutput, PermitRequest, Taken } from './signals.ts';

interface Semaphore {
  readonly quota: Quota;
  queue: TicketQueue<Place>;
}

/** An attempt that waits for a permit, or has one. Its `queuedAt` is a rank, and not a date. */
export interface Place extends Queued {
  readonly cell: Cell;
  readonly slot: number;
  readonly request: PermitRequest;
  readonly semaphore: Semaphore;
  use: Use | null;
}

const idOf = (cell: Cell, path: string) => `${cell.id} ${path}`;

/**
 * Whether the semaphore belongs to a step's `concurrency`. Unlike that of a limit, it has no state
 * in the store.
 */
export const isLocal = (semaphore: string | number) => typeof semaphore === 'number';

export class RunPermits {
  readonly #semaphores = new Map<string | number, Semaphore>();
  readonly #places = new Set<Place>();
  /** The latest request for a permit of each step. */
  readonly #latest = new Map<string, Place>();
  /**
   * The queue positions that steps had stored before a crash, and get back when they request their
   * permits again.
   */
  readonly #kept = new Map<string, Place>();
  #ranks = 0;

  /** When the next waiting attempt gets its permit, unless an attempt ends earlier. */
  get nextGrantAtMs(): number {
    let atMs = Number.POSITIVE_INFINITY;
    for (const { queue, quota } of this.#semaphores.values()) {
      for (const [group] of queue.lanes()) atMs = Math.min(atMs, quota.roomAtMs(group));
    }
    return atMs;
  }

  has(place: Place): boolean {
    return this.#places.has(place);
  }

  takenBeside(cell: Cell): Taken {
    if (this.#places.size === 0) return [];
    const counts = new Map<number, number>();
    for (const { cell: holder, request } of this.#places) {
      const id = request.semaphore;
      if (holder !== cell && isLocal(id)) counts.set(id, (counts.get(id) ?? 0) + 1);
    }
    return [...counts];
  }

  apply(cell: Cell, output: PermitOutput, nowMs: number): void {
    if (output.type === 'enter') return this.#enter(cell, output.slot, output.request, nowMs);
    const place = [...this.#places].find((each) => each.cell === cell && each.slot === output.slot);
    if (place === undefined) return;
    const { use, semaphore } = place;
    if (output.type === 'leave') {
      this.#places.delete(place);
      if (use) semaphore.quota.release(use, output.pauseMs, nowMs);
      else semaphore.queue.remove(place);
    } else if (use) use.startsAtMs = nowMs;
  }

  /** Grants the free permits, and returns the requests that have got one. */
  grant(nowMs: number, onlyLocal: boolean): readonly Place[] {
    const granted: Place[] = [];
    for (const [id, { queue, quota }] of this.#semaphores) {
      if (onlyLocal && !isLocal(id)) continue;
      while (queue.size > 0) {
        const lane = [...queue.lanes()].find(([group]) => quota.roomAtMs(group) <= nowMs);
        const place = lane && queue.take(lane[0]);
        if (place === undefined) break;
        place.use = quota.grant(place.group);
        granted.push(place);
      }
    }
    return granted;
  }

  /** The permits of a limit outlive their process, and those of `concurrency` do not. */
  crashed(): void {
    this.#places.clear();
    this.#kept.clear();
    for (const [id, place] of this.#latest) if (isStored(place)) this.#kept.set(id, place);
    for (const [id, semaphore] of this.#semaphores) {
      semaphore.queue = new TicketQueue();
      if (isLocal(id)) this.#semaphores.delete(id);
      else semaphore.quota.crashed();
    }
  }

  fingerprint(nowMs: number): string {
    if (this.#latest.size === 0) return '';
    const places = [...this.#places, ...this.#kept.values()].sort(
      (a, b) => a.queuedAt - b.queuedAt,
    );
    return keyOf([
      places.map(({ cell, request }) => idOf(cell, request.path)),
      [...this.#semaphores].map(([id, { queue, quota }]) => [
        id,
        [...queue.lanes()],
        quota.fingerprint(nowMs),
      ]),
    ]);
  }

  #enter(cell: Cell, slot: number, request: PermitRequest, nowMs: number): void {
    const { group, priority, rules, isGranted } = request;
    const id = idOf(cell, request.path);
    const semaphore = this.#semaphores.get(request.semaphore) ?? {
      quota: new Quota(),
      queue: new TicketQueue<Place>(),
    };
    this.#semaphores.set(request.semaphore, semaphore);
    semaphore.quota.request(rules, nowMs);
    this.#ranks += 1;
    const position = { group, priority, queuedAt: this.#kept.get(id)?.queuedAt ?? this.#ranks };
    const use = isGranted ? semaphore.quota.grant(group) : null;
    const place = { ...position, arrival: 0, index: -1, cell, slot, request, semaphore, use };
    this.#kept.delete(id);
    this.#latest.set(id, place);
    this.#places.add(place);
    if (!isGranted) semaphore.queue.add(place);
  }
}

/** Whether the entity's record has the step's position in the queue. */
function isStored({ cell, request }: Place): boolean {
  const body = cell.state.disk.write?.body;
  let actor: StoredActor | undefined = body ? recordOf(body).root : undefined;
  for (const id of JSON.parse(request.path) ?? []) actor = actor?.children?.[id]?.snapshot;
  return actor?.step?.queuedAt !== undefined;
}
