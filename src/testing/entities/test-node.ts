/** The simulated node of `testEntities`. It knows when virtual time can be skipped safely. */
import type { QueueKind } from '../../durable/define-queue.ts';
import { entities } from '../../durable/entities.ts';
import type { Entities } from '../../durable/entity-types.ts';
import { type AnyKind, definitionOf } from '../../durable/kind.ts';
import type { CallState, RunArgs } from '../../durable/machine/attempts.ts';
import { queue } from '../../durable/queues.ts';
import { isQueuedDue } from '../../durable/record/due-times.ts';
import { isFeedKind } from '../../durable/record/transition-entry.ts';
import type { StoreSession, WriteRequest } from '../../durable/store/entity-store.ts';
import { EXPLORE, TEST_ENTITIES } from '../../limits/explore.ts';
import { PERMITS } from '../../limits/steps.ts';
import { systemClock } from '../../system/clock.ts';
import { SimulationError } from '../clock/simulation-error.ts';
import { ExploreError } from '../explore/core/explore-error.ts';
import {
  assertListed,
  FakedKinds,
  type FakedStep,
  isMistake,
} from '../explore/core/faked-kinds.ts';
import { formatError } from '../explore/core/format.ts';
import type { UntypedScenario } from '../explore/core/scenario.ts';
import { observedStore } from '../simulation/observed-store.ts';
import { createSimulation, type Simulation } from '../simulation/simulation.ts';
import { PermitWaits } from './permit-waits.ts';

const NODE = 'n1';
const { awakeMs, wakeMs } = TEST_ENTITIES;

interface Attempt {
  readonly name: string;
  /** Until this moment in real time, virtual time stands still so that the fake can settle. */
  readonly patientUntil: number;
}

interface Handle {
  /** The method of `testEntities` that returns the handle. */
  readonly method: 'of' | 'queue';
  readonly calls: Pick<Entities, 'started'>;
}

export class TestNode {
  /**
   * For each entity, in how many rounds it has written. That is about the number of its deadlines.
   */
  readonly deadlines = new Map<string, number>();
  /** The entities that have written since time last passed. */
  readonly #writers = new Set<string>();
  /** The entities whose only work is to wait for permits. */
  readonly #queued = new Set<string>();
  readonly #permitWaits = new PermitWaits();
  readonly #kinds: readonly AnyKind[];
  readonly #sim: Simulation;
  readonly #served = new Map<string, Handle>();
  readonly #attempts = new Set<Attempt>();
  /** The aborted attempts that keep their permits until their fakes settle. */
  readonly #abandoned = new Set<Attempt>();
  /** The aborted calls whose output may still count. */
  readonly #lateCalls = new Set<CallState>();
  readonly #latestWrites = new Map<string, WriteRequest>();
  readonly #receivers = new Set<string>();
  /** Counts writes, and fakes that have settled. */
  #activity = 0;
  #mistake: SimulationError | null = null;

  constructor(options: Pick<UntypedScenario, 'kinds' | 'steps'>) {
    try {
      this.#kinds = new FakedKinds(options, (step, args) => this.#attempt(step, args), null).kinds;
    } catch (error) {
      if (!(error instanceof ExploreError)) throw error;
      throw new SimulationError('invalid_argument', `${error.message}. ${error.hint}`);
    }
    this.#sim = createSimulation({
      nodes: 1,
      maxTraceLines: 1,
      ports: () => ({
        storeOfKinds: observedStore(this.#sim.store, (session) => this.#observe(session)),
      }),
      onStart: ({ cluster }) => {
        for (const kind of this.#kinds) {
          const handle: Handle = definitionOf(kind).queue
            ? { method: 'queue', calls: queue(cluster, kind as QueueKind) }
            : { method: 'of', calls: entities(cluster, kind) };
          this.#served.set(kind.name, handle);
        }
      },
    });
  }

  get nowMs(): number {
    return this.#sim.clock.now();
  }

  /** Whether no entity has work, now or later. */
  get isAtRest(): boolean {
    return !Number.isFinite(this.#idleMs);
  }

  /**
   * The name of a fake that has ignored its abort and still holds a permit, if waiting for a permit
   * is all that the entities have left to do.
   */
  get blockingFake(): string | undefined {
    const [abandoned] = this.#abandoned;
    const onlyWaits = this.#attempts.size === 0 && this.#queued.size > 0;
    if (abandoned === undefined || !onlyWaits) return undefined;
    const { clock, store } = this.#sim;
    const now = clock.wallNow();
    // `waitsMs` does not cover the short windows of `groupRate`.
    const isQuiet = this.nowMs - store.lastWriteAtMs > PERMITS.maxGroupWindowMs + awakeMs;
    const hasDeadline =
      Number.isFinite(store.idleMs([now], awakeMs)) ||
      this.#permitWaits.waitsMs(now).some((ms) => ms > 0);
    return isQuiet && !hasDeadline ? abandoned.name : undefined;
  }

  /** The active entities that have work, now or later. */
  get withWork(): readonly string[] {
    return [...this.#latestWrites].flatMap(([entity, { due, columns }]) =>
      due !== null && columns.status === 'active' ? entity : [],
    );
  }

  start(): Promise<unknown> {
    this.#sim.start();
    return Promise.all([...this.#served.values()].map(({ calls }) => calls.started));
  }

  stop(): void {
    this.#sim.kill(NODE);
  }

  /** @throws SimulationError if the kind is not served, or belongs to the other method */
  handleOf(used: Handle['method'], kind: string): object {
    const { method, calls } = this.#served.get(assertListed(this.#kinds, kind)) as Handle;
    if (method === used) return calls;
    throw new SimulationError('invalid_argument', `pass '${kind}' to ${method}(), not ${used}()`);
  }

  /** The stored state of an entity (`kind/key`), for error messages. */
  stateOf(entity: string): string | undefined {
    return this.#latestWrites.get(entity)?.columns.state;
  }

  /** Describes each halted entity with its error, for error messages. */
  get halts(): readonly string[] {
    return [...this.#latestWrites].flatMap(([entity, { columns }]) =>
      columns.halted === null ? [] : [`${entity} is halted: ${columns.halted}`],
    );
  }

  /**
   * Lets the entities do all that needs no waiting.
   *
   * @throws SimulationError for a mistake in a fake, and a message to a kind that is not served
   */
  async work(): Promise<void> {
    for (let [before, rounds] = [-1, 0]; before !== this.#activity; rounds += 1) {
      if (rounds === TEST_ENTITIES.maxBusyRounds) break;
      before = this.#activity;
      await this.#sim.advance(EXPLORE.quietMs);
    }
    for (const kind of this.#receivers) assertListed(this.#kinds, kind);
    if (this.#mistake) throw this.#mistake;
  }

  /**
   * Lets at most `ms` pass, and ends early if something happens or `isOver` holds. With `maySkip`,
   * it jumps over a time in which no entity has work.
   */
  async pass(ms: number, maySkip: boolean, isOver: () => boolean): Promise<void> {
    const before = this.#activity;
    const isDone = () => this.#activity !== before || isOver();
    while (!isDone() && this.#hasPendingFake) {
      await new Promise<void>((resolve) => systemClock.setTimeout(resolve, 1));
    }
    if (isDone()) return;
    this.#writers.clear();
    const idleMs = Math.min(this.#idleMs, ms);
    if (maySkip && Number.isFinite(idleMs) && idleMs > 2 * awakeMs) {
      this.#sim.freeze(NODE);
      await this.#sim.advance(idleMs - wakeMs);
      this.#sim.thaw();
      return;
    }
    const spanMs = Math.min(ms, 2 * awakeMs);
    let isTime = false;
    const timer = this.#sim.clock.setTimeout(() => {
      isTime = true;
    }, spanMs);
    await this.#sim.until(() => isTime || isDone(), { withinMs: spanMs + 1 });
    this.#sim.clock.clearTimeout(timer);
  }

  /**
   * How much time can be skipped. A jump makes the node lose its lease, which aborts attempts, so
   * this is 0 while an attempt runs. Queued steps are not harmed, because their positions in the
   * queue are stored.
   */
  get #idleMs(): number {
    for (const call of this.#lateCalls) if (!call.isLate) this.#lateCalls.delete(call);
    if (this.#attempts.size + this.#lateCalls.size > 0) return 0;
    const now = this.#sim.clock.wallNow();
    const waitsMs = this.#permitWaits.waitsMs(now);
    if (waitsMs.length === 0 && this.#queued.size > 0) return 0;
    return waitsMs.reduce((a, b) => Math.min(a, b), this.#sim.store.idleMs([now], awakeMs));
  }

  get #hasPendingFake(): boolean {
    return [...this.#attempts].some(({ patientUntil }) => systemClock.now() < patientUntil);
  }

  async #attempt({ name, fake, releaseAfterMs }: FakedStep, args: RunArgs): Promise<unknown> {
    const attempt = { name, patientUntil: systemClock.now() + TEST_ENTITIES.fakeMs };
    this.#attempts.add(attempt);
    args.signal.addEventListener('abort', () => {
      if (args.call) this.#lateCalls.add(args.call);
      if (this.#attempts.delete(attempt) && releaseAfterMs === undefined)
        this.#abandoned.add(attempt);
    });
    try {
      return await Reflect.apply(fake, undefined, [args]);
    } catch (cause) {
      if (isMistake(cause)) {
        const message = `The fake '${name}' threw: ${formatError(cause)}`;
        this.#mistake ??= new SimulationError('observer_failed', message, { cause });
      }
      throw cause;
    } finally {
      this.#attempts.delete(attempt);
      this.#abandoned.delete(attempt);
      this.#activity += 1;
    }
  }

  #observe(session: StoreSession): void {
    this.#permitWaits.observe(session);
    const write = session.write.bind(session);
    session.write = (request) => {
      this.#activity += 1;
      const entity = `${request.kind}/${request.key}`;
      this.#latestWrites.set(entity, request);
      if (isQueuedDue(request.due)) this.#queued.add(entity);
      else this.#queued.delete(entity);
      if (!this.#writers.has(entity))
        this.deadlines.set(entity, (this.deadlines.get(entity) ?? 0) + 1);
      this.#writers.add(entity);
      for (const { kind } of request.sent ?? []) if (!isFeedKind(kind)) this.#receivers.add(kind);
      return write(request);
    };
  }
}
