/** The application of one process, which serves entities and sends requests to them. */
import { defineKind, type EntitiesOf, entities } from '../../../src/durable/index.ts';
import { entity } from '../../../src/machine.ts';
import type { Timer } from '../../../src/ports.ts';
import type { SeededRandom } from '../../../src/testing/clock/random.ts';
import { between, chance, pick, whole } from '../draw.ts';
import { indexOf } from '../member.ts';
import type { Scene } from '../scene.ts';
import type { Watch } from '../watch.ts';
import type { Entities } from './entities.ts';
import type { Asked } from './ledger.ts';
import type { EntitiesPlan } from './plan.ts';
import { type Clerk, type Diary, type Job, postMachine, type Take } from './post.ts';

const KIND = 'posts';
/** The timeout of requests. It is long enough for another node to take over any entity. */
const PATIENCE_MS = 10_000;
/** Time for a handshake, if the address answers. */
const DIAL_MS = 10_000;

/**
 * Because the kind has `input`, an entity is created by its first event, even if a message arrives
 * before `create` is called.
 */
function postKind(clerk: Clerk, idleMs: number) {
  return defineKind({ name: KIND, machine: postMachine(clerk), input: (key) => ({ key }), idleMs });
}

export class EntityHost implements Clerk {
  readonly watch: Watch;
  readonly #scene: Scene;
  readonly #world: Entities;
  readonly #plan: EntitiesPlan;
  readonly #random: SeededRandom;
  readonly #served: EntitiesOf<ReturnType<typeof postKind>>;
  readonly #timers = new Set<Timer>();
  /** Aborted when the node stops. */
  #life = new AbortController();

  constructor(watch: Watch, scene: Scene, world: Entities, plan: EntitiesPlan) {
    this.watch = watch;
    this.#scene = scene;
    this.#world = world;
    this.#plan = plan;
    this.#random = watch.member.node.random.fork('entities');
    const { cluster } = watch;
    const { idleMs } = plan;
    const asking = {
      actors: cluster.actors,
      roundTrip: (target: string, options?: { readonly timeoutMs?: number }) => {
        const announced = target.slice(target.indexOf('@') + 1, target.lastIndexOf(':'));
        const present = scene.members[indexOf(target)]?.node.address ?? announced;
        for (const host of [announced, present]) {
          scene.dials.asked(watch.member.index, host, scene.now() + DIAL_MS);
        }
        return cluster.roundTrip(target, options);
      },
    };
    this.#served = entities(asking, postKind(this, idleMs));
    cluster.onStatusChange((status) => {
      if (status === 'running') this.#goOn();
      if (status === 'stopped') this.#hush();
    });
    cluster.events$.subscribe((event) => {
      if (event.type !== 'entity.halted') return;
      scene.note(watch.member, 'E1', `halts ${event.entity}: ${String(event.error)}`);
    });
  }

  // ---- for the machines -------------------------------------------------------------------------

  now(): number {
    return this.#scene.now();
  }

  next(key: string) {
    return entity(KIND, this.#world.nextOf(key));
  }

  acted(entity: string, number: number, effectKey: unknown): void {
    this.#world.ledger.acted(entity, number, effectKey);
  }

  work({ number, forMs }: Job, effectKey: unknown, signal: AbortSignal): Promise<number> {
    this.#world.ledger.worked(number, effectKey);
    const { clock } = this.watch;
    return new Promise((resolve) => {
      const timer = clock.setTimeout(() => resolve(number), forMs);
      signal.addEventListener('abort', () => clock.clearTimeout(timer), { once: true });
    });
  }

  // ---- what the program asks --------------------------------------------------------------------

  /** Whether the entity has answered. */
  async probe(key: string): Promise<boolean> {
    return this.#ask(key, 'none');
  }

  async read(key: string): Promise<Diary | undefined> {
    const promised = this.#world.ledger.acknowledged(key);
    const open = this.#world.asks.begin(this.watch, this.#node, `a look at ${key}`, PATIENCE_MS);
    try {
      const state = await this.#served.get(key).snapshot({
        ...{ timeoutMs: PATIENCE_MS, signal: this.#life.signal },
      });
      const diary: Diary | undefined = Object(state).context;
      this.#world.ledger.read(key, promised, diary);
      return diary;
    } catch {
      return undefined;
    } finally {
      this.#world.asks.end(open);
    }
  }

  /** Asks or reads the entity about ten times a second, until `untilMs`. */
  throng(key: string, untilMs: number, wish: Take['wish']): void {
    this.#later(between(this.#random, 0, 200), () => {
      if (this.#scene.now() > untilMs) return;
      this.throng(key, untilMs, wish);
      if (chance(this.#random, 0.5)) void this.read(key);
      else void this.#ask(key, wish);
    });
  }

  #goOn(): void {
    this.#later(between(this.#random, 0, 2 * this.#plan.gapMs), () => {
      if (this.#scene.now() > this.#scene.plan.calmMs) return;
      this.#goOn();
      const key = pick(this.#random, ['e0', ...this.#world.keys]);
      if (chance(this.#random, 0.2)) void this.#create(key);
      if (chance(this.#random, 0.3)) void this.read(key);
      for (let count = pick(this.#random, [1, 1, 3]); count > 0; count -= 1) {
        void this.#ask(key, pick(this.#random, ['none', 'ring', 'work', 'send']));
      }
    });
  }

  /**
   * Calls `create`, even for an entity that exists. If that reset the entity, the ledger would
   * report its earlier events as lost.
   */
  async #create(key: string): Promise<void> {
    const { asks, ledger } = this.#world;
    const open = asks.begin(this.watch, this.#node, `the creation of ${key}`, PATIENCE_MS);
    try {
      await this.#served.create(
        key,
        { key },
        { timeoutMs: PATIENCE_MS, signal: this.#life.signal },
      );
    } catch (error) {
      ledger.creationFailed(key, error);
    } finally {
      asks.end(open);
    }
  }

  async #ask(key: string, wish: Take['wish']): Promise<boolean> {
    const forMs = between(this.#random, 0, pick(this.#random, [10, 1_000, 10_000]));
    // A retried event is exempt from the order check.
    const tries = chance(this.#random, 0.2) ? whole(this.#random, 1, 3) : 1;
    const asked = this.#world.ledger.ask(key, wish, tries === 1 ? this : {});
    const once = tries === 1 ? undefined : `once ${asked.number}`;
    for (let left = tries; left > 0 && this.watch.status === 'running'; left -= 1) {
      if (await this.#try(asked, forMs, once)) return true;
    }
    return false;
  }

  async #try(asked: Asked, forMs: number, once: string | undefined): Promise<boolean> {
    const { asks, ledger } = this.#world;
    const { number, key, wish } = asked;
    const what = `event ${number} for ${key}`;
    const open = asks.begin(this.watch, this.#node, what, PATIENCE_MS);
    try {
      const answer = await this.#served
        .get(key)
        .ask(
          { type: 'take', number, wish, forMs },
          { timeoutMs: PATIENCE_MS, signal: this.#life.signal, once },
        );
      const count = typeof answer === 'number' ? answer : answer.count;
      ledger.answered(asked, count, once === undefined);
      // Reads immediately, because a reply that was sent before its state was stored can be
      // detected only until the next write ends.
      if (wish === 'keep') void this.read(key);
      return true;
    } catch (error) {
      ledger.failed(asked, error);
      return false;
    } finally {
      asks.end(open);
    }
  }

  /** Tracks the current run of the node, which may stop and start while requests wait. */
  get #node() {
    const { signal } = this.#life;
    return {
      get isOver() {
        return signal.aborted;
      },
    };
  }

  #hush(): void {
    for (const timer of this.#timers) this.watch.clock.clearTimeout(timer);
    this.#timers.clear();
    this.#life.abort();
    this.#life = new AbortController();
  }

  #later(afterMs: number, run: () => void): void {
    const timer = this.watch.clock.setTimeout(() => {
      this.#timers.delete(timer);
      run();
    }, afterMs);
    this.#timers.add(timer);
  }
}
