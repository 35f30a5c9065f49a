/** The simulated node of one run. It can crash at a write, and it moves the virtual time. */
import { type EntitiesOf, entities } from '../../durable/entities.ts';
import type { AnyKind } from '../../durable/kind.ts';
import { isQueuedDue } from '../../durable/record/due-times.ts';
import type {
  EntityStore,
  SentRow,
  StoreSession,
  WriteRequest,
} from '../../durable/store/entity-store.ts';
import { EXPLORE } from '../../limits/explore.ts';
import { SimulationError } from '../clock/simulation-error.ts';
import { createSimulation, type Simulation } from '../simulation/simulation.ts';
import { formatDuration } from './format.ts';
import type { StoredEntities } from './stored-entities.ts';

const NODE = 'n1';
const STORE = { latencyMs: { min: 0.5, max: 0.5 } };
/** A node that has not written for this long has processed all that it was given. */
const QUIET_MS = 30;
/** Within this time a new process polls its inbox. */
const RESTART_MS = 1_200;
/** Within this time a node starts work that is due, also after a crash or a freeze. */
const WAKE_MS = 20_000;
/** A shorter wait is simulated event by event, a longer one skipped. */
const MIN_SKIP_MS = 5_000;
/** A move that races with a deadline happens this long before it. */
const RACE_MS = 500;

export interface NodeHost {
  readonly kinds: readonly AnyKind[];
  readonly stored: StoredEntities;
  readonly trace: string[];
  /** The virtual time at which the run ends. */
  readonly endMs: number;
  /** Intercepts each write of an entity. `store` commits it. */
  write(request: WriteRequest, store: StoreSession['write']): Promise<boolean>;
  crashed(): void;
}

export class ExploredNode {
  readonly #host: NodeHost;
  readonly #sim: Simulation;
  #served = new Map<string, EntitiesOf<AnyKind>>();
  #session: StoreSession | null = null;
  #writes = 0;
  #deliveries = 0;
  /** Set from the moment of a crash until the restart. */
  #crash: { readonly isLong: boolean } | null = null;

  constructor(host: NodeHost) {
    this.#host = host;
    this.#sim = createSimulation({
      nodes: 1,
      maxTraceLines: 1,
      store: STORE,
      ports: () => ({ storeOfKinds: this.#interceptedStore() }),
      onStart: ({ cluster }) => {
        this.#served = new Map(host.kinds.map((kind) => [kind.name, entities(cluster, kind)]));
      },
    });
  }

  get nowMs(): number {
    return this.#sim.clock.now();
  }

  get wallMs(): number {
    return this.#sim.clock.wallNow();
  }

  /** The time until the next stored deadline; Infinity if the run ends before it. */
  get idleMs(): number {
    const idleMs = this.#sim.store.idleMs([this.wallMs], WAKE_MS);
    return idleMs > this.leftMs ? Number.POSITIVE_INFINITY : idleMs;
  }

  /** The time until the run ends; Infinity without `forMs`. */
  get leftMs(): number {
    return Math.max(0, this.#host.endMs - this.nowMs);
  }

  of(name: string): EntitiesOf<AnyKind> {
    const served = this.#served.get(name);
    if (served) return served;
    throw new SimulationError('invalid_argument', `the kind '${name}' is not in \`kinds\``);
  }

  async start(): Promise<void> {
    this.#sim.start();
    const started = Promise.all([...this.#served.values()].map((served) => served.started));
    let isUp = false;
    const up = () => {
      isUp = true;
    };
    started.then(up, up);
    await this.#sim.until(() => isUp || this.#crash !== null);
    if (isUp) await started;
  }

  settle(value: unknown): Promise<unknown> {
    return this.#sim.settle(value);
  }

  /**
   * Ends the process. Returns the result for the write that it was waiting for, which never
   * settles. With `isLong`, the next process starts only after the next deadline.
   */
  crash(isLong: boolean): Promise<never> {
    this.#crash = { isLong };
    return new Promise(() => {});
  }

  stop(): void {
    this.#sim.kill(NODE);
  }

  /** Lets the node work, and restarts it after a crash. False if it never becomes idle. */
  async runUntilIdle(): Promise<boolean> {
    const limit = this.#writes + EXPLORE.maxWritesPerMove;
    for (let before = -1; before !== this.#writes || this.#crash; ) {
      if (this.#writes > limit) return false;
      before = this.#writes;
      if (this.#crash) await this.#restart(this.#crash.isLong);
      await this.#pass(QUIET_MS);
    }
    return true;
  }

  /**
   * Lets time pass until the next write, or until `isOver` holds. Timers that the store does not
   * know of fire within `awakeMs`, so that time is not skipped. Returns false if nothing is to
   * come.
   */
  async waitForWrite(awakeMs: number, isOver: () => boolean): Promise<boolean> {
    const before = this.#writes;
    const isDone = () => this.#writes !== before || isOver();
    if (awakeMs > 0) await this.#pass(Math.min(awakeMs + QUIET_MS, this.leftMs), isDone);
    if (isDone()) return true;
    if (!Number.isFinite(this.idleMs)) return false;
    if (this.idleMs > MIN_SKIP_MS) await this.#skip(this.idleMs - 1_000);
    await this.#pass(WAKE_MS, isDone);
    return true;
  }

  /**
   * Lets time pass until just before a deadline. A skip makes the node lose its lease, which aborts
   * open calls, so `maySkip` must be false while there are any.
   */
  async approach(deadlineInMs: number, maySkip: boolean): Promise<void> {
    const atMs = this.nowMs + deadlineInMs - RACE_MS;
    if (maySkip && deadlineInMs > MIN_SKIP_MS) await this.#skip(deadlineInMs - MIN_SKIP_MS);
    await this.#pass(atMs - this.nowMs);
  }

  /** Inserts messages into the inbox, and waits until the node has polled it. */
  async deliver(rows: readonly SentRow[]): Promise<void> {
    const before = this.#writes;
    const until = Math.floor(this.wallMs);
    const posts = rows.map((row) => {
      this.#deliveries += 1;
      return this.#session?.post({ ...row, callId: `late ${this.#deliveries}`, until });
    });
    await this.#sim.settle(Promise.all(posts));
    await this.#pass(WAKE_MS, () => this.#writes !== before);
  }

  async #restart(isLong: boolean): Promise<void> {
    const { stored, trace } = this.#host;
    const downMs = isLong && Number.isFinite(this.idleMs) ? this.idleMs + 1_000 : 0;
    this.stop();
    this.#host.crashed();
    this.#crash = null;
    if (downMs > 0) {
      trace.push(`  no process runs for ${formatDuration(downMs)}`);
      await this.#sim.advance(downMs);
    }
    const overdue = stored.writes.filter(
      ({ due, columns }) =>
        due !== null && due <= this.wallMs && !isQueuedDue(due) && columns.halted === null,
    );
    await this.start();
    await this.#pass(RESTART_MS);
    await this.#pass(WAKE_MS, () => !overdue.some((write) => stored.writes.includes(write)));
  }

  async #skip(ms: number): Promise<void> {
    this.#sim.freeze(NODE);
    await this.#sim.advance(ms);
    this.#sim.thaw();
  }

  /** Lets time pass, but not beyond a crash or the moment at which `isOver` holds. */
  async #pass(ms: number, isOver = () => false): Promise<void> {
    const { clock } = this.#sim;
    let isTime = false;
    const timer = clock.setTimeout(() => {
      isTime = true;
    }, ms);
    await this.#sim.until(() => isTime || this.#crash !== null || isOver(), { withinMs: ms + 1 });
    clock.clearTimeout(timer);
  }

  #interceptedStore(): EntityStore {
    const { store } = this.#sim;
    return {
      name: store.name,
      simulation: store.simulation,
      addressOf: (cluster) => store.addressOf(cluster),
      open: async (cluster, clock) => {
        const session = await store.open(cluster, clock);
        const commit = session.write.bind(session);
        // Writes run one at a time. Otherwise a crash could drop the reply to a committed write,
        // and the run would not know the stored state.
        let previous: Promise<unknown> = Promise.resolve();
        session.write = (request) => {
          const result = previous.then(() => {
            this.#writes += 1;
            return this.#host.write(request, commit);
          });
          previous = result.catch(() => {});
          return result;
        };
        this.#session = session;
        return session;
      },
    };
  }
}
