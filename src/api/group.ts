/** A group: actors on any nodes that joined the same name. */
import type { Observable } from 'rxjs';
import { checkRef } from '../actors/arguments.ts';
import type { AskOptions } from '../actors/association/association.ts';
import { timeLimitMs } from '../actors/association/deadlines.ts';
import {
  checkChoice,
  GroupRoute,
  type MemberChoice,
  type RouteRules,
} from '../actors/group-route.ts';
import type { DirectoryWatch } from '../actors/names/directory-watch.ts';
import { checkName, type Naming } from '../actors/naming.ts';
import type { Answer, Question } from '../actors/refs/messages.ts';
import { currentAndChanges } from '../actors/refs/observe.ts';
import type { Ref } from '../actors/refs/ref.ts';
import { KeptMessage } from '../codec/kept-message.ts';
import { EmptyGroupError, NotSerializableError } from '../errors/actors.ts';
import { trackCall } from '../errors/first-calls.ts';

export interface GroupAskOptions extends AskOptions {
  /** Default 'roundRobin'. */
  readonly by?: MemberChoice | undefined;
}

/**
 * The number of pending asks per member, for 'leastPending'. Several nodes in one process have
 * separate `Ref` objects, and so separate counts.
 */
const pending = new WeakMap<Ref, number>();

const RULES: RouteRules = {
  passesEndedMembers: false,
  pendingOf: (member) => pending.get(member) ?? 0,
};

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

  /**
   * The members that this node knows of. Every node sorts them in the same order. Empty while the
   * node does not run.
   */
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
   * asks another member, within the same timeout, and with the values that `message` had at the
   * call. It also asks another member after `node_down` with `delivered: 'no'`, which happens when
   * a guest dials a node that has just stopped. However, an ask with a `key` is not retried if that
   * key still maps to the failed member.
   *
   * An ask without a `key` also moves on to another member if the first one is `busy`, because it
   * is restarting or its mailbox is full. It gives up after four busy members. After a busy member,
   * it never tries one whose node has missed heartbeats. No other failure is retried.
   *
   * When a node begins to stop, its actors leave their groups. If that leaves a group empty, asks
   * from the stopping node still go to the former members that run on that node, so that the node
   * can finish its work.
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
    if (!run) throw new EmptyGroupError(this.name);
    const route = new GroupRoute(run, this.name, by, RULES);
    let member = route.choose();
    if (!member) {
      run.node.emptyAsks.add(this.name);
      throw new EmptyGroupError(this.name);
    }
    const { clock } = run.ports;
    const beganAt = clock.now();
    let limited = options;
    const kept = new KeptMessage(message);
    for (;;) {
      const asked: Ref = member;
      pending.set(asked, (pending.get(asked) ?? 0) + 1);
      try {
        if (asked.refusesAtOnce) kept.keep(run.node.limits.maxMessageBytes);
        const reply = await asked.ask(kept, limited);
        kept.release();
        return reply as Answer<TMessage, TQuestion>;
      } catch (error) {
        member = route.chooseAfter(asked, error);
        const timeoutMs = member ? beganAt + timeLimitMs(options.timeoutMs) - clock.now() : 0;
        if (!member || timeoutMs <= 0) {
          kept.release();
          throw error;
        }
        limited = { ...options, timeoutMs };
      } finally {
        pending.set(asked, (pending.get(asked) ?? 1) - 1);
      }
    }
  }
}
