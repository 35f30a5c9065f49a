// Appends consecutive numbers to machines at a steady rate, without waiting for replies.
import { timeNow } from '../../harness/fleet.mjs';

/** Two requests go to a key at once, so that a move could reorder them. */
const BURST = 2;
const EVERY_MS = 10;

export class Load {
  #append;
  #keys;
  #calls;

  /** `append(key, number)` resolves to the id of the process that has replied. */
  constructor(keys, append) {
    this.#append = append;
    this.#keys = keys;
    this.#calls = new Map(keys.map((key) => [key, []]));
  }

  /** Sends while `work` runs. Resolves to these calls, once all have settled. */
  async during(work) {
    const pending = [];
    let turn = 0;
    const timer = setInterval(() => {
      const key = this.#keys[turn % this.#keys.length];
      turn += 1;
      for (let count = 0; count < BURST; count += 1) pending.push(this.#call(key));
    }, EVERY_MS);
    await work().finally(() => clearInterval(timer));
    return Promise.all(pending);
  }

  /** Whether `log` has each acknowledged number of `key` once and in order, and no other. */
  matches(key, log) {
    const acknowledged = this.#calls.get(key).filter(({ error }) => !error);
    return log.join() === acknowledged.map(({ number }) => number).join();
  }

  /** How often the next reply for a key came from another process. */
  get moves() {
    return [...this.#calls.values()].flatMap((calls) => {
      const pids = calls.flatMap(({ pid }) => pid ?? []);
      return pids.slice(1).filter((pid, at) => pid !== pids[at]);
    }).length;
  }

  async #call(key) {
    const calls = this.#calls.get(key);
    const call = { key, number: calls.length + 1 };
    calls.push(call);
    const sentAt = timeNow();
    try {
      call.pid = await this.#append(key, call.number);
    } catch (error) {
      call.error = error;
    }
    return { ...call, waitMs: timeNow() - sentAt };
  }
}

/** The time within which `share` of the calls have settled. */
export function waitOf(calls, share) {
  const waits = calls.map(({ waitMs }) => waitMs).sort((a, b) => a - b);
  return waits[Math.ceil(share * waits.length) - 1];
}

export const failedOf = (calls) => calls.filter(({ error }) => error);

export const notesOn = (failed) => failed.slice(0, 5).map(({ key, error }) => `${key}: ${error}`);
