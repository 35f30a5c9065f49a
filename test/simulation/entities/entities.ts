/** Entities in the simulation: their hosts, the requests to them, and their invariants. */
import { seededRandom } from '../../../src/testing/index.ts';
import { SimulatedStore } from '../../../src/testing/simulation/simulated-store.ts';
import type { Simulation } from '../../../src/testing/simulation/simulation.ts';
import { Asks } from '../asks.ts';
import { indexOf } from '../member.ts';
import type { Scene } from '../scene.ts';
import type { Throng } from '../step.ts';
import { node, STORE, wayToStore } from '../troubles.ts';
import type { Watch } from '../watch.ts';
import { EntityHost } from './entity-host.ts';
import { Ledger } from './ledger.ts';
import type { Diary } from './post.ts';
import { WatchedTables } from './watched-tables.ts';

/** The effects of a fault may show this much later. */
const AFTERMATH_MS = 20_000;

export class Entities {
  readonly ledger: Ledger;
  readonly asks: Asks;
  readonly store: SimulatedStore;
  readonly keys: readonly string[];
  /** The largest wall clock skew between two machines so far. */
  datesApartMs = 0;
  readonly #scene: Scene;
  readonly #dates = new Map<number, number>();
  readonly #hosts = new Map<number, EntityHost>();
  readonly #silent = new Set<string>();
  readonly #tables: WatchedTables[] = [];

  constructor(scene: Scene, sim: Simulation) {
    this.#scene = scene;
    this.asks = new Asks(scene, 'E1');
    this.keys = Array.from({ length: scene.plan.entities?.keys ?? 0 }, (_, at) => `e${at}`);
    const broken = (rule: string, what: string) => scene.note(null, rule, what);
    const { troubles } = scene;
    this.ledger = new Ledger({
      ...{ broken, now: scene.now },
      datesApartMs: () => this.datesApartMs,
      wasCalm: (fromMs, toMs) => !troubles.areAny(fromMs - AFTERMATH_MS, toMs),
    });
    const createTables = () => {
      const tables = new WatchedTables({
        broken,
        listed: (nodes) => scene.dials.listed(nodes),
        now: scene.now,
        awayMs: (sinceMs) => troubles.within(STORE, 'away', sinceMs, scene.now()).lastedMs,
        wasCalm: (id, sinceMs) =>
          ![node(indexOf(id)), wayToStore(indexOf(id))].some((whom) =>
            troubles.touched(whom, sinceMs, scene.now()),
          ),
      });
      this.#tables.push(tables);
      return tables;
    };
    const environment = {
      ...{ clock: sim.clock, random: seededRandom(scene.plan.seed).fork(STORE) },
      record: { check: () => {}, note: (_: string, what: string) => sim.note(`store ${what}`) },
      namesOf: (names: string | readonly string[] = sim.nodes.map(({ name }) => name)) =>
        typeof names === 'string' ? [names] : names,
    };
    this.store = new SimulatedStore(environment, {}, createTables);
  }

  /**
   * Lets pending promises settle, which form long chains for entities. `nextTick` runs after all of
   * them. Waiting for the event loop instead would be slower, because it would poll the kernel
   * after each simulated event.
   */
  settle(): Promise<void> {
    return new Promise((resolve) => {
      process.nextTick(resolve);
    });
  }

  /** Called when a process starts. */
  born(watch: Watch): void {
    const { plan } = this.#scene;
    if (!plan.entities) return;
    const { index } = watch.member;
    this.#hosts.set(index, new EntityHost(watch, this.#scene, this, plan.entities));
  }

  nextOf(key: string): string {
    return this.keys[(this.keys.indexOf(key) + 1) % this.keys.length] ?? key;
  }

  /** The wall clock of a machine jumps. */
  jumped(index: number, byMs: number): void {
    this.#dates.set(index, (this.#dates.get(index) ?? 0) + byMs);
    const dates = this.#scene.members.map((member) => this.#dates.get(member.index) ?? 0);
    this.datesApartMs = Math.max(this.datesApartMs, Math.max(...dates) - Math.min(...dates));
  }

  /** All nodes send requests to one entity for a while. */
  throng({ key, forMs, wish = 'none' }: Omit<Throng, 'atMs'>): void {
    const untilMs = this.#scene.now() + forMs;
    const name = this.keys[key % this.keys.length];
    if (name === undefined) return;
    for (const host of this.#running()) host.throng(name, untilMs, wish);
  }

  /** Makes the store end the lease of a node, even if the node is healthy. */
  evict(index: number): void {
    for (const tables of this.#tables) tables.evict((id) => indexOf(id) === index);
  }

  /** E7: without faults, every node reaches every entity. */
  probe(): void {
    for (const host of this.#running()) {
      for (const key of this.keys) {
        const what = `${key} from ${host.watch.member.name}`;
        this.#silent.add(what);
        void host.probe(key).then((isAnswered) => isAnswered && this.#silent.delete(what));
      }
    }
  }

  /** The first unanswered probe, or null. */
  silence(): string | null {
    const [first] = this.#silent;
    return first ?? null;
  }

  /** Compares the states of the entities with the events that were sent. */
  async audit(): Promise<void> {
    const [host] = this.#running();
    const diaries = new Map<string, Diary>();
    for (const key of this.keys) {
      const diary = await host?.read(key);
      if (diary) diaries.set(key, diary);
      else if (host) this.#scene.note(host.watch.member, 'E7', `${key} shows no state`);
    }
    this.ledger.audit(diaries, (key) => this.nextOf(key));
  }

  #running(): readonly EntityHost[] {
    const hosts = [...this.#hosts.values()];
    return hosts.filter(
      ({ watch }) => this.#scene.watchOf(watch.member.index) === watch && watch.isRunning,
    );
  }
}
