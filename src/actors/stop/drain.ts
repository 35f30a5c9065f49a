/**
 * The graceful stop of one run of a node. It knows no kind of work: each feature registers a
 * source, and the waiting, the idleness and the warning about unfinished work all come from those.
 */
import type { DataPlaneHost, DrainPhase, DrainPhases } from '../../node/session/data-plane.ts';
import type { Timer } from '../../ports.ts';
import { ENDLESS_SHARE, type StopDeadlines, stopDeadlines } from './deadlines.ts';
import { hasOpen, type OpenWork, STAGES, type Stage, type WorkSource } from './work-source.ts';

/** The interval at which a stop checks its sources. Polling spares each call a callback. */
export const POLL_MS = 5;
/** The last stage of each state of the lifecycle chart. */
const LAST_STAGES = { draining: 'work', handingOver: 'handOver', terminating: 'replies' } as const;
const FIRST_HOOK = STAGES.indexOf('terminate');
const AFTER_HOOKS = STAGES.indexOf('requests');

interface StopPlan {
  /** `leaveTimeoutMs`. */
  readonly limitMs: number;
  /** The time for a singleton or a room to finish its work and move. */
  readonly moveMs: number;
}

export class Drain implements DrainPhases {
  plan: StopPlan = { limitMs: Infinity, moveMs: 0 };
  /** Whether a signal is stopping the node. It may also have ended the programs of steps. */
  isSignalled = false;
  /** Checks the sources without waiting for the next poll. */
  checkNow: (() => void) | undefined;
  readonly #host: Pick<DataPlaneHost, 'ports' | 'warn'>;
  /** In the order of their stages. */
  #sources: readonly WorkSource[] = [];
  /** The index of the present stage, or -1 before the stop. */
  #stage = -1;
  #isRefusing = false;
  /** Set when the hooks begin. They have their whole time, even if the process was blocked. */
  #hooks: { readonly from: number; readonly areOwn: boolean } | undefined;
  /** What `beforeHooks` of each source has returned. */
  readonly #beforeHooks = new Map<WorkSource, OpenWork[] | undefined>();
  /** When the stop began, on the monotonic clock. Each backlog moves it forward. */
  #from = 0;

  constructor(host: Pick<DataPlaneHost, 'ports' | 'warn'>) {
    this.#host = host;
    host.ports.clock.watchInvariants?.(this);
  }

  /** Only simulations call this. */
  invariants(): Record<string, boolean> {
    // Counting is slow, so it happens only in the few events of a stop.
    const isCounted = this.hasBegun && !this.isClosed;
    const counts = isCounted ? this.#sources.map(({ count }) => count?.() ?? 0) : [];
    return {
      'no count of open work is negative': counts.every((count) => count >= 0),
      'asks are refused only in a stop': this.hasBegun || !this.#isRefusing,
      'no hook runs while asks are accepted': this.#stage < FIRST_HOOK || this.#isRefusing,
    };
  }

  /** Registers sources of work. The returned function removes them. */
  add(...sources: readonly WorkSource[]): () => void {
    this.#sources = [...this.#sources, ...sources].sort((a, b) => stageOf(a) - stageOf(b));
    return () => {
      this.#sources = this.#sources.filter((source) => !sources.includes(source));
    };
  }

  get hasBegun(): boolean {
    return this.#stage >= 0;
  }

  /** Whether this node makes no more calls, because it is about to leave or has left. */
  get isClosed(): boolean {
    return STAGES[this.#stage] === 'replies';
  }

  get hasBacklog(): boolean {
    return this.#sources.some((source) => source.isBacklog && isAwaited(source));
  }

  /** The time since the stop began, without its backlogs. */
  get elapsedMs(): number {
    return Math.round(this.#host.ports.clock.now() - this.#from);
  }

  /** What remains of the limit. It is infinite until the stop begins. */
  get leftMs(): number {
    return this.hasBegun ? Math.max(0, this.#deadlines.limit - this.elapsedMs) : Infinity;
  }

  get goodbyeMs(): number {
    if (!this.hasBegun) return Infinity;
    const { hooks, end } = this.#deadlines;
    return end - Math.min(hooks, this.elapsedMs);
  }

  get #deadlines(): StopDeadlines {
    const lateMs = Math.max(this.#hooks?.from ?? 0, extensionOf(this.#sourcesOf(0, FIRST_HOOK)));
    return stopDeadlines({ ...this.plan, lateMs, hasHooks: this.#hooks?.areOwn === true });
  }

  get #hasHooks(): boolean {
    return this.#hooks?.areOwn ?? this.#sources.some((source) => source.hasHooks?.());
  }

  /**
   * Withdraws the node, and begins the moves. `elapsedMs` is the time since a signal. Returns false
   * if there is nothing to wait for.
   */
  begin(plan: StopPlan, elapsedMs = 0): boolean {
    this.plan = plan;
    this.#from = this.#host.ports.clock.now() - elapsedMs;
    this.#enter('work');
    this.#refuseIfDue();
    if (this.#sources.some(isAwaited)) return true;
    this.#enter('replies');
    return false;
  }

  /** Moves all deadlines by the time that a backlog has taken. */
  postpone(ms: number): void {
    this.#from += ms;
  }

  run(phase: DrainPhase, done: () => void): () => void {
    const { clock } = this.#host.ports;
    let timer: Timer = null;
    const cancel = () => {
      clock.clearTimeout(timer);
      if (this.checkNow === check) this.checkNow = undefined;
    };
    const check = () => {
      cancel();
      const leftMs = this.#advance(STAGES.indexOf(LAST_STAGES[phase]));
      if (leftMs > 0) {
        timer = clock.setTimeout(check, Math.min(POLL_MS, leftMs));
        this.checkNow = check;
        return;
      }
      if (phase === 'terminating') this.#cutOff();
      done();
    };
    if (phase !== 'draining') this.#enter(phase === 'handingOver' ? 'handOver' : 'terminate');
    check();
    return cancel;
  }

  /** Goes through the stages up to `last`. Returns the longest time that it may still wait. */
  #advance(last: number): number {
    for (;;) {
      for (const source of this.#sources) source.poll?.();
      this.#refuseIfDue();
      if (this.hasBacklog) return Infinity;
      if (this.#isWaiting()) return this.#stageLeftMs;
      const next = this.#stage < last && STAGES[this.#stage + 1];
      if (!next) return 0;
      this.#enter(next);
    }
  }

  #isWaiting(): boolean {
    // After the limit, running work is awaited once more, since hooks may start or release it.
    const awaitsWork = this.leftMs > 0 || (this.#stage === AFTER_HOOKS && this.#hasHooks);
    const due = this.#sourcesOf(awaitsWork ? 0 : FIRST_HOOK, this.#stage + 1);
    const isLate = this.elapsedMs >= ENDLESS_SHARE * this.plan.limitMs;
    if (!isLate || this.#stage >= AFTER_HOOKS || !this.#hasHooks) return due.some(isAwaited);
    // All parts must be taken at the same moment, even if the first source is still awaited.
    for (const source of due)
      if (!this.#beforeHooks.has(source)) this.#beforeHooks.set(source, source.beforeHooks?.());
    return due.some((source) => {
      const part = this.#beforeHooks.get(source);
      return part ? hasOpen(part) : isAwaited(source);
    });
  }

  /** The sources of the stages from the index `first` up to, but without, `end`. */
  #sourcesOf(first: number, end: number = STAGES.length): WorkSource[] {
    return this.#sources.filter((source) => stageOf(source) >= first && stageOf(source) < end);
  }

  get #stageLeftMs(): number {
    if (this.#stage < FIRST_HOOK) return this.leftMs;
    return (
      Math.max(this.#deadlines.hooks, extensionOf(this.#sourcesOf(FIRST_HOOK))) - this.elapsedMs
    );
  }

  #enter(stage: Stage): void {
    const areOwn = this.#hasHooks;
    this.#stage = STAGES.indexOf(stage);
    if (this.#stage >= FIRST_HOOK) this.#refuseIfDue();
    for (const source of this.#sources) if (source.stage === stage) source.begin?.();
    if (stage === 'terminate') this.#hooks = { from: this.elapsedMs, areOwn };
  }

  #refuseIfDue(): void {
    if (this.#isRefusing) return;
    const isBeforeDeadline = this.elapsedMs < this.#deadlines.newWork;
    const isNeeded = this.#sources.some((source) => source.keepsOpen?.(isBeforeDeadline));
    this.#isRefusing = !isNeeded || this.#stage >= FIRST_HOOK;
    if (this.#isRefusing) for (const source of this.#sources) source.refuse?.();
  }

  #cutOff(): void {
    if (!this.isClosed) this.#enter('replies');
    const counts = new Map<string, number>();
    for (const { name, count } of this.#sources)
      if (name && count) counts.set(name, (counts.get(name) ?? 0) + count());
    const unfinished = [...counts].flatMap(([name, sum]) => (sum > 0 ? `${name}: ${sum}` : []));
    if (unfinished.length > 0) {
      const notes = this.#sources.flatMap((source) => source.notes?.() ?? []);
      const message =
        `this node stops with unfinished work (${[...unfinished, ...notes].join(', ')}). ` +
        'Raise `leaveTimeoutMs`, or make the work shorter';
      this.#host.warn([{ code: 'CHARTMESH_DRAIN_TIMEOUT', message }]);
    }
    for (const source of this.#sources) source.cutOff?.();
  }
}

function stageOf({ stage }: WorkSource): number {
  return STAGES.indexOf(stage);
}

function isAwaited(source: WorkSource): boolean {
  return source.isAwaited?.() ?? (source.count?.() ?? 0) > 0;
}

/** The latest deadline that one of the sources asks for. */
function extensionOf(sources: readonly WorkSource[]): number {
  return Math.max(0, ...sources.map((source) => source.extendsTo?.() ?? 0));
}
