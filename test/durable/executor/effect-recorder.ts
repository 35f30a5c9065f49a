/** One process on a virtual clock, and everything that is observable outside its machines. */
import { afterAll, beforeAll, vi } from 'vitest';
import type {
  ActionArgs,
  AnyActorRef,
  AnyEventObject,
  AnyStateMachine,
  EventObject,
  MachineContext,
  ProvidedActor,
} from 'xstate';
import { assign } from 'xstate';
import type { Clock, Timer } from '../../../src/ports.ts';

interface Waiting {
  readonly at: number;
  readonly fire: () => void;
}

export class VirtualClock implements Clock {
  readonly machineStartedAt = 0;
  readonly #timers = new Set<Waiting>();
  time: number;

  constructor(time = 1_000) {
    this.time = time;
  }

  readonly now = () => this.time;
  readonly wallNow = () => this.time;
  readonly setTimeout = (fire: () => void, delayMs: number): Timer => {
    const timer = { at: this.time + delayMs, fire };
    this.#timers.add(timer);
    return timer;
  };
  readonly clearTimeout = (timer: Timer): void => {
    for (const each of this.#timers) if (each === timer) this.#timers.delete(each);
  };
  readonly endOfTurn = (run: () => void): void => queueMicrotask(run);
  readonly afterPoll = (run: () => void): void => void setImmediate(run);

  /** Advances from one timer to the next; `settle` waits for everything that a timer triggers. */
  async advance(ms: number, settle: () => Promise<void> = tick): Promise<void> {
    const end = this.time + ms;
    await settle();
    for (let next = this.#next(end); next; next = this.#next(end)) {
      this.#timers.delete(next);
      this.time = Math.max(this.time, next.at);
      next.fire();
      await settle();
    }
    this.time = end;
  }

  #next(end: number): Waiting | undefined {
    let first: Waiting | undefined;
    for (const timer of this.#timers) {
      if (timer.at <= end && (first === undefined || timer.at < first.at)) first = timer;
    }
    return first;
  }
}

/** XState warns of events for actors that have ended. Call this at the top of a test file. */
export function muteWarnings(): void {
  beforeAll(() => void vi.spyOn(console, 'warn').mockImplementation(() => {}));
  afterAll(() => void vi.restoreAllMocks());
}

/** Waits until all promises have settled that need no timer. */
export function tick(): Promise<void> {
  return new Promise((resolve) => void setImmediate(resolve));
}

interface Job {
  readonly label: string;
  readonly key: string;
  resolve(value: string): void;
  reject(error: Error): void;
}

interface Source {
  count: number;
  next(value: unknown): void;
}

interface Observer {
  next?(value: unknown): void;
}

export class EffectRecorder {
  readonly clock: VirtualClock;
  readonly lines: string[] = [];
  /** Promises that the script settles. */
  jobs: Job[] = [];
  #sources: Source[] = [];
  showsKeys = false;
  /** The effects of a dead process are not logged. */
  isAlive = true;
  keyOf: (actor: AnyActorRef) => string | undefined = () => undefined;
  /** Sees each effect before it is logged. */
  watch: (line: string, key: string | undefined) => void = () => {};

  constructor(now?: number) {
    this.clock = new VirtualClock(now);
  }

  /**
   * Logs an effect. A line that begins with `+` means that an invocation has started, which happens
   * again after a crash. A line that begins with `-` is not repeated after a crash: an invocation
   * has ended, or the effect cannot be stored in a record.
   */
  readonly log = (line: string, key?: string): void => {
    if (this.isAlive) this.watch(line, key);
    const named = this.showsKeys && key !== undefined ? `${line} as ${key}` : line;
    if (this.isAlive) this.lines.push(`${named} @${this.clock.now()}`);
  };

  readonly job = (label: string, signal: AbortSignal, self: AnyActorRef): Promise<string> =>
    new Promise((resolve, reject) => {
      const key = this.keyOf(self) ?? '';
      const job = { label, key, resolve, reject };
      this.log(`+start ${label}`, key);
      this.jobs.push(job);
      signal.addEventListener('abort', () => {
        this.log(`-abort ${label}`);
        this.jobs = this.jobs.filter((each) => each !== job);
      });
    });

  settleJob(isGood: boolean): void {
    const job = this.jobs.shift();
    if (isGood) job?.resolve(`${job.label}!`);
    else job?.reject(new Error(`${job.label}?`));
  }

  readonly source = (label: string) => ({
    subscribe: (observer: unknown) => {
      this.log(`+subscribe ${label}`);
      const { next }: Observer = Object(observer);
      const source = { count: 0, next: (value: unknown) => next?.(value) };
      this.#sources.push(source);
      return {
        unsubscribe: () => {
          this.log(`-unsubscribe ${label}`);
          this.#sources = this.#sources.filter((each) => each !== source);
        },
      };
    },
  });

  /** The oldest source emits a value, or an event of the type. */
  speak(type: string | undefined): void {
    const [source] = this.#sources;
    if (source === undefined) return;
    source.count += 1;
    source.next(type === undefined ? source.count : { type, n: source.count });
  }
}

export interface Entry {
  readonly make: (world: EffectRecorder) => AnyStateMachine;
  readonly events: readonly string[];
  readonly input?: unknown;
  /** The machine invokes promises that are made by `EffectRecorder.job`. */
  readonly hasJobs?: boolean;
  /**
   * The machine subscribes to `EffectRecorder.source`, which emits plain values (`'values'`) or events of
   * this type.
   */
  readonly sources?: 'values' | string;
  /** Its code restarts after a crash, and so emits different values. */
  readonly beginsAnew?: boolean;
}

type Args = ActionArgs<MachineContext, EventObject, EventObject> & { readonly key?: string };

/** An action that logs when it runs, and with what. */
export function say(world: EffectRecorder, label: string) {
  return (args: Args): void => {
    const { context, event, key } = args;
    world.log(`${label} on ${event.type} with ${JSON.stringify(plain(context))}`, key);
  };
}

/** Replaces each actor in a context with a placeholder. */
function plain(context: MachineContext): unknown {
  const isActor = (value: unknown) =>
    typeof value === 'object' && value !== null && 'send' in value;
  return JSON.parse(JSON.stringify(context, (_, value) => (isActor(value) ? 'actor' : value)));
}

export function count<TActor extends ProvidedActor>(field: string) {
  return assign<MachineContext, AnyEventObject, undefined, AnyEventObject, TActor>(
    ({ context }) => ({ [field]: context[field] + 1 }),
  );
}
