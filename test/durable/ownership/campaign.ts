import type { StatementFate } from '../../../src/durable/store/memory/memory-session.ts';
import type { SeededRandom } from '../../../src/testing/clock/random.ts';
import type { Added } from './key-server.ts';
import { type HolderOptions, LeaseHolders } from './lease-holders.ts';

const KEYS = 6;
const NODES = ['a', 'b', 'c', 'd'];

/** The acknowledged writes of all callers, and every violated invariant. */
export class Ledger {
  readonly broken: string[] = [];
  acknowledged = 0;
  reads = 0;
  /** The longest time from a request to its reply, including all retries. */
  slowestMs = 0;
  readonly #lists = new Map<string, Set<number>>();

  promises(key: string): ReadonlySet<number> {
    return new Set(this.#lists.get(key));
  }

  acknowledge(key: string, added: number): void {
    this.acknowledged += 1;
    const list = this.#lists.get(key) ?? new Set();
    this.#lists.set(key, list.add(added));
  }

  /**
   * Checks that a reply contains each number that was acknowledged before its request, exactly
   * once, and in the order of the epochs.
   */
  check(key: string, list: readonly Added[], promised: ReadonlySet<number>, when: string): void {
    const found = new Set(list.map(([number]) => number));
    const missing = [...promised].filter((number) => !found.has(number));
    if (missing.length > 0) this.broken.push(`${when}: ${key} lacks ${missing.join()}`);
    if (found.size < list.length) this.broken.push(`${when}: ${key} has a number twice`);
    const isTurn = list.some(([, epoch], index) => epoch < (list[index - 1]?.[1] ?? 0));
    if (isTurn) this.broken.push(`${when}: two owners write ${key} in turn`);
  }
}

/**
 * Simulates one caller, which adds numbers to a key's list or reads it, one request at a time,
 * through a random node.
 */
export async function call(world: LeaseHolders, ledger: Ledger, caller: number, untilMs: number) {
  const random = world.random.fork(`caller ${caller}`);
  const pause = (ms: number) => new Promise<void>((resolve) => world.clock.setTimeout(resolve, ms));
  const key = `k${caller % KEYS}`;
  const shard = caller % KEYS;
  for (let turn = 0; world.clock.now() < untilMs; turn += 1) {
    const add = random.float() < 0.5 ? caller * 1e6 + turn : null;
    const beganAtMs = world.clock.now();
    while (world.clock.now() < untilMs) {
      const from = pick(random, world.running);
      const promised = ledger.promises(key);
      const answer = from ? await world.ask(from, { key, shard, add }) : null;
      if (answer?.type !== 'done') {
        await pause(10);
        continue;
      }
      ledger.check(key, answer.list, promised, `at ${Math.round(world.clock.now())}`);
      ledger.slowestMs = Math.max(ledger.slowestMs, world.clock.now() - beganAtMs);
      if (add === null) ledger.reads += 1;
      else ledger.acknowledge(key, add);
      break;
    }
    await pause(random.float() * 400);
  }
}

type Fault = (world: LeaseHolders, random: SeededRandom) => Promise<void> | void;

const FAULTS: Record<string, Fault> = {
  async kill(world, random) {
    const node = pick(random, world.running);
    if (!node || world.running.length < 2) return;
    world.kill(node);
    world.clock.setTimeout(() => void world.add(node.name), 50 + random.float() * 3_000);
  },
  freeze(world, random) {
    const node = pick(random, world.running);
    if (!node) return;
    world.freeze(node);
    world.clock.setTimeout(() => world.thaw(node), random.float() * 8_000);
  },
  cut(world, random) {
    const node = pick(random, world.running);
    if (!node) return;
    world.cut(node);
    world.clock.setTimeout(() => world.heal(node), random.float() * 5_000);
  },
  /**
   * A node, or the whole cluster, loses the store: statements are refused, get lost, or get no
   * reply.
   */
  away(world, random) {
    const node = random.float() < 0.3 ? null : pick(random, world.running);
    const nodes = node ? [node] : world.running;
    const fates: readonly StatementFate[] = [
      { lost: 'refused' },
      { lost: 'request' },
      { lost: 'reply' },
    ];
    const fate = pick(random, fates) ?? null;
    for (const each of nodes) each.fate = () => fate;
    world.clock.setTimeout(() => {
      for (const each of nodes) each.fate = null;
    }, random.float() * 7_000);
  },
  /** Some statements of a node arrive late, or their replies do. */
  slow(world, random) {
    const node = pick(random, world.running);
    if (!node) return;
    node.fate = () => {
      if (random.float() < 0.7) return null;
      return { delayMs: random.float() * 2_500, replyMs: random.float() * 300 };
    };
    world.clock.setTimeout(() => {
      node.fate = null;
    }, random.float() * 6_000);
  },
  /** From now on, the hand-overs of one node have to wait for running promises. */
  promise(world, random) {
    const node = pick(random, world.running);
    if (node) node.keys.promiseMs = random.float() * 7_000;
  },
  restart(world) {
    world.store.restart();
  },
  date(world, random) {
    pick(random, world.running)?.clock.jumpWall((random.float() - 0.5) * 7_200_000);
  },
  async roll(world, random) {
    const node = pick(random, world.running);
    if (!node || world.running.length < 2) return;
    await world.leave(node, 3_000);
    world.clock.setTimeout(() => void world.add(node.name), 50 + random.float() * 2_000);
  },
};

export interface Outcome {
  readonly broken: readonly string[];
  readonly acknowledged: number;
  readonly reads: number;
  readonly faults: readonly string[];
  readonly shares: readonly number[];
}

/**
 * Runs a cluster under random faults for `forMs`. After the faults have ended, the cluster must
 * converge.
 */
export async function campaign(options: HolderOptions, forMs = 30_000): Promise<Outcome> {
  const world = new LeaseHolders({ messageLoss: 0.02, ...options });
  const random = world.random.fork('faults');
  for (const name of NODES) await world.add(name, { wallOffsetMs: random.float() * 100_000 });
  await world.run(2_000);
  const ledger = new Ledger();
  const endMs = world.clock.now() + forMs;
  const callers = Array.from({ length: KEYS * 2 }, (_, caller) =>
    call(world, ledger, caller, endMs + 10_000),
  );
  const faults: string[] = [];
  while (world.clock.now() < endMs) {
    const [name, fault] = pick(random, Object.entries(FAULTS)) ?? [];
    faults.push(`${Math.round(world.clock.now())} ${name}`);
    void fault?.(world, random);
    await world.run(random.float() * 3_000);
  }
  // The last faults end by themselves within 8 s. A lost message may be made up for only when the
  // shard table is next read.
  await world.run(8_000);
  const isEven = await world.run(36_000, () => world.isEven());
  let areDone = false;
  void Promise.all(callers).then(() => {
    areDone = true;
  });
  await world.run(10_000, () => areDone);
  const broken = [...ledger.broken, ...world.wrongs];
  if (!isEven) broken.push(`not even in the end: ${world.shares().join()}`);
  if (!areDone) broken.push('callers wait for ever');
  const { acknowledged, reads } = ledger;
  return { broken, acknowledged, reads, faults, shares: world.shares() };
}

function pick<T>(random: SeededRandom, from: readonly T[]): T | undefined {
  return from[Math.floor(random.float() * from.length)];
}
