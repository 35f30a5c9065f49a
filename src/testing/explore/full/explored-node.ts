/**
 * The node of one run in the full simulation. It can crash at any write, and it advances the
 * virtual time.
 */
import { entities, serviceOf } from '../../../durable/entities.ts';
import type { EntitiesOf } from '../../../durable/entity-types.ts';
import type { AnyKind } from '../../../durable/kind.ts';
import { isDeferredQueue } from '../../../durable/record/deferred-queue.ts';
import { isQueuedDue } from '../../../durable/record/due-times.ts';
import type {
  InboxRow,
  SentRow,
  StoreSession,
  WriteRequest,
} from '../../../durable/store/entity-store.ts';
import { EXPLORE } from '../../../limits/explore.ts';
import { durationText } from '../../../support/durations.ts';
import { observedStore } from '../../simulation/observed-store.ts';
import { createSimulation, type Simulation } from '../../simulation/simulation.ts';
import { coarse } from '../core/keys.ts';
import type { NodeHost, RunNode } from '../core/node.ts';
import type { Hold } from '../core/restart-order.ts';
import { deadlinesOf } from '../core/stored-entities.ts';
import { entryOf } from '../core/trace.ts';

const NODE = 'n1';
const STORE = { latencyMs: { min: 0.5, max: 0.5 } };
/** Within this time a node starts work that is due, also after a crash or a freeze. */
const WAKE_MS = 20_000;
/**
 * A wait shorter than this is simulated event by event. A longer one is skipped by freezing the
 * node.
 */
const MIN_SKIP_MS = 5_000;

interface HeldRead {
  readonly id: string;
  resume(): void;
}

const idOf = ({ kind, key }: { kind: string; key: string }) => `${kind}/${key}`;

export class ExploredNode implements RunNode {
  readonly hidesInbox = true;
  readonly #host: NodeHost;
  readonly #sim: Simulation;
  #served = new Map<string, EntitiesOf<AnyKind>>();
  #session: StoreSession | null = null;
  /** The inbox rows that each entity has read. */
  readonly #inboxes = new Map<string, readonly InboxRow[]>();
  /**
   * Set during a restart. `hold` selects the entities that are held back, and `reads` are their
   * suspended reads of the store.
   */
  #held: { readonly hold: Hold; readonly reads: HeldRead[] } | null = null;
  #writes = 0;
  #deliveries = 0;
  /** Set from the moment of a crash until the restart. */
  #crash: { readonly isLong: boolean } | null = null;

  constructor(host: NodeHost, kinds: readonly AnyKind[]) {
    this.#host = host;
    this.#sim = createSimulation({
      nodes: 1,
      maxTraceLines: 1,
      store: STORE,
      ports: (_, { random }) => ({
        storeOfKinds: {
          ...observedStore(this.#sim.store, (session) => this.#intercept(session)),
          // Fakes take no time, so a time slice in which a permit passes from job to job would
          // never end. The search could then not try a crash between one job's outcome and the next
          // job's permit.
          simulation: { ...this.#sim.store.simulation, forbidsTurns: true },
        },
        // Backoffs get no jitter, so that runs in equal states continue in the same way.
        random: { bytes: (length) => random.bytes(length), float: () => 0 },
      }),
      onStart: ({ cluster }) => {
        this.#served = new Map(kinds.map((kind) => [kind.name, entities(cluster, kind)]));
        // The node's own reports of a refused `send` are rate-limited, so await each outcome.
        const { router } = serviceOf(cluster);
        router.send = (kind, key, event, options) => {
          router.deliver(kind, key, event, { once: options?.once }).catch((error) => {
            host.dropped(`${kind}/${key}`, event, error);
          });
        };
      },
    });
  }

  get nowMs(): number {
    return this.#sim.clock.now();
  }

  get #wallMs(): number {
    return this.#sim.clock.wallNow();
  }

  get idleMs(): number {
    // A deadline that has just passed may still fire, unless its entity is halted.
    const ahead = this.#host.stored.writes.flatMap((write) => {
      const graceMs = write.columns.halted === null ? WAKE_MS : 0;
      return deadlinesOf(write).filter((at) => at > this.#wallMs - graceMs);
    });
    const idleMs = Math.min(...ahead) - this.#wallMs;
    return idleMs > this.leftMs ? Number.POSITIVE_INFINITY : idleMs;
  }

  get leftMs(): number {
    return Math.max(0, this.#host.endMs - this.nowMs);
  }

  get fingerprint(): unknown {
    return this.#host.stored.fingerprint(this.#wallMs);
  }

  get timeprint(): unknown {
    return [coarse(this.nowMs), coarse(this.idleMs)];
  }

  of(kind: string): EntitiesOf<AnyKind> {
    return this.#served.get(kind) as EntitiesOf<AnyKind>;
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

  crash(isLong: boolean): Promise<never> {
    this.#crash = { isLong };
    return new Promise(() => {});
  }

  stop(): void {
    this.#sim.kill(NODE);
  }

  async runUntilIdle(): Promise<boolean> {
    const limit = this.#writes + EXPLORE.maxWritesPerMove;
    for (let before = -1; before !== this.#writes || this.#crash;) {
      if (this.#writes > limit) return false;
      before = this.#writes;
      if (this.#crash) await this.#restart(this.#crash.isLong);
      await this.#pass(EXPLORE.quietMs);
    }
    return true;
  }

  async waitForWrite(awakeMs: number, isOver: () => boolean): Promise<boolean> {
    const before = this.#writes;
    const isDone = () => this.#writes !== before || isOver();
    if (awakeMs > 0) await this.#pass(Math.min(awakeMs + EXPLORE.quietMs, this.leftMs), isDone);
    if (isDone()) return true;
    if (!Number.isFinite(this.idleMs)) return false;
    if (this.idleMs > MIN_SKIP_MS) await this.#skip(this.idleMs - 1_000);
    await this.#pass(WAKE_MS, isDone);
    return true;
  }

  async approach(deadlineInMs: number, hasOpenCalls: boolean): Promise<void> {
    const atMs = this.nowMs + deadlineInMs - EXPLORE.raceMs;
    if (this.#host.stored.hasQueuedStep) {
      const before = this.#writes;
      const hasPermit = () => this.#writes !== before;
      await this.#pass(Math.min(atMs - this.nowMs, EXPLORE.maxQueueMs), hasPermit);
      if (hasPermit()) return;
    }
    const skipMs = atMs + EXPLORE.raceMs - MIN_SKIP_MS - this.nowMs;
    // A skip makes the node lose its lease, which would abort open calls.
    if (!hasOpenCalls && skipMs > 0) await this.#skip(skipMs);
    await this.#pass(Math.max(0, atMs - this.nowMs));
  }

  async deliver(rows: readonly SentRow[]): Promise<void> {
    const { kind = '', key } = rows[0] ?? {};
    const latestWrite = () =>
      this.#host.stored.writes.find((write) => write.kind === kind && write.key === key);
    const before = latestWrite();
    const until = Math.floor(this.#wallMs);
    const posts = rows.map((row) => {
      this.#deliveries += 1;
      return this.#session?.post({ ...row, callId: `late ${this.#deliveries}`, until });
    });
    await this.#sim.settle(Promise.all(posts));
    // Without a notification, the messages would wait for the next poll of the inbox, and so arrive
    // later than the run has chosen.
    const { mesh } = serviceOf(this.#sim.node(NODE).cluster).router;
    for (const node of mesh?.routes.nodes ?? []) mesh?.notifyKind(node, kind);
    if (!before?.columns.halted) await this.#pass(WAKE_MS, () => latestWrite() !== before);
  }

  async #restart(isLong: boolean): Promise<void> {
    const { stored, trace } = this.#host;
    const downMs = isLong && Number.isFinite(this.idleMs) ? this.idleMs + 1_000 : 0;
    this.stop();
    this.#host.crashed();
    this.#crash = null;
    if (downMs > 0) {
      trace.push(entryOf('time', `no process runs for ${durationText(downMs)}`));
      await this.#sim.advance(downMs);
    }
    const overdue = stored.writes.filter(
      ({ due, columns }) =>
        due !== null && due <= this.#wallMs && !isQueuedDue(due) && columns.halted === null,
    );
    const isHeld = (write: WriteRequest) => this.#held?.reads.some(({ id }) => id === idOf(write));
    const areWoken = () =>
      overdue.every((write) => !stored.writes.includes(write) || isHeld(write));
    const hold = this.#host.restarting(overdue.map(idOf));
    this.#held = hold && { hold, reads: [] };
    await this.start();
    const startedAtMs = this.nowMs;
    if (hold) await this.#release(areWoken);
    await this.#pass(Math.max(0, EXPLORE.restartMs - (this.nowMs - startedAtMs)));
    await this.#pass(WAKE_MS, areWoken);
  }

  /**
   * Lets the held entities load, once the others are idle. The node polls its inbox within
   * `quietMs` after it has woken the due entities.
   */
  async #release(areWoken: () => boolean): Promise<void> {
    await this.#pass(WAKE_MS, areWoken);
    const limit = this.#writes + EXPLORE.maxWritesPerMove;
    for (let before = -1; before !== this.#writes && this.#writes <= limit;) {
      before = this.#writes;
      await this.#pass(EXPLORE.quietMs);
    }
    if (this.#crash === null) for (const { resume } of this.#held?.reads ?? []) resume();
    this.#held = null;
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

  #intercept(session: StoreSession): void {
    const [read, commit] = [session.read.bind(session), session.write.bind(session)];
    session.read = async (request) => {
      const [id, held] = [idOf(request), this.#held];
      // Loading an entity begins with a read, so suspending that read holds the entity back. Reads
      // of deferred events pass, because their entity is already running.
      if (held?.hold(id) && !isDeferredQueue(request.kind)) {
        await new Promise<void>((resume) => held.reads.push({ id, resume }));
      }
      const found = await read(request);
      this.#inboxes.set(id, [...found.inbox, ...(this.#inboxes.get(id) ?? [])]);
      return found;
    };
    // Writes run one at a time. Otherwise a crash could drop the reply to a committed write, and
    // the run would not know the stored state.
    let previous: Promise<unknown> = Promise.resolve();
    session.write = (request) => {
      const result = previous.then(() => {
        this.#writes += 1;
        const inbox = this.#inboxes.get(`${request.queue ?? request.kind}/${request.key}`) ?? [];
        return this.#host.write({ request, inbox }, (sent) => commit({ ...request, sent }));
      });
      previous = result.catch(() => {});
      return result;
    };
    this.#session = session;
  }
}
