/**
 * Executes a scenario once, by one plan. The node works until it is idle. Then the invariants are
 * checked, and the world makes one move, or time passes.
 */
import type { AnyKind } from '../../durable/kind.ts';
import { isFeedKind } from '../../durable/record/step-entry.ts';
import type { StoreSession, WriteRequest } from '../../durable/store/entity-store.ts';
import { EXPLORE } from '../../limits.ts';
import { Actions } from './actions.ts';
import { Agenda, type Move } from './agenda.ts';
import { Calls } from './calls.ts';
import { type Alternative, Choices, fault, type Plan, tokenOf } from './choices.ts';
import { ExploreError, type ExploreErrorReason } from './explore-error.ts';
import { ExploredNode } from './explored-node.ts';
import { formatDuration, formatError, hashOf, serialize } from './format.ts';
import { Messages } from './messages.ts';
import type { Play, UntypedScenario } from './scenario.ts';
import { coarse, StoredEntities } from './stored-entities.ts';

const DELAYED = 'it is delayed';
const STAYS_HALTED = 'no entity stays halted';
/** A deadline that is nearer than this gets no separate race. */
const MIN_RACE_MS = 30_000;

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
  readonly #scenario: UntypedScenario;
  readonly #plan: Plan;
  readonly #agenda = new Agenda();
  readonly #stored = new StoredEntities();
  readonly #actions = new Actions(this.#agenda, this.trace);
  readonly #messages: Messages;
  readonly #node: ExploredNode;
  readonly #play: Play<unknown>;
  #phase: 'setup' | 'moving' | 'waiting' = 'setup';
  #operatorRetries = 0;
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
      will: (name, act) => void agenda.next.push(this.#actions.move(name, act)),
      may: (name, act) => void agenda.optional.push(this.#actions.move(name, act)),
      maybe: (name) => choices.choose([fault(name)]) !== undefined && trace.push(`! ${name}`) > 0,
    };
    this.calls = new Calls(agenda, this.#play);
  }

  normalizeKey(key: string): string {
    return this.#stored.normalize(key);
  }

  /**
   * Runs to the end, or to a state in `seen`. It adds its own states only afterwards: times are
   * rounded, so a loop with a short delay would stop the run before a later deadline.
   *
   * @throws ExploreError
   */
  async execute(seen: Set<string> | null): Promise<void> {
    const visited: string[] = [];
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
        visited.push(state);
        if (await this.#takeTurn()) continue;
        this.choices.assertFollowed(true, this.trace);
        this.#check({ [STAYS_HALTED]: () => this.#halted() === undefined });
        return this.#check(this.#scenario.atEnd);
      }
      throw this.#endless(`${EXPLORE.maxMoves} moves. If a machine never stops, set \`forMs\``);
    } finally {
      for (const state of visited) seen?.add(state);
      this.#node.stop();
    }
  }

  async #setUp(): Promise<void> {
    await this.#node.start();
    try {
      await this.#node.settle(this.#scenario.start(this.#play));
    } catch (cause) {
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
    if (this.#actions.failure === null) return;
    const { name, cause } = this.#actions.failure;
    throw this.#error('scenario_failed', `"${name}" threw: ${formatError(cause)}`, { cause });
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
      this.trace.push(`  ${formatDuration(this.#node.idleMs)} later, just before a deadline`);
      await this.#node.approachDeadline();
      await this.#runUntilIdle();
    }
    const prompt = turn?.move ?? next[0];
    if (prompt === undefined && (await this.#passTime())) return true;
    const move = prompt ?? late[0] ?? this.#operatorRetry();
    if (move === undefined) return false;
    const name = late.includes(move) ? `late: ${move.name}` : move.name;
    this.trace.push(`${turn?.isFault ? '!' : ' '} ${name}${turn?.fault ? `: ${turn.fault}` : ''}`);
    this.#agenda.remove((each) => each === move);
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
    const { idleMs } = this.#node;
    if (this.calls.timeoutMs > 0 || idleMs < MIN_RACE_MS || !Number.isFinite(idleMs))
      return anyTime;
    return [...anyTime, ...anyTime.map((turn) => ({ ...turn, isRace: true }))];
  }

  /** Waits for the next timer, and through the retries of an outage. False if there is no timer. */
  async #passTime(): Promise<boolean> {
    const [fromMs, lines] = [this.#node.nowMs, this.trace.length];
    let waits = 0;
    this.#phase = 'waiting';
    while (waits < EXPLORE.maxMoves) {
      const queueMs = this.#stored.hasQueuedStep ? EXPLORE.maxQueueMs : 0;
      if (!(await this.#node.waitForWrite(Math.max(this.calls.timeoutMs, queueMs)))) break;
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
    if (halted === undefined || this.#operatorRetries === EXPLORE.maxOperatorRetries) return;
    this.#operatorRetries += 1;
    const { kind, key } = halted;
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
    return hashOf(this.#stored.normalize(serialize(state)));
  }

  #check(invariants: UntypedScenario['always'] = {}): void {
    for (const [invariant, holds] of Object.entries(invariants)) {
      let result: unknown;
      try {
        result = holds(this.#play);
      } catch (cause) {
        const summary = `The invariant "${invariant}" threw: ${formatError(cause)}`;
        throw this.#error('scenario_failed', summary, { cause });
      }
      if (result === true) continue;
      if (result === false) throw this.#error('violation', `Violated: ${invariant}`, { invariant });
      const summary = `The invariant "${invariant}" returned ${serialize(result)}, not a boolean`;
      throw this.#error('scenario_failed', summary);
    }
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
