/**
 * Replaces the simulated node in the quick search. It has no leases, routing or polls, and only
 * keeps the time.
 *
 * Work takes no time here, so that runs reach identical states and can reuse cached transitions.
 * The time that the simulated node would have spent is added up in `driftMs`. That sum decides the
 * order of timers that are close together, and lets a short delay fire between two moves, as it
 * does in the full simulation.
 */
import type { EntitiesOf } from '../../../durable/entity-types.ts';
import { type AnyKind, definitionOf } from '../../../durable/kind.ts';
import { isQueuedDue } from '../../../durable/record/due-times.ts';
import type { SentRow } from '../../../durable/store/entity-store.ts';
import { EXPLORE } from '../../../limits/explore.ts';
import { durationText } from '../../../support/durations.ts';
import { coarse } from '../core/keys.ts';
import type { NodeHost, RunNode } from '../core/node.ts';
import { entryOf } from '../core/trace.ts';
import type { Cell } from './cell.ts';
import { Dispatcher, type Graphs } from './dispatcher.ts';
import { drain, type Environment } from './environment.ts';
import { Handles } from './handles.ts';

export class BareNode implements RunNode {
  readonly hidesInbox = false;
  nowMs = 0;
  driftMs = 0;
  readonly #host: NodeHost;
  readonly #kinds: readonly AnyKind[];
  readonly #environment: Environment;
  readonly #dispatcher: Dispatcher;
  #handles: Handles;
  /** Set from the moment of a crash until the restart. */
  #crash: { readonly isLong: boolean } | null = null;
  /** The number of writes at which the current move counts as endless. */
  #maxWrites: number = EXPLORE.maxWritesPerMove;
  /** Whether the scenario has posted an event in the current move. Null while `start` runs. */
  #hasPosted: boolean | null = null;

  constructor(host: NodeHost, kinds: readonly AnyKind[], environment: Environment, graphs: Graphs) {
    this.#host = host;
    this.#kinds = kinds;
    this.#environment = environment;
    this.#dispatcher = new Dispatcher(host, environment, graphs, this);
    this.#handles = this.#newHandles();
  }

  get isDown(): boolean {
    return this.#crash !== null;
  }

  get idleMs(): number {
    let idleMs = Number.POSITIVE_INFINITY;
    for (const cell of this.#dispatcher.cells) idleMs = Math.min(idleMs, cell.idleMs(this.nowMs));
    return idleMs > this.leftMs ? Number.POSITIVE_INFINITY : idleMs;
  }

  get leftMs(): number {
    return Math.max(0, this.#host.endMs - this.nowMs);
  }

  get fingerprint(): string {
    let text = '';
    for (const cell of this.#dispatcher.cells) text += `${cell.fingerprint(this.nowMs)} `;
    return text + this.#dispatcher.permits.fingerprint(this.nowMs);
  }

  get timeprint(): number | null {
    const matters = this.#environment.traits.dated.size > 0 || Number.isFinite(this.#host.endMs);
    return matters ? coarse(this.nowMs) : null;
  }

  of(kind: string): EntitiesOf<AnyKind> {
    return this.#handles.of(kind);
  }

  async start(): Promise<void> {
    for (const kind of this.#kinds) {
      for (const key of definitionOf(kind).keepAwake) this.#dispatcher.cell(kind.name, key);
    }
    await this.#work();
  }

  async settle(value: unknown): Promise<unknown> {
    let isSettled = false;
    const settled = () => {
      isSettled = true;
    };
    Promise.resolve(value).then(settled, settled);
    await drain();
    await this.#work(() => isSettled);
    if (!isSettled) throw this.#environment.traits.fallBack('`start` waits for time to pass');
    return value;
  }

  async crash(isLong: boolean): Promise<boolean> {
    this.#crash = { isLong };
    return false;
  }

  stop(): void {}

  async runUntilIdle(): Promise<boolean> {
    const dispatcher = this.#dispatcher;
    this.#maxWrites = dispatcher.writes + EXPLORE.maxWritesPerMove;
    await drain();
    for (let before = -1; before !== dispatcher.writes || this.#crash;) {
      if (dispatcher.writes > this.#maxWrites) return false;
      before = dispatcher.writes;
      if (this.#crash) await this.#restart(this.#crash.isLong);
      await this.#work();
      this.driftMs += EXPLORE.quietMs;
      if (this.#dueCell()) await this.#work();
    }
    this.#hasPosted = false;
    this.#environment.assertUnchanged();
    return true;
  }

  async waitForWrite(awakeMs: number, isOver: () => boolean): Promise<boolean> {
    const before = this.#dispatcher.writes;
    const isDone = () => this.#dispatcher.writes !== before || isOver();
    if (awakeMs > 0) await this.#pass(Math.min(awakeMs, this.leftMs), isDone);
    if (isDone()) return true;
    if (!Number.isFinite(this.idleMs)) return false;
    await this.#pass(this.idleMs, isDone);
    return true;
  }

  approach(deadlineInMs: number): Promise<void> {
    const { writes } = this.#dispatcher;
    const { hasQueuedStep } = this.#host.stored;
    const hasPermit = () => hasQueuedStep && this.#dispatcher.writes !== writes;
    return this.#pass(deadlineInMs - EXPLORE.raceMs, hasPermit);
  }

  async deliver(rows: readonly SentRow[]): Promise<void> {
    this.#dispatcher.send(rows);
  }

  async #restart(isLong: boolean): Promise<void> {
    const dispatcher = this.#dispatcher;
    await dispatcher.crash();
    const downMs = isLong && Number.isFinite(this.idleMs) ? this.idleMs + 1_000 : 0;
    this.#handles.hasCrashed = true;
    this.#handles = this.#newHandles();
    this.#host.crashed();
    this.#crash = null;
    if (downMs > 0) {
      this.#host.trace.push(entryOf('time', `no process runs for ${durationText(downMs)}`));
      this.nowMs += downMs;
    }
    // A new process loads the due entities together, kind by kind, before it polls its inbox.
    const due = this.#kinds.flatMap(({ name }) =>
      dispatcher.cells.filter((cell) => cell.graph.kind.name === name && cell.isDue(this.nowMs)),
    );
    // Entities that only wait for a permit are loaded after the others.
    const queued = due.filter(({ state }) => isQueuedDue(state.disk.write?.due));
    const resumed = due.filter((cell) => !queued.includes(cell));
    dispatcher.hold = this.#host.restarting(resumed.map(({ id }) => id));
    for (const cell of [...resumed, ...queued])
      if (!dispatcher.hold?.(cell.id)) dispatcher.tick(cell);
    await this.#work();
    if (dispatcher.hold) {
      dispatcher.hold = null;
      await this.#work();
    }
    await this.#pass(EXPLORE.restartMs);
  }

  /**
   * Lets `ms` pass. It stops early after a crash, or after a timer that makes `isOver` return true.
   */
  async #pass(ms: number, isOver = () => false): Promise<void> {
    const endMs = this.nowMs + Math.max(0, ms);
    while (!this.#isStopped && !isOver()) {
      const cell = this.#earliest((each) => each.timerAtMs <= endMs);
      const grantAtMs = this.#dispatcher.permits.nextGrantAtMs;
      if (grantAtMs < (cell?.timerAtMs ?? endMs)) {
        this.nowMs = Math.max(this.nowMs, grantAtMs);
        await this.#work();
        continue;
      }
      if (cell === undefined) {
        this.nowMs = Math.max(this.nowMs, endMs);
        // Limit the accumulated drift, so that it does not make the next timer fire earlier than
        // `nowMs` says.
        const next = this.#earliest((each) => Number.isFinite(each.timerAtMs));
        if (next) this.driftMs = Math.min(this.driftMs, next.driftedTimerAtMs - next.timerAtMs);
        return;
      }
      this.#fire(cell);
      await this.#work();
    }
  }

  /** Processes all inputs, and the timers that are due. */
  async #work(isOver = () => false): Promise<void> {
    const isDone = () => this.#isStopped || isOver();
    for (;;) {
      await this.#dispatcher.work(isDone);
      const cell = isDone() ? undefined : this.#dueCell();
      if (cell === undefined) return;
      this.#fire(cell);
    }
  }

  get #isStopped(): boolean {
    return this.#crash !== null || this.#dispatcher.writes > this.#maxWrites;
  }

  #dueCell(): Cell | undefined {
    const { nowMs, driftMs } = this;
    return this.#earliest(
      (cell) => cell.timerAtMs < nowMs || cell.driftedTimerAtMs <= nowMs + driftMs,
    );
  }

  #earliest(isCandidate: (cell: Cell) => boolean): Cell | undefined {
    let first: Cell | undefined;
    for (const cell of this.#dispatcher.cells) {
      if (!isCandidate(cell) || this.#dispatcher.hold?.(cell.id)) continue;
      if (first === undefined || cell.driftedTimerAtMs < first.driftedTimerAtMs) first = cell;
    }
    return first;
  }

  #fire(cell: Cell): void {
    // On a real node, the date is already past the deadline when a delay fires, and a guard can
    // notice that. So a kind that reads the date gets its timer 1 ms late.
    const lateMs = Number(this.#environment.traits.dated.has(cell.graph.kind.name));
    const driftedMs = Math.max(this.nowMs + this.driftMs, cell.driftedTimerAtMs + lateMs);
    this.nowMs = Math.max(this.nowMs, cell.timerAtMs + lateMs);
    this.driftMs = driftedMs - this.nowMs;
    this.#dispatcher.tick(cell);
  }

  /**
   * Falls back to the full simulation if an action makes another call after a `post`. A `post`
   * takes no time here, whereas on a real node the next call may overtake its event, and a crash
   * may come between the two.
   */
  #noteCall(isPost: boolean): void {
    if (this.#hasPosted) this.#environment.traits.fallBack('an action makes a call after a post()');
    if (this.#hasPosted === false) this.#hasPosted = isPost;
  }

  #newHandles(): Handles {
    const dispatcher = this.#dispatcher;
    return new Handles(
      {
        call: (kind, key, call) => {
          this.#noteCall(false);
          return dispatcher.call(kind, key, call);
        },
        post: (row) => {
          this.#noteCall(true);
          dispatcher.send([row]);
        },
        dropped: this.#host.dropped,
      },
      this.#environment,
    );
  }
}
