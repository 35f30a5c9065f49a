/** A group: actors on any nodes that joined the same name. */
import type { Observable } from 'rxjs';
import type { NodeRun } from '../actors/actors.ts';
import type { AskOptions } from '../actors/association/association.ts';
import { timeLimitMs } from '../actors/association/deadlines.ts';
import { leastOf, memberFor, nextOf } from '../actors/names/choice.ts';
import type { DirectoryWatch } from '../actors/names/directory-watch.ts';
import type { GroupTable } from '../actors/names/registry.ts';
import { checkName, type Naming } from '../actors/naming.ts';
import type { Answer, Question } from '../actors/refs/messages.ts';
import { currentAndChanges } from '../actors/refs/observe.ts';
import type { Ref } from '../actors/refs/ref.ts';
import {
  AskError,
  EmptyGroupError,
  InvalidArgumentError,
  NotSerializableError,
} from '../errors/actors.ts';
import { trackCall } from '../errors/first-calls.ts';
import { preview } from '../errors.ts';
import { checkRef } from './config/arguments.ts';

/**
 * Which member gets an ask. 'roundRobin': the members in turn. 'leastPending': the member with the
 * fewest pending asks from this node through this group. `key`: the same member for the same key,
 * on every node, as long as the actor is a member.
 *
 * 'roundRobin' and 'leastPending' skip the members on suspect nodes, which have missed heartbeats,
 * while the group has another member. `key` does not: it moves only when its member has left.
 */
export type MemberChoice = 'roundRobin' | 'leastPending' | { readonly key: string };

export interface GroupAskOptions extends AskOptions {
  /** Default 'roundRobin'. */
  readonly by?: MemberChoice | undefined;
}

/**
 * The number of pending asks per member, for 'leastPending'. Several nodes in one process have
 * separate `Ref` objects, and so separate counts.
 */
const pending = new WeakMap<Ref, number>();

const NO_REFUSALS: readonly string[] = [];

/**
 * A group of actors, found by name. A Group object holds no state of its own: it needs no closing,
 * and stays valid when the node restarts.
 */
export class Group<TMessage = unknown> {
  readonly name: string;
  /** Emits the members on subscription, and again whenever actors join or leave. */
  readonly members$: Observable<readonly Ref<TMessage>[]>;
  readonly #naming: Naming;

  /** @throws NameError */
  constructor(name: string, naming: Naming, watch: DirectoryWatch) {
    checkName(name);
    this.name = name;
    this.#naming = naming;
    this.members$ = currentAndChanges(
      () => this.members,
      (changed) => watch.onGroup(name, changed),
    );
  }

  /** The known members, in the same order on every node. Empty while the node does not run. */
  get members(): readonly Ref<TMessage>[] {
    return this.#naming.directory?.groups.members(this.name) ?? [];
  }

  /**
   * Adds an actor to the group, until the actor ends or leaves. Resolves once this node knows the
   * member. Joining twice changes nothing.
   *
   * @throws NameError, OverloadedError, ClusterNotStartedError
   */
  async join(ref: Ref<TMessage>, options?: AskOptions): Promise<void> {
    checkRef('ref', ref);
    return this.#naming.join(this.name, ref, options);
  }

  /**
   * Removes an actor from the group. Resolves to whether the actor was a member.
   *
   * @throws NameError, OverloadedError, ClusterNotStartedError
   */
  async leave(ref: Ref<TMessage>, options?: AskOptions): Promise<boolean> {
    checkRef('ref', ref);
    return this.#naming.leave(this.name, ref, options);
  }

  /**
   * Sends a message to every member, including those on this node. Returns the number of members.
   * If the send queue for some members is full, the rest still get the message, and then the call
   * throws.
   *
   * @throws NotSerializableError, OverloadedError
   */
  send(message: TMessage): number {
    const failures: unknown[] = [];
    const { members } = this;
    for (const member of members) {
      try {
        member.send(message);
      } catch (error) {
        // Stop here: serialization would fail for every member.
        if (error instanceof NotSerializableError) throw error;
        failures.push(error);
      }
    }
    if (failures.length > 0) throw failures[0];
    return members.length;
  }

  /**
   * Asks one member, as `Ref.ask` does.
   *
   * If the member's node is stopping, it refuses the ask with the reason `stopping`. The call then
   * asks another member, within the same timeout, so do not modify `message` until the call has
   * settled. It does the same after `node_down` with `delivered: 'no'`, as when a guest dials a
   * node that has just stopped, unless a `key` still belongs to that member. No other failure is
   * retried.
   *
   * A stopping node has left its groups. While a group has no other member, that node still asks
   * its own former members, so that the work it is finishing can use them.
   *
   * @throws EmptyGroupError, AskError, NotSerializableError, OverloadedError, InvalidArgumentError
   */
  ask<const TQuestion extends Question<TMessage>>(
    message: TQuestion,
    options: GroupAskOptions = {},
  ): Promise<Answer<TMessage, TQuestion>> {
    return trackCall(this.#ask(message, options));
  }

  async #ask<const TQuestion extends Question<TMessage>>(
    message: TQuestion,
    { by = 'roundRobin', ...options }: GroupAskOptions,
  ): Promise<Answer<TMessage, TQuestion>> {
    checkChoice(by);
    const { run } = this.#naming;
    let member = run && this.#choose(run, by, NO_REFUSALS);
    if (!run || !member) throw new EmptyGroupError(this.name);
    const { clock } = run.ports;
    const beganAt = clock.now();
    let refusing = NO_REFUSALS;
    let limited = options;
    for (;;) {
      const asked = member;
      pending.set(asked, (pending.get(asked) ?? 0) + 1);
      try {
        return await asked.ask(message, limited);
      } catch (error) {
        if (!this.#isRefusal(error, asked, by)) throw error;
        // Each refusal rules out a node, which bounds the loop.
        refusing = [...refusing, asked.uid];
        const timeoutMs = beganAt + timeLimitMs(options.timeoutMs) - clock.now();
        member = timeoutMs > 0 ? this.#choose(run, by, refusing) : undefined;
        if (!member) throw error;
        limited = { ...options, timeoutMs };
      } finally {
        pending.set(asked, (pending.get(asked) ?? 1) - 1);
      }
    }
  }

  #isRefusal(error: unknown, asked: Ref, by: MemberChoice): boolean {
    if (!(error instanceof AskError) || error.delivered !== 'no') return false;
    if (error.reason !== 'node_down') return error.reason === 'stopping';
    // An ask by key is not retried on another member while this one is still in the group. Other
    // nodes may still reach it, and would choose it for the same key.
    return typeof by !== 'object' || !this.members.some((member) => member.equals(asked));
  }

  /** `refusing` has the uids of the nodes that have refused this ask. */
  #choose(run: NodeRun, by: MemberChoice, refusing: readonly string[]): Ref<TMessage> | undefined {
    const { formerGroups, groups } = run.node.directory;
    const isWilling = ({ uid }: Ref) => !refusing.includes(uid);
    // A choice by key does not skip suspect nodes: all nodes must choose the same member for a key,
    // but each node suspects different peers.
    const isHealthy = (member: Ref) => isWilling(member) && !run.isSuspect(member.nodeId);
    return (
      this.#chooseIn(groups, by, typeof by === 'object' ? isWilling : isHealthy) ??
      this.#chooseIn(groups, by, isWilling) ??
      this.#chooseIn(formerGroups, by, isWilling)
    );
  }

  #chooseIn(table: GroupTable, by: MemberChoice, isEligible: (member: Ref) => boolean) {
    const members = table.members(this.name);
    if (typeof by === 'object') return memberFor(by.key, members.filter(isEligible));
    if (by === 'roundRobin') return nextOf(members, () => table.turn(this.name), isEligible);
    const count = (member: Ref) =>
      isEligible(member) ? (pending.get(member) ?? 0) : Number.POSITIVE_INFINITY;
    return leastOf(members, table.turn(this.name), count);
  }
}

function checkChoice(by: MemberChoice): void {
  const isKey = typeof by === 'object' && typeof by?.key === 'string';
  if (isKey || by === 'roundRobin' || by === 'leastPending') return;
  throw new InvalidArgumentError(
    `by must be 'roundRobin', 'leastPending' or { key }, got ${preview(by)}`,
  );
}
