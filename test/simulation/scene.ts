/** State that the checkers share: the plan, the faults, the reports of nodes, and violations. */
import type { Dials } from './dials.ts';
import type { ForgettingCheck } from './forgetting-check.ts';
import type { Member } from './member.ts';
import type { Plan } from './plan.ts';
import { node, pair, type Troubles } from './troubles.ts';
import type { Watch } from './watch.ts';

/** A violated invariant. */
export interface Breach {
  readonly rule: string;
  readonly atMs: number;
  readonly who: string;
  readonly what: string;
}

export interface Scene {
  readonly plan: Plan;
  readonly troubles: Troubles;
  readonly members: readonly Member[];
  readonly dials: Dials;
  readonly forgetting: ForgettingCheck;
  now(): number;
  /**
   * The recorded reports (`Watch`) of the node's current process, or undefined if it has no
   * process.
   */
  watchOf(index: number): Watch | undefined;
  /**
   * Whether the application has disconnected the two nodes on purpose, and has not connected them
   * again.
   */
  isHung(a: number, b: number): boolean;
  /** Records that the application on node `a` has asked to connect to node `b`. */
  reunited(a: number, b: number): void;
  note(member: Member | null, rule: string, what: string): void;
}

/** Whether a fault has affected either node, or the path between them, in that interval. */
export function areTroubled(
  { troubles }: Scene,
  a: number,
  b: number,
  fromMs: number,
  toMs: number,
): boolean {
  return [node(a), node(b), pair(a, b)].some((whom) => troubles.touched(whom, fromMs, toMs));
}
