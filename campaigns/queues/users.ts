/** The producers of a seed, and its operator. They use only the public methods of the queue. */
import type { Queue } from '../../src/durable/index.ts';
import type { SeededRandom } from '../../src/testing/clock/random.ts';
import type { Simulation } from '../../src/testing/index.ts';
import { pick } from '../slow-links.ts';
import type { Control, Diary, Item } from './diary.ts';
import { drawEndings, KEYS } from './plan.ts';
import { processOf } from './worker.ts';

/** The operator's node, which has no faults of its own. */
export const STEADY = 'p1';
const PAGE = 1_000;

export class Users {
  /** The queue of the latest process of each node. */
  readonly queues = new Map<string, Queue<number>>();
  readonly #sim: Simulation;
  readonly #diary: Diary;
  readonly #random: SeededRandom;

  constructor(sim: Simulation, diary: Diary, random: SeededRandom) {
    this.#sim = sim;
    this.#diary = diary;
    this.#random = random;
  }

  get operator(): Queue<number> {
    return this.queues.get(STEADY) as Queue<number>;
  }

  /** Adds items at one moment on one node, sometimes in a transaction that commits late. */
  burst(size = pick(this.#random, this.#diary.plan.bursts), key?: string): void {
    const [diary, random] = [this.#diary, this.#random];
    const node = pick(random, this.#runningNodes);
    const transaction = random.float() < 0.15 ? this.#sim.store.begin() : null;
    const line = transaction ? `transaction ${diary.items.length}` : processOf(node);
    const keys = key ? [key] : pick(random, [KEYS, [pick(random, KEYS)]]);
    const adds = Array.from({ length: size }, async () => {
      const item = this.#newItem(
        !key && random.float() < diary.plan.keyless ? null : pick(random, keys),
        line,
      );
      const options = { ...optionsOf(item), ...(transaction && { tx: transaction.tx }) };
      await this.queues.get(node.name)?.add(item.id, options);
      if (!transaction) this.#committed(item);
      return item;
    });
    void Promise.allSettled(adds).then(async (results) => {
      if (!transaction) return;
      await this.#sleep(pick(random, [3, 40, 400, 2_500]));
      transaction.commit();
      for (const each of results) if (each.status === 'fulfilled') this.#committed(each.value);
    });
  }

  /** Adds an earlier item with `once` again, from any node. */
  duplicate(): void {
    const recent = this.#diary.items.slice(pick(this.#random, [-5, -50, 0]));
    const item = pick<Item | undefined>(
      this.#random,
      recent.filter(({ hasOnce }) => hasOnce),
    );
    if (!item) return;
    item.hasDuplicates = true;
    const queue = this.queues.get(pick(this.#random, this.#runningNodes).name);
    const acknowledge = () => Object.assign(item, { isAcknowledged: true });
    queue?.add(item.id, optionsOf(item)).then(acknowledge, () => {});
  }

  /** Makes one call as an operator. It may fail during a fault. */
  async operate(): Promise<void> {
    const [random, { operator }, { keyRate }] = [this.#random, this, this.#diary.plan];
    // A key that has just started a call is likely to be in the middle of a turn.
    const busy = this.#diary.calls.at(-1)?.queueKey ?? '';
    const key = KEYS.includes(busy) && random.float() < 0.5 ? busy : pick(random, KEYS);
    const configure = () => {
      const perKey = pick(random, [1, 1, 2]);
      const rate = keyRate && { ...keyRate, count: keyRate.count * pick(random, [0.5, 1.5]) };
      const control = { type: 'configure', key, perKey, rateCount: rate?.count ?? 0 } as const;
      return this.#control(control, () => operator.configure(key, { perKey, keyRate: rate }));
    };
    const pause = async () => {
      await this.#control({ type: 'pause', key }, () => operator.pause(key));
      await this.#sleep(pick(random, [0, 100, 1_500]));
      if (random.float() < 0.8) await this.resume(key);
    };
    const resume = () => this.resume(key);
    const others = [configure, () => this.#drop(key), () => this.#resend()];
    await pick(random, [pause, pause, resume, ...others])().catch(() => {});
  }

  resume(key: string): Promise<void> {
    return this.#control({ type: 'resume', key }, () => this.operator.resume(key));
  }

  /** Lists all dead letters, and notes their reasons in the diary. */
  async deadLetters(): Promise<Map<string, Item>> {
    const found = new Map<string, Item>();
    for (let after: string | undefined, isOver = false; !isOver;) {
      const page = await this.operator.deadLetters({ limit: PAGE, after });
      for (const { id, event, reason } of page) {
        const item = this.#diary.items[Number(event?.input)] as Item;
        item.deaths.add(reason);
        found.set(id, item);
      }
      [after, isOver] = [page.at(-1)?.id, page.length === 0];
    }
    return found;
  }

  async #drop(key: string): Promise<void> {
    const { operator } = this;
    const listed = await operator.items(key, { limit: pick(this.#random, [1, 3, 40]) });
    const chosen = listed.slice(pick(this.#random, [0, -1]));
    const ids = chosen.map(({ id }) => id);
    const { running } = await this.#control({ type: 'drop', key }, () => operator.drop(key, ids));
    for (const { id, input } of chosen) {
      const item = this.#diary.items[Number(input)] as Item;
      if (!running.includes(id)) item.dropped = { at: this.#diary.now(), until: Infinity };
    }
  }

  async #resend(): Promise<void> {
    const letters = [...(await this.deadLetters())].slice(0, 20);
    if (letters.length === 0) return;
    this.#diary.note(`resend ${letters.map(([, { id }]) => id)}`);
    for (const [, { dropped }] of letters)
      if (dropped) dropped.until = Math.min(dropped.until, this.#diary.now());
    await this.operator.resend({ ids: letters.map(([id]) => id) });
  }

  async #control<T>(
    given: Omit<Control, 'at' | 'until' | 'isConfirmed'>,
    call: () => Promise<T>,
  ): Promise<T> {
    const diary = this.#diary;
    const control = { ...given, at: diary.now(), until: Infinity, isConfirmed: false };
    diary.controls.push(control);
    diary.note(Object.values(given).join(' '));
    try {
      const result = await call();
      control.isConfirmed = true;
      return result;
    } finally {
      control.until = diary.now();
    }
  }

  #newItem(key: string | null, line: string): Item {
    const { items, plan, now } = this.#diary;
    const item: Item = {
      ...{ id: items.length, key, line, addedAt: now(), committedAt: Infinity },
      ...{ isAcknowledged: false, hasDuplicates: false, deaths: new Set(), dropped: null },
      hasOnce: this.#random.float() < plan.once,
      endings: drawEndings(this.#random, plan),
      calls: [],
    };
    items.push(item);
    return item;
  }

  #committed(item: Item): void {
    item.committedAt = this.#diary.now();
    item.isAcknowledged = true;
  }

  get #runningNodes() {
    return this.#sim.nodes.filter(({ status, isFrozen }) => status === 'running' && !isFrozen);
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#sim.clock.setTimeout(resolve, ms));
  }
}

function optionsOf({ id, key, hasOnce }: Item) {
  return { ...(key !== null && { key }), ...(hasOnce && { once: `item ${id}` }) };
}
