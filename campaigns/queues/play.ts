/**
 * One seed of the campaign `queues`. Three workers run a queue with random options, while all nodes
 * add items, an operator controls its keys, and faults overlap. `judge.ts` then checks the calls.
 */
import { queue } from '../../src/durable/index.ts';
import { createSimulation, type SimulatedNode, seededRandom } from '../../src/testing/index.ts';
import { observedStore } from '../../src/testing/simulation/observed-store.ts';
import { drawLinks, isSlowSeed, pick, slowDown } from '../slow-links.ts';
import { Diary, describeItem, hasSucceeded, type Item } from './diary.ts';
import { Faults, WORKERS } from './faults.ts';
import { type Finding, judge } from './judge.ts';
import { drawPlan, KEYS } from './plan.ts';
import { STEADY, Users } from './users.ts';
import { QUEUE, queueOn } from './worker.ts';

const NAMES = [STEADY, 'p2', ...WORKERS];
const SHARED_KEYS = Array.from({ length: 16 }, (_, at) => `~${at}`);
const ROUNDS = 5;
const HOUR_MS = 3_600_000;
/** Longer than any backoff, window or takeover, and shorter than the sweep of parked items. */
const QUIET_MS = 20_000;

export interface Outcome {
  readonly finding: string | null;
  readonly detail?: string;
  readonly items: number;
  readonly calls: number;
}

export function play(seed: number): Promise<Outcome> {
  return new Queues(seed).play();
}

class Queues {
  readonly #random;
  readonly #sim;
  readonly #diary;
  readonly #users;
  readonly #faults;
  /** Whether the seed has only faults that must not cause any repeat. */
  readonly #isGentle;

  constructor(seed: number) {
    const random = seededRandom(seed).fork('queues');
    const plan = drawPlan(random);
    const links = isSlowSeed(seed) ? drawLinks(random.fork('links'), NAMES) : null;
    const sim = createSimulation({
      seed,
      nodes: NAMES.map((name) => ({ name })),
      ...(links && { network: links.network }),
      store: { latencyMs: { min: plan.storeMs / 5, max: plan.storeMs } },
      maxTraceLines: 1,
      onStart: (node) => this.#serve(node),
    });
    sim.clock.checksInvariants = true;
    if (links) slowDown(sim, links);
    this.#random = random;
    this.#sim = sim;
    this.#isGentle = seed % 3 === 0;
    this.#diary = new Diary(plan, () => sim.clock.now());
    this.#users = new Users(sim, this.#diary, random.fork('users'));
    this.#faults = new Faults(sim, this.#diary, random.fork('faults'));
    this.#diary.note(JSON.stringify({ ...plan, links }));
  }

  async play(): Promise<Outcome> {
    const [sim, diary] = [this.#sim, this.#diary];
    sim.start();
    await sim.waitForConvergence();
    await sim.advance(2_000);
    if (diary.plan.hasIdleHour) await this.#idleForAnHour();
    await this.#work();
    const atEnd = await this.#finish();
    const [finding = null, text] = judge(diary) ?? atEnd ?? [];
    await sim.dispose();
    const detail = [text, ...diary.history].join('\n');
    const counts = { items: diary.items.length, calls: diary.calls.length };
    return { finding, ...(finding !== null && { detail }), ...counts };
  }

  #serve(node: SimulatedNode): void {
    const { name, cluster } = node;
    const store = observedStore(this.#sim.store, (session) => {
      const write = session.write.bind(session);
      session.write = (request) => {
        this.#faults.beforeWrite(name);
        return write(request);
      };
    });
    const handle = WORKERS.includes(name)
      ? queue(cluster, queueOn(node, this.#diary), { store })
      : queue(cluster, { name: QUEUE }, { store });
    this.#users.queues.set(name, handle as Users['operator']);
  }

  /** Adds an item to each key at about the moment at which the key is deleted. */
  async #idleForAnHour(): Promise<void> {
    const [sim, { calls, plan }] = [this.#sim, this.#diary];
    for (const key of KEYS) this.#users.burst(1, key);
    await sim.advance(8_000);
    for (const key of KEYS) {
      const { until = 0 } = calls.findLast(({ queueKey }) => queueKey === key) ?? {};
      const at = Math.min(until, sim.clock.now()) + HOUR_MS;
      const offMs = (this.#random.float() - 0.3) * pick(this.#random, [10 * plan.storeMs, 300]);
      sim.clock.setTimeout(() => this.#users.burst(2, key), at + offMs - sim.clock.now());
    }
    await sim.skip(HOUR_MS - 25_000);
    await sim.advance(28_000);
  }

  /** Each round has a rush of items, into which a fault and some controls fall. */
  async #work(): Promise<void> {
    const [sim, users, random] = [this.#sim, this.#users, this.#random];
    const pending: Promise<void>[] = [];
    const within = (ms: number, act: () => void) => sim.clock.setTimeout(act, random.float() * ms);
    for (let round = 0; round < ROUNDS; round += 1) {
      const [rushMs, before] = [pick(random, [100, 1_000]), this.#diary.calls.length];
      for (let left = 8; left > 0; left -= 1) {
        within(rushMs, () => users.burst());
        within(2 * rushMs, () => users.duplicate());
      }
      // Faults and controls need running calls, which may begin well after the first `add`.
      const [count, endMs] = [before + pick(random, [1, 5, 20]), sim.clock.now() + rushMs];
      const isBusy = () => this.#diary.calls.length >= count || sim.clock.now() >= endMs;
      await sim.until(isBusy);
      for (let left = this.#diary.plan.hasControls ? 3 : 0; left > 0; left -= 1)
        within(pick(random, [0, 30, 1_500]), () => pending.push(users.operate()));
      await sim.advance(pick(random, [0, 2, 20, 200]));
      pending.push(this.#faults.inject(this.#isGentle));
      await sim.advance(pick(random, [300, 2_000, 5_000]));
    }
    await sim.advance(3_000);
    await sim.settle(Promise.all(pending), { withinMs: 120_000 });
  }

  /** Lets the queue drain, first with its keys as they are, and then with all of them resumed. */
  async #finish(): Promise<Finding | null> {
    await this.#sim.waitForConvergence();
    const finding = await this.#drain(['paused', 'blocked']);
    if (finding) return finding;
    for (const item of this.#diary.items) item.endings.length = 0;
    await this.#sim.settle(Promise.all(KEYS.map((key) => this.#users.resume(key))));
    return this.#drain([]);
  }

  /** Waits until only keys in the `held` states have items, or until no call starts any more. */
  async #drain(held: readonly unknown[]): Promise<Finding | null> {
    const [sim, { items, calls }] = [this.#sim, this.#diary];
    let finding: Finding | null = null;
    for (let quietMs = 0; quietMs < QUIET_MS && calls.length < 20 * items.length;) {
      const before = calls.length;
      await sim.advance(2_000);
      quietMs = calls.length === before ? quietMs + 2_000 : 0;
      if (quietMs === 0) continue;
      finding = await sim.settle(this.#inspect(held));
      if (finding === null) return null;
    }
    return finding ?? ['a key is stuck', 'its calls never end'];
  }

  /** Reads the items before the dead letters, so that one which dies meanwhile is not missed. */
  async #inspect(held: readonly unknown[]): Promise<Finding | null> {
    const { operator } = this.#users;
    const listed = await operator.list({ limit: 1_000 });
    const states = new Map(listed.map(({ key, value }) => [key, value]));
    const [waiting, stuck] = [new Set<unknown>(), [] as string[]];
    const read = async (key: string) => {
      const state = states.get(key);
      const mayWait = held.includes(state);
      let page = await operator.items(key, { limit: mayWait ? 1_000 : 1 });
      if (page.length > 0 && !mayWait) stuck.push(`${key} is ${state} with item ${page[0]?.input}`);
      while (mayWait && page.length > 0) {
        for (const { input } of page) waiting.add(input);
        page = await operator.items(key, { limit: 1_000, after: page.at(-1)?.id });
      }
    };
    await Promise.all([...new Set([...KEYS, ...SHARED_KEYS, ...states.keys()])].map(read));
    const dead = new Set((await this.#users.deadLetters()).values());
    if (stuck.length > 0) return ['a key is stuck', stuck.join(', ')];
    const isKept = (item: Item) =>
      item.calls.some(hasSucceeded) || dead.has(item) || waiting.has(item.id);
    const lost = this.#diary.items.find((item) => item.isAcknowledged && !isKept(item));
    return lost ? ['an item is lost', describeItem(lost)] : null;
  }
}
