/** The running machine of a room on one node, with the asks that wait for its replies. */

import type {
  AnyActor,
  AnyActorRef,
  AnyMachineSnapshot,
  AnyStateMachine,
  EventObject,
} from 'xstate';
import type { ActorNode } from '../actors/actor-node.ts';
import type { ActorHost, EndReason } from '../actors/association/actor-table.ts';
import type { ReplyTo } from '../actors/association/reply-to.ts';
import { MovableMachine } from '../actors/moving/movable-machine.ts';
import { pathsBelow } from '../actors/moving/own-actors.ts';
import type { SavedState } from '../actors/moving/state-codec.ts';
import { droppedEvent } from '../actors/running/actor-facts.ts';
import { warnOfIgnoredStarts } from '../actors/running/ignored-starts.ts';
import { LogicActor } from '../actors/running/logic-actor.ts';
import { shownAs } from '../actors/running/shown-names.ts';
import { describeSite } from '../errors/throw-site.ts';
import { preview } from '../errors.ts';
import { KEYED } from '../inventory/machine-id.ts';
import { ROOMS } from '../limits/rooms.ts';
import { SEPARATES_DEPARTURES } from '../sharding/live/departures.ts';
import { PRESENCE_EVENT, tracksPresence } from '../sharding/live/presence-event.ts';
import type { StateCarrier } from '../sharding/requests/shard-keys.ts';
import type { ShardSubscription } from '../sharding/requests/shard-subscription.ts';
import type { HandlerContext } from '../sharding/requests/transport.ts';
import { afterIn, isAfter } from '../xstate/ids.ts';
import { hasTransition, INIT_EVENT, isInternalEvent } from '../xstate/logic.ts';
import { isErrorHandled } from '../xstate/machines.ts';
import { type MachineTime, withClock } from '../xstate/running-clock.ts';
import { resetSystemIds } from '../xstate/systems.ts';
import { fitArrival } from './arrival.ts';
import { type Guard, guardedMachine } from './guarded-logic.ts';
import { type Failure, failure, type Outcome, type State, threw } from './protocol.ts';
import { RefusedDelays } from './refused-delays.ts';
import { objectsIn, RoomAsk } from './room-ask.ts';
import type { CheckedRoom, RoomChecks } from './room-checks.ts';
import { unlistedOf } from './room-children.ts';

export interface MachineOwner extends CheckedRoom {
  readonly host: {
    readonly node: ActorNode;
    readonly name: string;
    readonly machine: AnyStateMachine;
    readonly checks: RoomChecks;
    readonly ifThrows: 'keep' | 'end';
  };
  readonly carrier: StateCarrier<ShardSubscription>;
  /**
   * Called when one of the machine's actors processes an event, which resets the room's idle time.
   */
  used(): void;
  /** `isPresence` is true if an event of `trackPresence` has caused the change. */
  changed(isPresence: boolean): void;
  /** The machine has ended without a call of `stop`. `note` follows an error in the warning. */
  ended(reason: EndReason, detail: unknown, note: string): void;
}

export class RoomMachine implements Guard, ActorHost {
  readonly movable: MovableMachine;
  readonly clock: MachineTime;
  readonly #owner: MachineOwner;
  readonly #actor: AnyActor;
  readonly #local: LogicActor;
  readonly #refusedDelays: RefusedDelays;
  /** The event of the latest transition of any actor. */
  #lastType = INIT_EVENT;
  /**
   * The latest error that has made an actor fail, with the type of the event that caused it. It is
   * kept because the error reaches the root machine as a different event.
   */
  #fatal: { readonly error: unknown; readonly type: string; readonly note: string } | null = null;
  #isStopped = false;
  #lastAsk = 0;
  /** The ask whose event is being processed, and the number of transitions that it has begun. */
  #asking: RoomAsk | null = null;
  #transitions = 0;
  /** The asks whose `replyTo` the machine has kept. */
  #kept: Set<ReplyTo> | null = null;
  #isReviewPlanned = false;
  #hasStrayReference = false;
  #events = 0;
  #updates = 0;
  #isPresence = false;
  /**
   * The actors to check for having been displaced by another child with the same id. They are
   * collected only during the start and the first few events of each type, and the field is
   * otherwise null.
   */
  #known: AnyActorRef[] | null = [];
  /** Whether the current transition has handled one of the first few events of a type. */
  #isEarly = false;
  #nextSizeCheck: number = ROOMS.firstSizeCheck;
  #plannedCheck: 'size' | 'move' | null = null;

  /** Computes the first state, without effects. Throws if `saved` does not fit the machine. */
  constructor(owner: MachineOwner, input: unknown, saved?: SavedState) {
    const { key, carrier } = owner;
    const { node, name, machine } = owner.host;
    this.#owner = owner;
    this.movable = new MovableMachine(guardedMachine(machine, this), {
      clock: carrier.clock,
      line: carrier.line,
      subject: key,
      codec: carrier.codec,
      warn: (code, problem) => carrier.warn(key, code, problem),
      // Throw if the saved state cannot be restored, because the room must not restart from its
      // initial state.
      lost: rethrow,
      keepsEnded: true,
      strayReference: (id, cause) => this.#warnOfReference(id, cause),
      fit: fitArrival,
    });
    this.clock = this.movable.clock;
    this.#refusedDelays = new RefusedDelays(this.movable, owner.host.ifThrows === 'keep');
    const inspect = node.inspect && { inspect: shownAs(`${name}/${key}`, node.inspect) };
    this.#actor = this.#create({ input, ...inspect }, saved);
    this.#local = new LogicActor(this.#actor, this);
  }

  get state(): State {
    return this.#local.snapshot().state as State;
  }

  /**
   * The root machine's pending delays, with only the earliest of each name. The name is that of the
   * `after` delay, or the `id` of a delayed event.
   */
  get namedDelays(): { name: string; due: number }[] {
    const own = this.movable.pendingDelays.filter(({ source }) => source === this.#actor);
    if (own.length === 0) return [];
    const known = Object.keys(this.#owner.host.machine.implementations.delays);
    const dates = new Map<string, number>();
    let events = 0;
    for (const { id, date } of own.sort((a, b) => a.dueAt - b.dueAt)) {
      if (id === undefined || date === undefined || !Number.isFinite(date)) continue;
      const isEvent = !isAfter(id);
      const name = isEvent ? String(id) : afterIn(id, known).delay;
      if (dates.has(name) || (isEvent && events === ROOMS.maxShownEvents)) continue;
      if (isEvent) events += 1;
      dates.set(name, date);
    }
    return [...dates].map(([name, due]) => ({ name, due }));
  }

  /** Whether a delay, a promise or an ask is pending. */
  get isWaiting(): boolean {
    return Boolean(this.#kept?.size) || this.#local.isWaiting();
  }

  /** Why the new machine must not start, or null. `event` is the one that would create the room. */
  refusalOfStart(maxBytes: number, event: EventObject | undefined): Failure | null {
    const first = this.#actor.getSnapshot();
    if (first.status === 'error') return threw(first.error, INIT_EVENT);
    if (event && !withClock(this.clock, () => hasTransition(first, event))) {
      return failure('no_transition', `a new room has no transition for ${preview(event.type)}`);
    }
    try {
      // Encode the first state as a move would. Otherwise only the first deploy would show that the
      // room cannot move.
      this.movable.encode(this.#actor, maxBytes);
      return null;
    } catch (error) {
      return failure('not_storable', error);
    }
  }

  start(): void {
    const { key, host } = this.#owner;
    warnOfIgnoredStarts(this.#actor);
    if (host.ifThrows === 'keep') Reflect.set(this.#actor.system, SEPARATES_DEPARTURES, true);
    host.node.inventory?.watch(this.#actor, KEYED + host.name, key);
    this.#local.observe(() => {
      if (!this.#isStopped) this.#owner.changed(this.#isPresence);
      this.#isPresence = false;
    });
    withClock(this.clock, () => this.#local.start());
    // The retry of a delay moves with the room, but its error does not.
    if (this.#refusedDelays.isFailing)
      this.#noteFailingDelay('it threw on its previous node', 'the next retry shows the error');
    this.#checkChildren();
  }

  /** Fails the pending asks with this cause. */
  stop(cause: unknown): void {
    this.#isStopped = true;
    this.#owner.host.node.inventory?.failingDelays.remove(this.#actor);
    this.#local.stop();
    for (const replyTo of this.#kept ?? []) replyTo.fail('stopped', 'yes', cause);
  }

  ask(
    event: EventObject & { replyTo?: unknown },
    context: HandlerContext,
  ): Outcome | Promise<Outcome> {
    this.#lastAsk += 1;
    const { node } = this.#owner.host;
    const ask = new RoomAsk(node.self.id, this.#lastAsk, Math.ceil(context.remainingMs()));
    const { replyTo } = ask;
    event.replyTo = replyTo;
    const before: unknown = this.#actor.getSnapshot();
    this.#asking = ask;
    this.#transitions = 0;
    this.#actor.send(event);
    this.#asking = null;
    if (ask.refusal) return ask.refusal;
    if (ask.outcome) return ask.outcome;
    const dropped = withClock(this.clock, () => droppedEvent(this.#actor, before, event));
    if (dropped) return failure('no_transition', dropped);
    this.#review([replyTo]);
    if (ask.outcome) return ask.outcome;
    this.#kept ??= new Set();
    const kept = this.#kept.add(replyTo);
    replyTo.hold(() => kept.delete(replyTo));
    const owner = this.#owner;
    const asked = { type: event.type, replyTo };
    return ask.later(context.signal, owner.carrier.clock, () =>
      owner.host.checks.timedOut(owner, this.#actor, this.movable, asked),
    );
  }

  /**
   * Creates the actor. This is a separate method because a closure in the constructor would keep
   * the saved state's bytes in memory.
   */
  #create(...args: Parameters<MovableMachine['create']>): AnyActor {
    return withClock(this.clock, () => this.movable.create(...args));
  }

  /**
   * Settles the asks that the machine will never answer. An ask gets undefined if the machine no
   * longer holds its `replyTo`, and the machine's output if the machine has finished while holding
   * it.
   */
  #review(asks: Iterable<ReplyTo>): void {
    const { status, output } = this.#actor.getSnapshot();
    const held = objectsIn(this.#actor, this.movable.delayedEvents);
    for (const replyTo of asks) {
      // A `replyTo` with a number was sent to another actor, which may reply.
      if (this.#owner.host.node.table.numbers.has(replyTo)) continue;
      if (!held.has(replyTo)) replyTo.send(undefined);
      else if (status === 'done') replyTo.send(output);
    }
  }

  /** Counts an update for subscribers, who are the first to fail if the room grows too large. */
  countUpdate(): void {
    this.#updates += 1;
    const isDue = this.#updates % ROOMS.updatesPerSizeCheck === 0;
    if (isDue && !this.#owner.host.checks.hasWarnedOfSize) this.#planCheck(false);
  }

  // ---- called by the actors -------------------------------------------------------------------

  handles(type: string): void {
    this.#events += 1;
    if (type === PRESENCE_EVENT || this.#refusedDelays.isDeparture(type))
      this.#isPresence = tracksPresence(this.#owner.host.machine);
    const isEarly = this.#owner.host.checks.isEarly(type);
    this.#isEarly ||= isEarly;
    if (isEarly) this.#known ??= [...pathsBelow(this.#actor)].map(([each]) => each);
    if (isEarly || this.#events >= this.#nextSizeCheck) this.#planCheck(isEarly);
  }

  created(child: AnyActorRef): void {
    this.#known?.push(child);
  }

  isRetry(actor: AnyActorRef, event: EventObject): boolean {
    return this.#refusedDelays.isRetry(actor, event);
  }

  active(type: string): void {
    this.#lastType = type;
    this.#transitions += 1;
    this.#isEarly = false;
    if (this.#asking === null) this.#owner.used();
    const kept = this.#kept;
    if (!kept?.size || this.#isReviewPlanned) return;
    this.#isReviewPlanned = true;
    this.#owner.carrier.clock.endOfTurn(() => {
      this.#isReviewPlanned = false;
      this.#review(kept);
    });
  }

  /** Only an ask is refused, because nobody would repeat any other event. */
  accepts(actor: AnyActorRef, type: string, after: AnyMachineSnapshot): boolean {
    const { key, carrier, host } = this.#owner;
    if (!this.#asking || !host.checks.needsTrial(type, this.#isEarly)) return true;
    // A finished child is usually dropped at once, and its parent must learn of its end.
    if (isInternalEvent(type) || (actor !== this.#actor && after.status !== 'active')) return true;
    const fault = host.checks.newFault(type, actor.getSnapshot().context, after.context);
    if (!fault) return true;
    this.#asking.refusal ??= failure('not_storable', fault, this.#transitions === 1 ? 'no' : 'yes');
    const problem = `has refused ${preview(type)}, after which a move would lose it`;
    carrier.warn(key, 'CHARTMESH_CANNOT_MOVE', problem, fault);
    this.#rollBack();
    return false;
  }

  refuses(actor: AnyActorRef, event: EventObject, error: unknown): boolean {
    const { type } = event;
    if (isErrorHandled(actor, error)) return false;
    if (this.#asking) {
      // An internal event, such as the result of an invocation, cannot be refused, because the
      // machine would then wait for it forever. So the actor fails.
      if (isInternalEvent(type)) return this.#fails(error, type, '');
      const isFirst = this.#transitions === 1;
      this.#asking.refusal ??= threw(error, type, isFirst ? 'no' : 'yes');
      if (!isFirst)
        this.#warn(`has dropped ${preview(type)}, on which one of its actors threw`, type, error);
    } else {
      const verdict = this.#refusedDelays.judge(actor, event);
      if (!verdict.isKept) return this.#fails(error, type, verdict.note);
      if (verdict.problem) this.#warn(`${verdict.problem}, because it threw`, type, error);
      if (verdict.isRetried) this.#noteFailingDelay(error, describeSite(type, error));
    }
    this.#rollBack();
    return true;
  }

  #rollBack(): void {
    this.#isPresence = false;
    resetSystemIds(
      this.#actor.system,
      [...pathsBelow(this.#actor)].map(([each]) => each),
    );
  }

  awaitAction(promise: Promise<unknown>): void {
    this.#owner.carrier.awaitAction(promise);
  }

  actionFailed(name: string, eventType: string, error: unknown): void {
    this.#warn(`keeps its new state, but its action ${preview(name)} threw`, eventType, error);
  }

  messageDropped(kind: string): void {
    const problem = `has dropped a message to ${preview(kind)}: sendTo(entity(...)) works only in an entity. Call post() of that kind in a step`;
    this.#owner.carrier.warn(this.#owner.key, 'CHARTMESH_NOT_STARTED', problem);
  }

  ended(reason: EndReason, detail?: unknown): void {
    if (this.#isStopped) return;
    this.#owner.host.node.inventory?.failingDelays.remove(this.#actor);
    if (reason !== 'error') return this.#owner.ended(reason, detail, '');
    const fatal = this.#fatal?.error === detail ? this.#fatal : null;
    const type = fatal?.type ?? this.#lastType;
    if (this.#asking) this.#asking.refusal = threw(detail, type, 'yes');
    this.#owner.ended(reason, detail, ` (${describeSite(type, detail)})${fatal?.note ?? ''}`);
  }

  /** `LogicActor` calls neither of these, since events go directly to the actor. */
  deadLetter(): void {}
  threw(): void {}

  #planCheck(isEarly: boolean): void {
    if (this.#plannedCheck === null) this.#owner.carrier.clock.endOfTurn(() => this.#check());
    if (this.#plannedCheck !== 'move') this.#plannedCheck = isEarly ? 'move' : 'size';
  }

  #warnOfReference(id: unknown, cause: unknown): void {
    if (this.#hasStrayReference) return;
    this.#hasStrayReference = true;
    const remedy =
      cause === undefined
        ? 'Keep only references to its own children, or to actors of the cluster'
        : 'Copy what you need from that ended child, whose last snapshot cannot move';
    const problem = `will lose its reference to the actor ${preview(id)} in its next move. ${remedy}`;
    this.#owner.carrier.warn(this.#owner.key, 'CHARTMESH_CANNOT_MOVE', problem, cause);
  }

  #checkChildren(): void {
    const child = unlistedOf(this.#actor, this.#known ?? []);
    this.#known = null;
    if (!child) return;
    const problem = `will lose its child ${preview(child.id)} in its next move, since another has taken its id. Give each child its own id, or stop the old one first`;
    this.#owner.carrier.warn(this.#owner.key, 'CHARTMESH_CANNOT_MOVE', problem);
  }

  #check(): void {
    this.#checkChildren();
    const isEarly = this.#plannedCheck === 'move';
    this.#plannedCheck = null;
    this.#nextSizeCheck = Math.max(2 * this.#events, ROOMS.firstSizeCheck);
    if (!this.#isStopped)
      this.#owner.host.checks.check(this.#owner, this.#actor, this.movable, isEarly);
  }

  #noteFailingDelay(error: unknown, site: string): void {
    const { key, host } = this.#owner;
    const isFailing = () => this.#refusedDelays.isFailing;
    host.node.inventory?.delayFailed(this.#actor, {
      room: `${host.name}/${key}`,
      error,
      site,
      isFailing,
    });
  }

  #fails(error: unknown, type: string, note: string): false {
    this.#fatal = { error, type, note };
    return false;
  }

  #warn(problem: string, eventType: string, error: unknown): void {
    const { key, carrier } = this.#owner;
    carrier.warn(
      key,
      'CHARTMESH_ROOM_THREW',
      problem,
      error,
      ` (${describeSite(eventType, error)})`,
    );
  }
}

function rethrow(error: unknown): never {
  throw error;
}
