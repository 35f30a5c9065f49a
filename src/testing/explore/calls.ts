/** Turns each attempt of a faked step into two moves: its request and its response. */
import type { StepArgs } from '../../durable/machine/attempts.ts';
import { EXPLORE } from '../../limits.ts';
import type { Agenda } from './agenda.ts';
import type { FakedStep } from './faked-kinds.ts';
import { formatError, serialize } from './format.ts';
import type { Play } from './scenario.ts';

const FAULTS: Record<string, { readonly hasEffect: boolean; readonly isOutage: boolean }> = {
  'it fails': { hasEffect: false, isOutage: false },
  'it fails, as do all retries': { hasEffect: false, isOutage: true },
  'it takes effect, but the response is lost': { hasEffect: true, isOutage: false },
  'it takes effect, but no attempt gets a response': { hasEffect: true, isOutage: true },
};

interface OpenCall {
  readonly timeoutMs: number;
  resolve(output: unknown): void;
  reject(error: unknown): void;
}

export class Calls {
  /** The attempts that wait for their response. */
  readonly #open = new Set<OpenCall>();
  /** For each idempotency key in an outage, the number of attempts that have yet to fail. */
  readonly #outages = new Map<string, number>();
  readonly #agenda: Agenda;
  readonly #play: Play<unknown>;

  constructor(agenda: Agenda, play: Play<unknown>) {
    this.#agenda = agenda;
    this.#play = play;
  }

  get hasOutage(): boolean {
    return this.#outages.size > 0;
  }

  /** The time within which all open calls time out; 0 if there are none. */
  get timeoutMs(): number {
    return Math.max(0, ...[...this.#open].map(({ timeoutMs }) => timeoutMs));
  }

  get fingerprint(): unknown {
    return this.#outages;
  }

  /** Drops the callers after a crash. Their requests may still reach the provider. */
  abandon(): void {
    this.#open.clear();
  }

  call(step: FakedStep, args: StepArgs<unknown>): Promise<unknown> {
    const { key, signal } = args;
    const failures = this.#outages.get(key);
    if (failures !== undefined) {
      this.#setOutage(key, failures - 1);
      return Promise.reject(noResponse());
    }
    return new Promise((resolve, reject) => {
      const closing = (settle: (value: unknown) => void) => (value: unknown) => {
        if (this.#open.delete(call)) settle(value);
      };
      const call = {
        timeoutMs: step.timeoutMs,
        resolve: closing(resolve),
        reject: closing(reject),
      };
      this.#open.add(call);
      signal.addEventListener('abort', () => call.reject(signal.reason));
      this.#agenda.next.push({
        name: `${step.name} is called with the key ${key}`,
        faults: () => (this.#open.has(call) ? Object.keys(FAULTS) : []),
        run: (fault) => this.#request(step, args, call, fault),
      });
    });
  }

  #request(step: FakedStep, args: StepArgs<unknown>, call: OpenCall, fault?: string): void {
    const { hasEffect = true, isOutage = false } = FAULTS[fault ?? ''] ?? {};
    if (isOutage) {
      const retries = Math.min(step.retries, EXPLORE.maxOutageRetries);
      this.#setOutage(args.key, retries + 1 - args.attempt);
    }
    // By default the response comes before the moves that the fake adds, such as a webhook.
    const position = this.#agenda.next.length;
    const respond = (text: string, run: () => void) => {
      const move = { name: `${step.name} ${text}`, run, isObsolete: () => !this.#open.has(call) };
      if (fault === undefined) this.#agenda.next.splice(position, 0, move);
      else call.reject(noResponse());
    };
    new Promise((resolve) => resolve(hasEffect ? step.fake(args, this.#play) : undefined)).then(
      (output) => {
        const text = output === undefined ? 'returns' : `returns ${serialize(output)}`;
        respond(text, () => call.resolve(output));
      },
      (error) => respond(`throws "${formatError(error)}"`, () => call.reject(error)),
    );
  }

  #setOutage(key: string, failures: number): void {
    if (failures > 0) this.#outages.set(key, failures);
    else this.#outages.delete(key);
  }
}

function noResponse(): Error {
  return new Error('no response');
}
