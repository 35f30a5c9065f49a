/**
 * Flap damping: passes ups and downs from the charts to the user, and delays a flapping node's up.
 */
import type { NodeId } from '../membership/node-id.ts';
import type { NodeDownReason, NodeInfo } from '../membership/node-info.ts';
import type { Timer } from '../ports.ts';
import { Part } from './charts/part.ts';
import type { ViewParts } from './view/view-parts.ts';

export interface DamperOwner {
  up(info: NodeInfo): void;
  down(id: NodeId, reason: NodeDownReason): void;
}

type Parts = Pick<ViewParts, 'clock' | 'config' | 'event' | 'nodes'> & {
  readonly owner: DamperOwner;
};

export interface Flapping {
  /** The times of recent ups and downs, oldest first, as many as the decision needs. */
  readonly at: readonly number[];
  /** The last delay, or 0 without one. */
  readonly holdMs: number;
}

export const STEADY: Flapping = { at: [], holdMs: 0 };

const FLAP_WINDOW_MS = 60_000;
/** The ups and downs within the window that are still normal: two quick restarts, and one more. */
const MAX_TRANSITIONS = 5;
const FIRST_HOLD_MS = 1_000;
const MAX_HOLD_MS = 60_000;

/** Records an up or a down. The delay doubles with each up, and is reset when the flapping ends. */
export function flapped(before: Flapping, now: number, isUp: boolean): Flapping {
  const recent = before.at.filter((at) => now - at < FLAP_WINDOW_MS);
  const at = [...recent, now].slice(-(MAX_TRANSITIONS + 1));
  if (at.length <= MAX_TRANSITIONS) return { at, holdMs: 0 };
  if (!isUp) return { at, holdMs: before.holdMs };
  return { at, holdMs: Math.min(MAX_HOLD_MS, Math.max(FIRST_HOLD_MS, before.holdMs * 2)) };
}

/** Whether the node has been steady for a whole window. */
export function isSteady({ at }: Flapping, now: number): boolean {
  return at.every((moment) => now - moment >= FLAP_WINDOW_MS);
}

export class Damper extends Part<Parts> {
  /** The recent ups and downs, by node. */
  readonly #flapping = new Map<NodeId, Flapping>();
  readonly #held = new Map<NodeId, Timer>();
  /** When each node said goodbye. Neither a goodbye nor the start that follows it is a flap. */
  readonly #left = new Map<NodeId, number>();
  /** No node's last up or down is older, so nothing expires until a window after this time. */
  #oldestAt = this.parts.clock.now();

  up(id: NodeId): void {
    const holdMs = this.#left.delete(id) ? 0 : this.#note(id, true);
    const { clock, event, nodes, owner } = this.parts;
    if (holdMs === 0) return owner.up(nodes.infoOf(id));
    const timer = clock.setTimeout(() => {
      this.#held.delete(id);
      owner.up(nodes.infoOf(id));
    }, holdMs);
    this.#held.set(id, timer);
    event({ type: 'node.held', nodeId: id, holdMs });
  }

  /** Reports a node as down, unless its nodeUp is still delayed: then the user sees neither. */
  down(id: NodeId, reason: NodeDownReason): void {
    if (reason === 'graceful_shutdown') this.#left.set(id, this.parts.clock.now());
    else this.#note(id, false);
    const timer = this.#held.get(id);
    if (timer === undefined) return this.parts.owner.down(id, reason);
    this.parts.clock.clearTimeout(timer);
    this.#held.delete(id);
  }

  /** Forgets the nodes that have been steady for a whole window. */
  sweep(now: number): void {
    if (now - this.#oldestAt < FLAP_WINDOW_MS) return;
    this.#oldestAt = now;
    for (const [id, flapping] of this.#flapping) {
      if (isSteady(flapping, now)) this.#flapping.delete(id);
      else this.#oldestAt = Math.min(this.#oldestAt, Math.max(...flapping.at));
    }
    for (const [id, at] of this.#left) {
      if (now - at >= FLAP_WINDOW_MS) this.#left.delete(id);
      else this.#oldestAt = Math.min(this.#oldestAt, at);
    }
  }

  stop(): void {
    for (const timer of this.#held.values()) this.parts.clock.clearTimeout(timer);
    this.#held.clear();
  }

  #note(id: NodeId, isUp: boolean): number {
    if (!this.parts.config.flapDamping) return 0;
    const after = flapped(this.#flapping.get(id) ?? STEADY, this.parts.clock.now(), isUp);
    this.#flapping.set(id, after);
    return after.holdMs;
  }
}
