/** Chooses the member of a group for an ask, and another member if that one refuses it. */
import {
  AskError,
  type AskReason,
  InvalidArgumentError,
  OverloadedError,
} from '../errors/actors.ts';
import { preview } from '../errors.ts';
import type { NodeRun } from './actors.ts';
import { leastOf, memberFor, nextOf } from './names/choice.ts';
import type { GroupTable } from './names/registry.ts';
import type { Ref } from './refs/ref.ts';

/**
 * Which member gets an ask. 'roundRobin': the members in turn. 'leastPending': the member with the
 * fewest pending asks from this node through this group. `key`: the same member for the same key,
 * on every node, as long as the actor is a member.
 *
 * 'roundRobin' and 'leastPending' skip the members on suspect nodes, which have missed heartbeats,
 * while the group has another member. `key` does not skip them: a key is assigned to another member
 * only when its member has left the group.
 */
export type MemberChoice = 'roundRobin' | 'leastPending' | { readonly key: string };

/** @throws InvalidArgumentError */
export function checkChoice(by: MemberChoice): void {
  const isKey = typeof by === 'object' && typeof by?.key === 'string';
  if (isKey || by === 'roundRobin' || by === 'leastPending') return;
  throw new InvalidArgumentError(
    `by must be 'roundRobin', 'leastPending' or { key }, got ${preview(by)}`,
  );
}

/** The rules in which the asks of a plain group and the calls of a service differ. */
export interface RouteRules {
  /** Whether an ask goes to another member after `no_actor`. */
  readonly passesEndedMembers: boolean;
  /** Whether an ask without a key goes to another member if it cannot be queued for the first. */
  readonly passesFullNodes?: boolean;
  /**
   * The number of this node's pending asks to the member, for 'leastPending'. `hasTurn` says
   * whether round robin would choose the member.
   */
  pendingOf(member: Ref, hasTurn: boolean): number;
  /** The members that get no ask without a key, unless no other member can take it. */
  skippedOf?(members: readonly Ref[]): readonly Ref[];
}

/** If a large group is overloaded, asking all its members would multiply the load. */
export const MAX_BUSY_MEMBERS = 4;

const NONE: readonly never[] = [];

/** The route of one ask. Each refusal rules out a node or a member, which bounds its length. */
export class GroupRoute {
  readonly #run: NodeRun;
  readonly #group: string;
  readonly #by: MemberChoice;
  readonly #rules: RouteRules;
  /** The uids of the nodes, and the ids of the members, that have refused this ask. */
  #refusing: readonly string[] = NONE;
  #busyCount = 0;

  constructor(run: NodeRun, group: string, by: MemberChoice, rules: RouteRules) {
    this.#run = run;
    this.#group = group;
    // The caller may refill its object for the next call.
    this.#by = typeof by === 'object' ? { key: by.key } : by;
    this.#rules = rules;
  }

  /** The member to ask, or undefined if there is none. */
  choose(): Ref | undefined {
    const { formerGroups, groups } = this.#run.node.directory;
    // A choice by key skips no member: all nodes must choose the same member for a key, but each
    // node suspects different peers.
    const healthy = typeof this.#by === 'object' ? undefined : this.#chooseHealthy();
    // `busy` allows the caller to repeat the ask, whereas the timeout of a frozen node would not.
    if (healthy || this.#busyCount > 0) return healthy;
    const isWilling = (member: Ref) => this.#isWilling(member);
    const isHeard = (member: Ref) => isWilling(member) && this.#isResponsive(member);
    const hasSkipped = this.#rules.skippedOf !== undefined && typeof this.#by !== 'object';
    return (
      (hasSkipped ? this.#chooseIn(groups, isHeard) : undefined) ??
      this.#chooseIn(groups, isWilling) ??
      this.#chooseIn(formerGroups, isWilling)
    );
  }

  /** The member to ask after `asked` has failed with `error`. Undefined if the ask must fail. */
  chooseAfter(asked: Ref, error: unknown): Ref | undefined {
    const reason = this.#refusalOf(asked, error);
    if (reason === undefined) return undefined;
    if (reason === 'busy') this.#busyCount += 1;
    if (this.#busyCount === MAX_BUSY_MEMBERS) return undefined;
    const isOfNode = reason === 'stopping' || reason === 'node_down';
    this.#refusing = [...this.#refusing, isOfNode ? asked.uid : asked.id];
    return this.choose();
  }

  #refusalOf(asked: Ref, error: unknown): AskReason | undefined {
    if (error instanceof AskError) return this.#isRefusal(asked, error) ? error.reason : undefined;
    const mayPass = this.#rules.passesFullNodes && typeof this.#by !== 'object';
    return mayPass && error instanceof OverloadedError ? 'busy' : undefined;
  }

  #isRefusal(asked: Ref, { delivered, reason }: AskError): boolean {
    if (delivered !== 'no') return false;
    const hasKey = typeof this.#by === 'object';
    if (reason === 'busy') return !hasKey;
    if (reason === 'no_actor') return this.#rules.passesEndedMembers;
    if (reason !== 'node_down') return reason === 'stopping';
    // An ask by key is not retried on another member while this one is still in the group. Other
    // nodes may still reach it, and would choose it for the same key.
    const members = this.#run.node.directory.groups.members(this.#group);
    return !hasKey || !members.some((member) => member.equals(asked));
  }

  #isWilling(member: Ref): boolean {
    const refusing = this.#refusing;
    return refusing === NONE || !(refusing.includes(member.uid) || refusing.includes(member.id));
  }

  #isResponsive({ nodeId }: Ref): boolean {
    return !this.#run.isSuspect(nodeId) && !this.#run.links?.isUnreachable(nodeId);
  }

  #chooseHealthy(): Ref | undefined {
    const { groups } = this.#run.node.directory;
    const skipped = this.#rules.skippedOf?.(groups.members(this.#group)) ?? NONE;
    return this.#chooseIn(
      groups,
      (member) =>
        this.#isWilling(member) && this.#isResponsive(member) && !skipped.includes(member),
    );
  }

  #chooseIn(table: GroupTable, isEligible: (member: Ref) => boolean): Ref | undefined {
    const by = this.#by;
    const members = table.members(this.#group);
    if (typeof by === 'object') return memberFor(by.key, members.filter(isEligible));
    if (by === 'roundRobin') return nextOf(members, () => table.turn(this.#group), isEligible);
    const turn = table.turn(this.#group);
    const count = (member: Ref) =>
      isEligible(member)
        ? this.#rules.pendingOf(member, member === members[turn])
        : Number.POSITIVE_INFINITY;
    return leastOf(members, turn, count);
  }
}
