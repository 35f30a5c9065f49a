import type { Slots } from './concurrency.ts';
import type { IncomingCall } from './incoming-call.ts';

/**
 * The calls of a replica whose promises have not settled, even if their callers have given up. They
 * are kept in an array, because V8 rebuilds the table of a `Set` as entries come and go.
 */
export class RunningCalls {
  readonly #calls: IncomingCall[] = [];
  readonly #counts = new Map<string, number>();

  get all(): readonly IncomingCall[] {
    return this.#calls;
  }

  countOf(method: string): number {
    return this.#counts.get(method) ?? 0;
  }

  add(call: IncomingCall): void {
    call.index = this.#calls.push(call) - 1;
    this.#counts.set(call.request.method, this.countOf(call.request.method) + 1);
  }

  remove(call: IncomingCall): void {
    const last = this.#calls.pop();
    if (last && last !== call) {
      last.index = call.index;
      this.#calls[call.index] = last;
    }
    this.#counts.set(call.request.method, this.countOf(call.request.method) - 1);
  }

  /** The methods of the calls that hang, if those hold all slots of a `concurrency`. */
  blockingMethods(now: number): readonly string[] {
    const hung = new Map<Slots, string[]>();
    for (const call of this.#calls) {
      const { slots } = call.method;
      if (!slots || !call.hangs(now)) continue;
      hung.getOrInsert(slots, []).push(call.request.method);
    }
    return [...hung].flatMap(([{ size }, methods]) => (methods.length >= size ? methods : []));
  }

  /** Frees the counts of idle methods, which a reload may have removed. */
  prune(): void {
    for (const [method, count] of this.#counts) if (count === 0) this.#counts.delete(method);
  }
}
