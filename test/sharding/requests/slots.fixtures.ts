import { Slots } from '../../../src/sharding/requests/slots.ts';

interface Like {
  readonly endsAtOnce?: boolean;
  readonly shard?: number;
  readonly bytes?: number;
}

/** Works until the test ends the work. */
class Task {
  readonly #slots: Slots<Task>;
  readonly #begun: string[];
  readonly #name: string;
  readonly #endsAtOnce: boolean;
  readonly shard: number;
  readonly bytes: number;

  constructor(slots: Slots<Task>, begun: string[], name: string, like: Like = {}) {
    this.#slots = slots;
    this.#begun = begun;
    this.#name = name;
    this.#endsAtOnce = like.endsAtOnce ?? false;
    this.shard = like.shard ?? 0;
    this.bytes = like.bytes ?? 1;
  }

  resumed(): void {
    this.#begun.push(`${this.#name} again`);
  }

  start(): void {
    this.#begun.push(this.#name);
    if (this.#endsAtOnce) this.#slots.release(this);
  }
}

export function setUp(
  maxConcurrentHandlers: number,
  maxWaitingRequests: number,
  maxConcurrentPerShard = Number.POSITIVE_INFINITY,
) {
  const limits = { maxConcurrentHandlers, maxConcurrentPerShard, maxWaitingRequests };
  const slots = new Slots<Task>({ ...limits, maxWaitingBytes: 1_000_000 }, () => {});
  const begun: string[] = [];
  const task = (name: string, like: Like = {}) => new Task(slots, begun, name, like);
  return { slots, begun, task };
}
