/** Passes inputs to the entities of one run in the order of their arrival, and acts on outputs. */
import type { StepArgs } from '../../../durable/machine/attempts.ts';
import type { SentRow } from '../../../durable/store/entity-store.ts';
import { EXPLORE } from '../../../limits/explore.ts';
import { keyOf } from '../core/keys.ts';
import type { NodeHost } from '../core/node.ts';
import type { Hold } from '../core/restart-order.ts';
import { Cell, type OpenAttempt } from './cell.ts';
import type { EntityGraph } from './entity-graph.ts';
import { drain, type Environment } from './environment.ts';
import { isLocal, type Place, RunPermits } from './run-permits.ts';
import {
  type AttemptStart,
  type Call,
  freeSlot,
  type Input,
  type Output,
  type Reply,
} from './signals.ts';

/** Returns the graph of an entity, or undefined if the scenario lacks its kind. */
export type Graphs = (kind: string, key: string) => EntityGraph | undefined;

type Task = { readonly cell: Cell } & (
  | { readonly type: 'commit' | 'tick' }
  | { readonly type: 'grant'; readonly place: Place }
  | { readonly type: 'rows'; readonly rows: readonly SentRow[] }
  | { readonly type: 'call'; readonly call: Call; settle(reply: Reply): void }
  | {
      readonly type: 'result';
      readonly attempt: OpenAttempt;
      readonly input: Input & { slot: number };
    }
);

export interface Time {
  nowMs: number;
  driftMs: number;
  /** True from a crash until the restart. */
  readonly isDown: boolean;
}

export class Dispatcher {
  /** Sorted by id. */
  readonly cells: Cell[] = [];
  readonly permits = new RunPermits();
  writes = 0;
  /** Selects the entities whose inputs have to wait, during a restart. */
  hold: Hold | null = null;
  readonly #host: NodeHost;
  readonly #environment: Environment;
  readonly #graphs: Graphs;
  readonly #time: Time;
  #tasks: Task[] = [];
  #inputs = 0;
  /** Whether a machine has read the current date. */
  #isDateRead = false;

  constructor(host: NodeHost, environment: Environment, graphs: Graphs, time: Time) {
    this.#host = host;
    this.#environment = environment;
    this.#graphs = graphs;
    this.#time = time;
  }

  /** Undefined for a kind that the scenario lacks, which the run reports. */
  cell(kind: string, key: string): Cell | undefined {
    const id = `${kind}/${key}`;
    const known = this.cells.find((cell) => cell.id === id);
    const graph = known ? undefined : this.#graphs(kind, key);
    if (graph === undefined) return known;
    const cell = new Cell(id, graph);
    this.cells.splice(this.cells.findLastIndex((each) => each.id < id) + 1, 0, cell);
    const ofKind = this.cells.filter((each) => each.graph.kind.name === kind);
    if (ofKind.length > graph.kind.maxAwake) {
      this.#environment.traits.fallBack(`${kind} may reach its maxAwake`);
    }
    return cell;
  }

  call(kind: string, key: string, call: Call): Promise<Reply> {
    const cell = this.cell(kind, key);
    return new Promise((settle) => cell && this.#tasks.push({ type: 'call', cell, call, settle }));
  }

  send(rows: readonly SentRow[]): void {
    for (const row of rows) {
      const cell = this.cell(row.kind, row.key);
      if (cell) this.#tasks.push({ type: 'rows', cell, rows: [row] });
      else if (row.kind.includes('//')) {
        this.#environment.traits.fallBack('deferred events overflow into the inbox');
      }
    }
  }

  tick(cell: Cell): void {
    this.#tasks.push({ type: 'tick', cell });
  }

  /** Works until nothing is left, the process crashes, or `isOver` holds. */
  async work(isOver: () => boolean): Promise<void> {
    while (!this.#time.isDown && !isOver()) {
      this.#grantPermits();
      // An entity whose write is pending accepts no input except the commit of that write.
      const task = this.#tasks.find(
        ({ type, cell }) => type === 'commit' || !(cell.state.pending || this.hold?.(cell.id)),
      );
      this.#leaveReadDate();
      if (task === undefined) return;
      const inputs = this.#take(task);
      if (task.type === 'commit') await this.#write(task.cell);
      if (this.#time.isDown || inputs.length === 0) continue;
      // An attempt frees its permit before it passes on its result. So the attempt that gets the
      // permit writes before the finished one does.
      const writesFirst = task.type === 'grant' && isLocal(task.place.request.semaphore);
      const found = this.#follow(task.cell, inputs, writesFirst);
      const outputs = found instanceof Promise ? await found : found;
      for (const output of outputs) this.#emit(task.cell, output);
      if (outputs.length > 0) await drain();
    }
  }

  /**
   * Discards everything that was in memory. Messages that were stored but not yet processed go into
   * their receivers' inboxes.
   */
  async crash(): Promise<void> {
    for (const cell of this.cells) cell.crash(false);
    this.permits.crashed();
    for (const task of this.#tasks.splice(0)) {
      if (task.type !== 'rows') continue;
      await this.#follow(task.cell, [{ type: 'rows', rows: task.rows, isDown: true }]);
    }
  }

  /**
   * Grants free permits in the order of a real node. The permit of a limit needs a write to the
   * store, so it is granted after the pending writes and loads, but before any further input. A
   * permit of `concurrency` is granted immediately.
   */
  #grantPermits(): void {
    const isStoreBusy = this.#tasks.some(({ type }) => type === 'commit' || type === 'tick');
    const places = this.permits.grant(this.#time.nowMs, isStoreBusy);
    const grants = places.map((place): Task => ({ type: 'grant', cell: place.cell, place }));
    this.#tasks.unshift(...grants);
  }

  /**
   * Lets a millisecond pass once a machine has read the date, so that two transitions get different
   * timestamps, as on a real node. This waits while a write is pending, because the graph's edges
   * for commits assume that no time has passed.
   */
  #leaveReadDate(): void {
    if (!this.#isDateRead || this.cells.some(({ state }) => state.pending)) return;
    this.#isDateRead = false;
    this.#time.nowMs += 1;
  }

  /**
   * Removes the task from the queue, together with the following messages or calls that a real
   * entity would process in the same write. Returns them as inputs.
   */
  #take(first: Task): Input[] {
    const isBatch = first.type === 'rows' || first.type === 'call';
    const own = isBatch ? this.#tasks.filter(({ cell }) => cell === first.cell) : [first];
    const end = own.findIndex(({ type }) => type !== first.type);
    const batch = end === -1 ? own : own.slice(0, end);
    this.#tasks = this.#tasks.filter((task) => !batch.includes(task));
    const inputs: Input[] = [];
    for (const task of batch) {
      const input = inputOf(task, this.permits);
      if (input) inputs.push(input);
    }
    return inputs;
  }

  #follow(
    cell: Cell,
    inputs: readonly Input[],
    writesFirst = false,
  ): readonly Output[] | Promise<readonly Output[]> {
    const { nowMs, driftMs } = this.#time;
    this.#inputs += 1;
    if (this.#inputs > EXPLORE.maxQuickInputs) {
      throw this.#environment.traits.fallBack('a run has very many timers or writes');
    }
    const arrive = ({ to, outputs, readsDate }: Awaited<typeof edge>) => {
      this.#isDateRead ||= readsDate;
      cell.moveTo(to, nowMs, driftMs);
      if (to.pending) this.#tasks[writesFirst ? 'unshift' : 'push']({ type: 'commit', cell });
      return outputs;
    };
    const counts = this.permits.takenBeside(cell);
    const all = counts.length === 0 ? inputs : [{ type: 'taken', counts } as const, ...inputs];
    const edge = cell.graph.follow(cell.state, all, nowMs - cell.sinceMs);
    return edge instanceof Promise ? edge.then(arrive) : arrive(edge);
  }

  async #write(cell: Cell): Promise<void> {
    const { pending } = cell.state;
    if (pending === null) return;
    let isStored = false;
    this.writes += 1;
    this.#time.driftMs += 1;
    await this.#host.write(pending.write, async (sent) => {
      this.send(sent);
      isStored = true;
      return true;
    });
    if (this.#time.isDown) cell.crash(isStored);
  }

  #emit(cell: Cell, output: Output): void {
    const { slot } = output;
    if (output.type === 'attempt') this.#startAttempt(cell, output);
    else if (output.type === 'reply') {
      cell.callers[slot]?.(output.reply);
      cell.callers[slot] = undefined;
    } else if (output.type === 'abort') {
      cell.attempts[slot]?.controller.abort(output.reason);
      if (output.staysOpen) return;
      cell.attempts[slot]?.call.onDropped?.();
      cell.attempts[slot] = undefined;
    } else this.permits.apply(cell, output, this.#time.nowMs);
  }

  #startAttempt(cell: Cell, { slot, step, args }: AttemptStart): void {
    const environment = this.#environment;
    const controller = new AbortController();
    const call = { hasReadSignal: false, isLate: false };
    const attempt = { controller, call };
    const data = environment.decode(args) as StepArgs<unknown>;
    const inputBefore = keyOf(data.input);
    const queue = (input: Input & { slot: number }) => {
      // The fake has changed only a copy of its input here, whereas on a real node the retry would
      // see the change.
      if (keyOf(data.input) !== inputBefore)
        environment.traits.fallBack(`the fake of ${step.name} changes its input`);
      this.#tasks.push({ type: 'result', cell, attempt, input });
    };
    const pass = (type: 'resolve' | 'report') => (result: unknown, isResumable?: boolean) => {
      const value = environment.encode(`a result of ${step.name}`, result);
      queue({ type, slot, value, isResumable });
    };
    const given = { ...data, signal: controller.signal, report: pass('report'), call };
    cell.attempts[slot] = attempt;
    this.#host.calls
      .call(step, given, () => queue({ type: 'outlast', slot }))
      .then(pass('resolve'), (error) => queue({ type: 'reject', slot, error }));
  }
}

/**
 * Converts a task to an input of its entity. Returns null for the result or the permit of an
 * attempt that has already ended.
 */
function inputOf(task: Task, permits: RunPermits): Input | null {
  const { cell } = task;
  switch (task.type) {
    case 'grant':
      return permits.has(task.place) ? { type: 'grant', slot: task.place.slot } : null;
    case 'rows':
      return { type: 'rows', rows: task.rows, isDown: false };
    case 'call': {
      const slot = freeSlot(cell.callers);
      cell.callers[slot] = task.settle;
      return { type: 'call', slot, call: task.call };
    }
    case 'result': {
      const { attempt, input } = task;
      if (cell.attempts[input.slot] !== attempt) return null;
      if (input.type === 'report' || input.type === 'outlast') return input;
      cell.attempts[input.slot] = undefined;
      return input;
    }
    default:
      return { type: task.type };
  }
}
