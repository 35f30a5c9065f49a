/**
 * I11: every node eventually forgets a dead node, and it stays forgotten.
 *
 * The time of death is taken from the injected faults, not from what nodes report.
 */
import type { WireEntry } from '../../src/wire/messages.ts';
import { indexOf } from './member.ts';
import type { Scene } from './scene.ts';
import { node } from './troubles.ts';
import type { Watch } from './watch.ts';

/** Allows for handshakes in progress, and for ticks. */
const SLACK_MS = 10_000;
/**
 * How many retention periods a dead node may survive as second-hand information. Gossip from a peer
 * that does not suspect the node yet restarts the receiver's retention period.
 */
const HEARSAYS = 2;

export class ForgettingCheck {
  readonly #scene: Scene;
  /** By id: when the last run of the node ended. */
  readonly #diedAtMs = new Map<string, number>();

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  born(id: string): void {
    this.#diedAtMs.delete(id);
  }

  died(id: string): void {
    if (!this.#diedAtMs.has(id)) this.#diedAtMs.set(id, this.#scene.now());
  }

  /**
   * Checks that no node lists a peer that it should have forgotten, or that died long before the
   * node started.
   */
  look(): void {
    const old = [...this.#diedAtMs].filter(([id]) => this.#sinceNoticedMs(id) > 0);
    if (old.length === 0) return;
    for (const { index } of this.#scene.members) {
      const watch = this.#scene.watchOf(index);
      if (watch?.isRunning) this.#lists(watch, new Map(old));
    }
  }

  /**
   * Whether node `own` must have forgotten the dead node `id` by now. It need not forget one of its
   * seeds.
   */
  isForgotten(own: number, id: string): boolean {
    const { limits, seeds } = this.#scene.plan;
    if (seeds[own]?.includes(indexOf(id))) return false;
    const keptMs = limits.downRetentionMs + 2 * limits.fullSyncIntervalMs;
    return this.#sinceNoticedMs(id) > keptMs;
  }

  /** Called when the node gossips a tombstone. */
  told(watch: Watch, { id, state, ageMs }: WireEntry): void {
    const { limits } = this.#scene.plan;
    const mostMs = state === 'left' ? limits.leftRetentionMs : limits.downRetentionMs;
    if (ageMs > mostMs / 2) {
      this.#note(watch, `tells of ${id}, ${state} for ${ageMs} ms, though others forget it soon`);
    }
    if (this.#sinceNoticedMs(id) > ageMs) {
      this.#note(watch, `says that ${id} is ${state} for ${ageMs} ms, and it is for longer`);
    }
  }

  #lists(watch: Watch, old: ReadonlyMap<string, number>): void {
    for (const { id } of watch.cluster.getNodes()) {
      const diedAtMs = old.get(id);
      if (diedAtMs === undefined) continue;
      if (this.isForgotten(watch.member.index, id)) {
        this.#note(watch, `lists ${id}, which is dead since ${diedAtMs}`);
      }
      if (watch.bornAtMs > diedAtMs + this.#noticedMs(diedAtMs)) {
        this.#note(watch, `has heard of ${id}, which was dead long before, since ${diedAtMs}`);
      }
    }
  }

  /**
   * For how long all nodes must have known that node `id` is dead. It is negative while some may
   * not know yet.
   */
  #sinceNoticedMs(id: string): number {
    const diedAtMs = this.#diedAtMs.get(id);
    if (diedAtMs === undefined) return Number.NEGATIVE_INFINITY;
    return this.#scene.now() - diedAtMs - this.#noticedMs(diedAtMs);
  }

  /** Time to notice a death, by silence or by gossip that stays unconfirmed. */
  #noticedMs(diedAtMs: number): number {
    const { plan, members, troubles, now } = this.#scene;
    const { hearsayRetentionMs, fullSyncIntervalMs } = plan.limits;
    const hearsayMs = HEARSAYS * (hearsayRetentionMs + 2 * fullSyncIntervalMs);
    const frozenMs = members.map(
      ({ index }) => troubles.within(node(index), 'frozen', diedAtMs, now()).lastedMs,
    );
    const allFrozenMs = frozenMs.reduce((sum, ms) => sum + ms, 0);
    return 3.3 * plan.silenceLimitMs + SLACK_MS + hearsayMs + allFrozenMs;
  }

  #note(watch: Watch, what: string): void {
    this.#scene.note(watch.member, 'I11', what);
  }
}
