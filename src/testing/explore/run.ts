/**
 * Executes a scenario once, by one plan. The node works until it is idle. Then the invariants are
 * checked, and the world makes one move, or time passes.
 */
import type { AnyKind } from '../../durable/kind.ts';
import { isFeedKind } from '../../durable/record/transition-entry.ts';
import type { StoreSession, WriteRequest } from '../../durable/store/entity-store.ts';
import { fieldsOf } from '../../fields.ts';
import { EXPLORE } from '../../limits/explore.ts';
import { Actions } from './actions.ts';
import { Agenda, type Move } from './agenda.ts';
import { Calls } from './calls.ts';
import { type Alternative, Choices, fault, type Plan, tokenOf } from './choices.ts';
import { ExploreError, type ExploreErrorReason } from './explore-error.ts';
import { ExploredNode } from './explored-node.ts';
import { assertSpawnsByName } from './faked-kinds.ts';
import { coarse, formatDuration, formatError, formatValue, hashOf, serialize } from './format.ts';
import { Messages } from './messages.ts';
import type { Play, UntypedScenario } from './scenario.ts';
import { StoredEntities } from './stored-entities.ts';

const DELAYED = 'it is delayed';
const STAYS_HALTED = 'no entity stays halted';
/** A deadline that is nearer than this gets no separate race. */
const MIN_RACE_MS = 1_500;

const CRASHES = [false, true].flatMap((isLong) =>
  (['before', 'after'] as const).map((when) => ({ ...fault(`${when} ${isLong}`), when, isLong })),
);

interface Turn extends Alternative {
  readonly move: Move;
  readonly fault?: string;
  /** The move happens just before the next deadline. */
  readonly isRace?: boolean;
}

export interface Search {
  readonly scenario: UntypedScenario;
  readonly kinds: readonly AnyKind[];
  readonly maxFaults: number;
}

export class Run {
  readonly choices: Choices;
  readonly calls: Calls;
  readonly trace: string[] = [];
  /**
   * The fingerprints of the run's states. They count as seen only after the run: times are rounded,
   * so a loop with a short delay would otherwise stop the run before a later deadline.
   */
  readonly visited: string[] = [];
  readonly #scenario: UntypedScenario;
  readonly #plan: Plan;
  readonly #agenda = new Agenda();
  readonly #stored = new StoredEntities();
  readonly #actions = new Actions(this.#agenda, this.trace);
  readonly #messages: Messages;
  readonly #node: ExploredNode;
  readonly #play: Play<unknown>;
  #phase: 'setup' | 'moving' | 'waiting' = 'setup';
  /** How often the operator has retried each entity. */
  readonly #operatorRetries = new Map<string, number>();
  /** A hash of all that the current move can read, and so can capture in a new action. */
  #inputs = '';
  /** The kinds to which entities have sent messages. */
  readonly #receivers = new Set<string>();

  constructor({ scenario, kinds, maxFaults }: Search, plan: Plan) {
    const [agenda, stored, trace] = [this.#agenda, this.#stored, this.trace];
    const choices = new Choices(plan, maxFaults);
    this.#scenario = scenario;
    this.#plan = plan;
    this.choices = choices;
    this.#node = new ExploredNode({
      kinds,
      stored,
      trace,
      endMs: scenario.forMs ?? Number.POSITIVE_INFINITY,
      write: (request, store) => this.#write(request, store),
      crashed: () => {
        this.calls.abandon();
        this.#actions.repeatAfterCrash();
      },
    });
    const deliver = this.#node.deliver.bind(this.#node);
    this.#messages = new Messages({ agenda, choices, trace, deliver });
    this.#play = {
      world: scenario.world?.(),
      of: ({ name }) => this.#node.of(name) as never,
      state: ({ name }, key) => this.#node.of(name) && (stored.state(name, key) as never),
      will: (name, act) => void agenda.next.push(this.#actions.move(name, act, this.#inputs)),
      may: (name, act) => void agenda.optional.push(this.#actions.move(name, act, this.#inputs)),
      maybe: (name) => this.#maybe(name),
    };
    this.calls = new Calls({ agenda, trace, play: this.#play, now: () => this.#node.nowMs });
  }

  /** The data of the world and the entities, which the trace does not show. */
  get ending(): readonly string[] {
    const { world } = this.#play;
    const lines = world === undefined ? [] : [`world: ${formatValue(world)}`];
    return [...lines, ...this.#stored.summary].map((line) => `  ${this.#stored.normalize(line)}`);
  }

  normalizeKey(key: string): string {
    return this.#stored.normalize(key);
  }

  /**
   * Runs to the end, or to a state in `seen`.
   *
   * @throws ExploreError
   */
  async execute(seen: ReadonlySet<string> | null): Promise<void> {
    try {
      await this.#setUp();
      for (let moves = 0; moves < EXPLORE.maxMoves; moves += 1) {
        await this.#runUntilIdle();
        const state = this.#fingerprint();
        this.choices.observe(state);
        this.choices.assertFollowed(false, this.trace);
        this.#check(this.#scenario.always);
        // The state omits the inbox, in which messages wait while their receiver is halted.
        if (this.choices.isPastPlan && seen?.has(state) && !this.#halted()) return;
        this.visited.push(state);
        if (await this.#takeTurn()) continue;
        this.choices.assertFollowed(true, this.trace);
        this.#check({ [STAYS_HALTED]: () => this.#halted() === undefined });
        this.#assertActionsSettled();
        return this.#check(this.#scenario.atEnd);
      }
      throw this.#endless(`${EXPLORE.maxMoves} moves. If a machine never stops, set \`forMs\``);
    } finally {
      this.#node.stop();
    }
  }

  async #setUp(): Promise<void> {
    await this.#node.start();
    try {
      await this.#node.settle(this.#scenario.start(this.#play));
    } catch (cause) {
      assertSpawnsByName(formatError(fieldsOf(cause).cause));
      throw this.#error('scenario_failed', `\`start\` failed: ${formatError(cause)}`, { cause });
    }
    this.#phase = 'moving';
  }

  async #runUntilIdle(): Promise<void> {
    const isIdle = await this.#node.runUntilIdle();
    if (!isIdle) throw this.#endless(`${EXPLORE.maxWritesPerMove} writes without a pause`);
    // `of` throws for a kind that the scenario lacks, whose messages would wait unnoticed.
    for (const kind of this.#receivers) this.#node.of(kind);
    this.#agenda.remove((move) => move.isObsolete?.());
    assertSpawnsByName(this.trace.join());
    const failure = this.#actions.failure ?? this.calls.failure;
    if (failure) throw this.#error('scenario_failed', failure.summary, { cause: failure.cause });
  }

  /** The rest of an unfinished action would go untested, and the search would still pass. */
  #assertActionsSettled(): void {
    const [name] = this.#actions.running;
    if (name === undefined || this.#node.leftMs === 0) return;
    const summary = `"${name}" never finishes. An action must not wait for real timers or I/O`;
    throw this.#error('scenario_failed', summary);
  }

  #maybe(name: string): boolean {
    if (this.choices.choose([fault(name)]) === undefined) return false;
    this.trace.push(`! ${name}`);
    this.#inputs = hashOf(this.#inputs + name);
    return true;
  }

  async #write(request: WriteRequest, store: StoreSession['write']): Promise<boolean> {
    for (const { kind } of request.sent ?? []) if (!isFeedKind(kind)) this.#receivers.add(kind);
    // The retries within an outage are all alike, so they are no crash points.
    const isRetry =
      this.#phase === 'waiting' &&
      this.calls.hasOutage &&
      !request.history?.length &&
      request.columns.halted === null;
    const crash = this.#phase === 'setup' || isRetry ? undefined : this.choices.choose(CRASHES);
    let isStored = false;
    if (crash?.when !== 'before') {
      const diverted = this.#phase === 'setup' ? null : this.#messages.divert(request);
      isStored = await store(diverted ? { ...request, sent: diverted.sent } : request);
      if (isStored) this.trace.push(...this.#stored.add(request));
      if (isStored) diverted?.commit();
    }
    if (crash === undefined) return isStored;
    this.trace.push(
      `! the process crashes ${crash.when} a write of ${request.kind}/${request.key}`,
    );
    return this.#node.crash(crash.isLong);
  }

  /** Returns false if nothing more can happen. */
  async #takeTurn(): Promise<boolean> {
    const { next, late } = this.#agenda;
    const turn = this.choices.choose(this.#alternatives());
    if (turn?.isRace) {
      this.trace.push(`  ${formatDuration(this.#deadlineInMs)} later, just before a deadline`);
      await this.#node.approach(this.#deadlineInMs, this.calls.timeoutsMs.length === 0);
      await this.#runUntilIdle();
    }
    const prompt = turn?.move ?? next[0];
    if (prompt === undefined && (await this.#passTime())) return true;
    // The operator comes first, since a late move before the retry is among the alternatives.
    const move = prompt ?? this.#operatorRetry() ?? late[0];
    if (move === undefined) return false;
    const name = late.includes(move) ? `late: ${move.name}` : move.name;
    this.trace.push(`${turn?.isFault ? '!' : ' '} ${name}${turn?.fault ? `: ${turn.fault}` : ''}`);
    this.#agenda.remove((each) => each === move);
    const stored = this.#stored.fingerprint(this.#node.wallMs);
    this.#inputs = this.#hash([move.name, move.data, this.#play.world, stored]);
    if (turn?.fault === DELAYED) this.#agenda.late.push(move);
    else await move.run(turn?.fault);
    return true;
  }

  #alternatives(): readonly Turn[] {
    const { next, late, optional } = this.#agenda;
    const anyTime = [...late, ...optional].map((move) => {
      return { move, label: move.name, isFault: optional.includes(move) };
    });
    const [move] = next;
    if (move !== undefined) {
      const faults = [...(move.faults?.() ?? []), DELAYED];
      return [...faults.map((each) => ({ ...fault(each), move, fault: each })), ...anyTime];
    }
    const inMs = this.#deadlineInMs;
    if (inMs < MIN_RACE_MS || inMs >= this.#node.leftMs) return anyTime;
    return [...anyTime, ...anyTime.map((turn) => ({ ...turn, isRace: true }))];
  }

  /** The time until the next stored deadline, or the next timeout of a call. */
  get #deadlineInMs(): number {
    return Math.min(this.#node.idleMs, ...this.calls.timeoutsMs);
  }

  /** Waits for the next timer, and through the retries of an outage. False if there is no timer. */
  async #passTime(): Promise<boolean> {
    const [fromMs, lines] = [this.#node.nowMs, this.trace.length];
    let waits = 0;
    this.#phase = 'waiting';
    while (waits < EXPLORE.maxMoves) {
      const queueMs = this.#stored.hasQueuedStep ? EXPLORE.maxQueueMs : 0;
      const actions = this.#actions.running.length;
      const actionMs = actions > 0 ? EXPLORE.maxActionMs : 0;
      const awakeMs = Math.max(queueMs, actionMs, ...this.calls.timeoutsMs);
      const hasActionSettled = () => this.#actions.running.length < actions;
      if (!(await this.#node.waitForWrite(awakeMs, hasActionSettled))) break;
      waits += 1;
      await this.#runUntilIdle();
      if (!this.calls.hasOutage || this.trace.length > lines || this.#agenda.next.length > 0) break;
    }
    this.#phase = 'moving';
    if (waits === 0 && this.#stored.hasQueuedStep && this.#scenario.forMs === undefined) {
      throw this.#endless(`a step has waited ${formatDuration(EXPLORE.maxQueueMs)} for a permit`);
    }
    if (waits === 0) return false;
    this.trace.splice(lines, 0, `  ${formatDuration(this.#node.nowMs - fromMs)} later`);
    return true;
  }

  #halted(): WriteRequest | undefined {
    return this.#stored.writes.find(({ body, columns }) => body && columns.halted !== null);
  }

  #operatorRetry(): Move | undefined {
    const halted = this.#halted();
    if (halted === undefined) return;
    const { kind, key } = halted;
    const retries = this.#operatorRetries.get(`${kind}/${key}`) ?? 0;
    if (retries === EXPLORE.maxOperatorRetries) return;
    this.#operatorRetries.set(`${kind}/${key}`, retries + 1);
    const retry = () => this.#node.of(kind).retry(key);
    return this.#actions.move(`an operator retries ${kind}/${key}`, retry);
  }

  #fingerprint(): string {
    const parts = [this.#agenda, this.calls, this.#actions, this.#messages];
    const state = [
      [coarse(this.#node.nowMs), coarse(this.#node.idleMs), this.#operatorRetries],
      [this.#play.world, this.#stored.fingerprint(this.#node.wallMs)],
      parts.map(({ fingerprint }) => fingerprint),
    ];
    return this.#hash(state);
  }

  #hash(value: unknown): string {
    return hashOf(this.#stored.normalize(serialize(value)));
  }

  #check(invariants: UntypedScenario['always'] = {}): void {
    for (const [invariant, holds] of Object.entries(invariants)) {
      let result: unknown;
      try {
        result = holds(this.#play);
      } catch (cause) {
        if (fieldsOf(cause).name === 'AssertionError') throw this.#violation(invariant, cause);
        const summary = `The invariant "${invariant}" threw: ${formatError(cause)}`;
        throw this.#error('scenario_failed', summary, { cause });
      }
      if (result === true) continue;
      if (result === false) throw this.#violation(invariant);
      const summary = `The invariant "${invariant}" returned ${serialize(result)}, not a boolean. After assertions, return true`;
      throw this.#error('scenario_failed', summary);
    }
  }

  #violation(invariant: string, cause?: unknown): ExploreError {
    const summary = `Violated: ${invariant}${cause ? `\n${formatError(cause)}` : ''}`;
    return this.#error('violation', summary, { invariant, cause, ending: this.ending });
  }

  #endless(bound: string): ExploreError {
    const trace = this.trace.slice(0, EXPLORE.endlessTraceLines);
    return this.#error('incomplete', `The search is incomplete: a run goes on after ${bound}`, {
      trace: [...trace, '  ...'],
    });
  }

  #error(reason: ExploreErrorReason, summary: string, details: object = {}): ExploreError {
    const replay = tokenOf(this.#plan);
    return new ExploreError(reason, summary, { trace: this.trace, replay, ...details });
  }
}
