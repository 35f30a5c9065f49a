/**
 * One entity in one run of the quick search: its current state in its `EntityGraph`, and its
 * unfinished calls and attempts.
 */
import type { CallState } from '../../../durable/machine/attempts.ts';
import { coarse } from '../core/keys.ts';
import type { EntityGraph, EntityState } from './entity-graph.ts';
import type { Reply } from './signals.ts';

export interface OpenAttempt {
  readonly controller: AbortController;
  readonly call: CallState;
}

export class Cell {
  readonly id: string;
  readonly graph: EntityGraph;
  state: EntityState;
  /** When the entity got to its state. */
  sinceMs = 0;
  callers: (((reply: Reply) => void) | undefined)[] = [];
  attempts: (OpenAttempt | undefined)[] = [];
  /**
   * Maps the time of each timer and deadline to the node's `driftMs` at the moment when it was set.
   */
  readonly #drifts = new Map<number, number>();

  constructor(id: string, graph: EntityGraph) {
    this.id = id;
    this.graph = graph;
    this.state = graph.first;
  }

  get timerAtMs(): number {
    return this.sinceMs + this.state.timerMs;
  }

  /** When the timer would fire on a node whose work takes time. */
  get driftedTimerAtMs(): number {
    return this.timerAtMs + (this.#drifts.get(this.timerAtMs) ?? 0);
  }

  moveTo(state: EntityState, nowMs: number, driftMs: number): void {
    this.state = state;
    this.sinceMs = nowMs;
    for (const ms of state.times) {
      if (!this.#drifts.has(nowMs + ms)) this.#drifts.set(nowMs + ms, driftMs);
    }
  }

  /**
   * The time until the next stored deadline. The overdue deadlines of a halted entity are ignored,
   * since they do not fire.
   */
  idleMs(nowMs: number): number {
    const isHalted = Boolean(this.state.disk.write?.columns.halted);
    let idleMs = Number.POSITIVE_INFINITY;
    for (const ms of this.state.deadlinesMs) {
      const leftMs = this.sinceMs + ms - nowMs;
      if (leftMs > 0 || !isHalted) idleMs = Math.min(idleMs, leftMs);
    }
    return idleMs;
  }

  /** Whether the column `due` tells a new process to load the entity. */
  isDue(nowMs: number): boolean {
    const { disk, date } = this.state;
    const due = disk.write?.columns.halted ? null : (disk.write?.due ?? null);
    return due !== null && this.sinceMs + due - date <= nowMs;
  }

  fingerprint(nowMs: number): string {
    let text = `${this.id}=${this.state.shape}`;
    for (const ms of this.state.times) text += `,${coarse(this.sinceMs + ms - nowMs)}`;
    return text;
  }

  crash(isStored: boolean): void {
    this.state = this.graph.afterCrash(this.state, isStored);
    this.callers = [];
    this.attempts = [];
  }
}
