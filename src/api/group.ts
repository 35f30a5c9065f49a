/** A group: actors on any nodes that joined the same name. */
import type { Observable } from 'rxjs';
import type { AskOptions } from '../actors/association/association.ts';
import { leastOf, memberFor } from '../actors/names/choice.ts';
import type { DirectoryWatch } from '../actors/names/directory-watch.ts';
import { checkName, type Naming } from '../actors/naming.ts';
import type { Answer, Question } from '../actors/refs/messages.ts';
import { currentAndChanges } from '../actors/refs/observe.ts';
import type { Ref } from '../actors/refs/ref.ts';
import { EmptyGroupError, InvalidArgumentError, NotSerializableError } from '../errors/actors.ts';
import { preview } from '../errors.ts';
import { checkRef } from './config/arguments.ts';

/**
 * Which member gets an ask. 'roundRobin': the members in turn. 'leastPending': the member with the
 * fewest pending asks from this node through this group. `key`: the same member for the same key,
 * on every node, as long as the actor is a member.
 */
export type MemberChoice = 'roundRobin' | 'leastPending' | { readonly key: string };

export interface GroupAskOptions extends AskOptions {
  /** Default 'roundRobin'. */
  readonly by?: MemberChoice | undefined;
}

/** Pending asks per member, for 'leastPending'. Nodes do not share `Ref` objects, or counts. */
const pending = new WeakMap<Ref, number>();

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
   * Asks one member, as `Ref.ask` does. A failed ask is not retried with another member.
   *
   * @throws EmptyGroupError, AskError, NotSerializableError, OverloadedError, InvalidArgumentError
   */
  async ask<const TQuestion extends Question<TMessage>>(
    message: TQuestion,
    { by = 'roundRobin', ...options }: GroupAskOptions = {},
  ): Promise<Answer<TMessage, TQuestion>> {
    const member = this.#choose(by);
    if (!member) throw new EmptyGroupError(this.name);
    pending.set(member, (pending.get(member) ?? 0) + 1);
    try {
      return await member.ask(message, options);
    } finally {
      pending.set(member, (pending.get(member) ?? 1) - 1);
    }
  }

  #choose(by: MemberChoice): Ref<TMessage> | undefined {
    const { members } = this;
    if (typeof by === 'object') {
      if (typeof by?.key !== 'string') throw invalidChoice(by);
      return memberFor(by.key, members);
    }
    const turn = this.#naming.directory?.groups.turn(this.name) ?? 0;
    if (by === 'roundRobin') return members[turn];
    if (by !== 'leastPending') throw invalidChoice(by);
    return leastOf(members, turn, (member) => pending.get(member) ?? 0);
  }
}

function invalidChoice(by: unknown): InvalidArgumentError {
  return new InvalidArgumentError(
    `by must be 'roundRobin', 'leastPending' or { key }, got ${preview(by)}`,
  );
}
