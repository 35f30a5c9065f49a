/**
 * Turns each attempt of a faked step into two moves that a run schedules separately: the request
 * and the response.
 */
import type { RunArgs } from '../../../durable/machine/attempts.ts';
import { fieldsOf } from '../../../fields.ts';
import { EXPLORE } from '../../../limits/explore.ts';
import type { Agenda } from './agenda.ts';
import { type FakedStep, isMistake } from './faked-kinds.ts';
import { formatError, formatValue } from './format.ts';
import { coarse } from './keys.ts';
import type { Play, ScenarioFailure } from './scenario.ts';
import type { StoredEntities } from './stored-entities.ts';
import { entryOf, type TraceEntry } from './trace.ts';

const FAULTS: Record<string, { readonly hasEffect: boolean; readonly isOutage: boolean }> = {
  'it fails': { hasEffect: false, isOutage: false },
  'it fails, as do all retries': { hasEffect: false, isOutage: true },
  'it takes effect, but the response is lost': { hasEffect: true, isOutage: false },
  'it takes effect, but no attempt gets a response': { hasEffect: true, isOutage: true },
};

const FAULT_NAMES = Object.keys(FAULTS);

interface OpenCall {
  /** The virtual time at which the attempt times out. */
  readonly timeoutAtMs: number;
  /** The entity whose step has made the call. */
  readonly caller: string | null;
  /** How many retries follow if this attempt and all later ones fail. */
  readonly retriesLeft: number;
  /** Keeps the call open at its timeout. */
  outlast(): void;
  resolve(output: unknown): void;
  reject(error: unknown): void;
}

export interface CallHost {
  readonly agenda: Agenda;
  readonly play: Play<unknown>;
  readonly trace: TraceEntry[];
  readonly stored: StoredEntities;
  now(): number;
}

export class Calls {
  #mistake: ScenarioFailure | null = null;
  /** The fakes that have not settled, each with the signal of its attempt. */
  readonly #running = new Set<{ readonly name: string; readonly signal: AbortSignal }>();
  /** The attempts that wait for their response. */
  readonly #open = new Set<OpenCall>();
  /** The calls that have timed out, but whose delayed response the step may still accept. */
  readonly #late = new Set<OpenCall>();
  /**
   * For each idempotency key whose provider is in a simulated outage, how many more attempts will
   * fail.
   */
  readonly #outages = new Map<string, number>();
  readonly #host: CallHost;

  constructor(host: CallHost) {
    this.#host = host;
  }

  get hasOutage(): boolean {
    return this.#outages.size > 0;
  }

  /**
   * The first bug that was found in a fake, such as a `TypeError` or a failure to return. Read it
   * only while the node is idle.
   */
  get failure(): ScenarioFailure | null {
    const stuck = [...this.#running].find(({ signal }) => hasTimedOut(signal));
    if (stuck === undefined) return this.#mistake;
    return {
      summary: `The fake '${stuck.name}' has not returned. It must not wait for real timers or I/O`,
    };
  }

  /** For each open call, the time until it times out. */
  get timeoutsMs(): readonly number[] {
    return [...this.#open].map(({ timeoutAtMs }) => timeoutAtMs - this.#host.now());
  }

  get fingerprint(): unknown {
    return [this.#outages, this.timeoutsMs.map(coarse), this.#late.size];
  }

  get hasLateCalls(): boolean {
    return this.#late.size > 0;
  }

  /** Lets the late calls fail, which frees their permits. */
  failLateCalls(): void {
    for (const call of this.#late) call.reject(noResponse());
  }

  /** Drops the callers after a crash. Their requests may still reach the provider. */
  abandon(): void {
    this.#open.clear();
    this.#late.clear();
    this.#running.clear();
  }

  /** `onOutlast` is called once it is known that the call will stay open at its timeout. */
  call(step: FakedStep, given: RunArgs, onOutlast?: () => void): Promise<unknown> {
    // An attempt starts right after the write that counts it, so the latest writer is its entity.
    const { normalize, latest: caller } = this.#host.stored;
    const args = { ...given, key: normalize(given.key) };
    const { key, signal, input, attempt, progress } = args;
    const failures = this.#outages.get(key);
    const uncounted = this.#host.stored.uncounted(caller, given.key);
    const retries = step.atMostOnce ? 0 : Math.min(step.retries, EXPLORE.maxOutageRetries);
    const retriesLeft = retries + 1 - (attempt - uncounted);
    if (failures !== undefined) {
      // If the first attempt of the outage reported a checkpoint, it did not use up a retry, so
      // more attempts have to fail.
      this.#setOutage(key, uncounted > 0 ? retriesLeft : failures - 1);
      return Promise.reject(noResponse());
    }
    return new Promise((resolve, reject) => {
      const closing = (settle: (value: unknown) => void) => (value: unknown) => {
        if (this.#open.delete(call) || this.#late.delete(call)) settle(value);
      };
      let outlasts = false;
      const call = {
        timeoutAtMs: this.#host.now() + step.timeoutMs,
        caller,
        retriesLeft,
        outlast: () => {
          outlasts = step.maySucceedLate === true && !given.call?.hasReadSignal && retriesLeft > 0;
          if (outlasts) onOutlast?.();
        },
        resolve: closing(resolve),
        reject: closing(reject),
      };
      this.#open.add(call);
      if (given.call) given.call.onDropped = () => call.reject(signal.reason);
      signal.addEventListener('abort', () => {
        if (this.#open.has(call) && hasTimedOut(signal)) {
          const text = `attempt ${attempt} of ${step.name} times out`;
          this.#host.trace.push(entryOf('note', text, { from: caller }));
        }
        if (outlasts && hasTimedOut(signal) && this.#open.delete(call)) this.#late.add(call);
        else call.reject(signal.reason);
      });
      const text = input === undefined ? '' : `(${normalize(formatValue(input))})`;
      const count = attempt === 1 ? '' : ` (attempt ${attempt})`;
      this.#host.agenda.next.push({
        type: 'request',
        from: caller,
        to: step.name,
        subject: step.name,
        name: `${step.name}${text} is called with the key ${key}${count}`,
        data: [input, progress],
        faults: () => (this.#open.has(call) ? FAULT_NAMES : []),
        remark: () => (this.#open.has(call) ? '' : `, although ${endOf(signal)}`),
        run: (fault) => this.#request(step, args, call, fault),
      });
    });
  }

  #request(step: FakedStep, args: RunArgs, call: OpenCall, fault?: string): void {
    const { hasEffect = true, isOutage = false } = FAULTS[fault ?? ''] ?? {};
    if (isOutage) this.#setOutage(args.key, call.retriesLeft);
    const running = { name: step.name, signal: args.signal };
    if (this.#open.has(call)) this.#running.add(running);
    // By default the response comes before the moves that the fake adds, such as a webhook.
    const position = this.#host.agenda.next.length;
    const respond = (text: string, data: unknown, run: () => void, onDelay?: () => void) => {
      const move = {
        type: 'response',
        from: step.name,
        to: call.caller,
        subject: `the response of ${step.name}`,
        name: `${step.name} ${text}`,
        data: [args.key, data],
        isObsolete: () => !this.#open.has(call) && !this.#late.has(call),
        onDelay,
        run,
      } as const;
      this.#running.delete(running);
      if (fault === undefined) this.#host.agenda.next.splice(position, 0, move);
      else call.reject(noResponse());
    };
    new Promise((resolve) =>
      resolve(hasEffect ? step.fake(args, this.#host.play) : undefined),
    ).then(
      (output) => {
        const text = output === undefined ? 'returns' : `returns ${formatValue(output)}`;
        respond(text, output, () => call.resolve(output), call.outlast);
      },
      (cause) => {
        if (isMistake(cause)) {
          this.#mistake ??= {
            summary: `The fake '${step.name}' threw: ${formatError(cause)}`,
            cause,
          };
        }
        respond(`throws "${formatError(cause)}"`, cause, () => call.reject(cause));
      },
    );
  }

  #setOutage(key: string, failures: number): void {
    if (failures > 0) this.#outages.set(key, failures);
    else this.#outages.delete(key);
  }
}

export function hasTimedOut({ reason }: AbortSignal): boolean {
  return fieldsOf(reason).reason === 'timeout';
}

/** Describes why the caller has stopped waiting for the response to a request. */
function endOf(signal: AbortSignal): string {
  if (!signal.aborted) return 'its process has crashed';
  return hasTimedOut(signal) ? 'its attempt has timed out' : 'its attempt was cancelled';
}

function noResponse(): Error {
  return new Error('no response');
}
