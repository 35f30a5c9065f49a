/**
 * Decides, on the caller's node, which replicas are broken. Failures in a row are counted for each
 * replica, which finds a lost database quickly, and for each of its methods, which finds a bug in a
 * new version. Bad requests fail on every replica, so two rules keep them from counting:
 *
 * - A failure is ignored if the method's last call has also failed on all other replicas.
 * - A replica is skipped only if another one has succeeded since the failures began, or is idle and
 *   has not failed its last call.
 */
import type { RouteRules } from '../actors/group-route.ts';
import type { GroupTable } from '../actors/names/registry.ts';
import { serviceGroup } from '../actors/names/service-groups.ts';
import type { Ref } from '../actors/refs/ref.ts';
import { AskError, type AskReason } from '../errors/actors.ts';
import { ServiceError } from '../errors/service.ts';
import { SERVICES } from '../limits/services.ts';
import type { Clock } from '../ports.ts';

/** A nested call to a hanging replica ends as `cancelled`, because the outer call expires first. */
const FAULTS: readonly AskReason[] = ['failed', 'timeout', 'cancelled', 'not_serializable'];

/** More pending calls than any replica can have. Unlike `Infinity`, it can still be chosen. */
const LAST_RESORT = 2 ** 32;

const NONE: readonly Ref[] = [];

/** Counts the successes in this process. It orders calls, and costs less than reading a clock. */
let successCount = 0;

/** Counts the backoffs in this process. Only those cause a replica to be skipped. */
let backoffCount = 0;
/**
 * For a list of members: the value of `backoffCount` when none of them was skipped. Without it,
 * each call would check all replicas.
 */
const healthyAt = new WeakMap<readonly Ref[], number>();

/** The failures in a row of a replica, or of one of its methods. */
class Streak {
  /** The value of `successCount` after the last success. */
  succeededAt = 0;
  hasLastCallFailed = false;
  #failures = 0;
  /** The value of `successCount` when the first of the failed calls began. */
  #beganAt = 0;
  /** The time between two probes, or 0 while nothing is skipped. */
  #backoffMs = 0;
  #probeAt = 0;

  isSkipped(clock: Clock): boolean {
    return this.#backoffMs > 0 && clock.now() < this.#probeAt;
  }

  /** Notes that a call begins, and returns whether that call is a probe. */
  calling(now: number): boolean {
    if (this.#backoffMs === 0 || now < this.#probeAt) return false;
    this.#backOff(now, Math.min(2 * this.#backoffMs, SERVICES.maxProbeMs));
    return true;
  }

  succeeded(): void {
    this.succeededAt = successCount;
    this.hasLastCallFailed = false;
    this.#failures = 0;
    this.#backoffMs = 0;
  }

  failed(beganAt: number, now: number, others: readonly MethodState[]): void {
    if (this.#failures === 0) this.#beganAt = beganAt;
    this.#failures += 1;
    if (this.#failures < SERVICES.maxFailures || this.#backoffMs > 0) return;
    if (others.some(({ replica }) => replica.worksSince(this.#beganAt)))
      this.#backOff(now, SERVICES.firstProbeMs);
  }

  probeAgain(): void {
    this.#probeAt = 0;
  }

  #backOff(now: number, backoffMs: number): void {
    backoffCount += 1;
    this.#backoffMs = backoffMs;
    this.#probeAt = now + backoffMs;
  }
}

class ReplicaState extends Streak {
  pending = 0;

  worksSince(count: number): boolean {
    return this.succeededAt > count || (this.pending === 0 && !this.hasLastCallFailed);
  }
}

class MethodState extends Streak {
  readonly replica: ReplicaState;
  /** The calls in a row that have ended with a `ServiceError`. */
  errors = 0;
  /** The successful calls since the last `ServiceError`, or Infinity before the first one. */
  successes = Number.POSITIVE_INFINITY;
  /** How long the last successful call has taken. */
  lastSuccessMs = 0;

  constructor(replica: ReplicaState) {
    super();
    this.replica = replica;
  }

  get keepsSucceeding(): boolean {
    return this.succeededAt > 0 && this.successes >= SERVICES.maxFailures;
  }
}

/**
 * Each node has a separate `Ref` object for each membership of a group. So these states are shared
 * by all handles of one node, and are freed when the replica leaves.
 */
const replicaStates = new WeakMap<Ref, ReplicaState>();
const methodStates = new WeakMap<Ref, MethodState>();

/** One call to one replica. */
export interface Attempt {
  readonly state: MethodState;
  readonly beganAt: number;
  readonly sentAt: number;
  readonly isProbe: boolean;
}

/** The health of the replicas that have one method. */
export class ReplicaHealth implements RouteRules {
  readonly passesEndedMembers = true;
  readonly passesFullNodes = true;
  readonly #groups: GroupTable;
  readonly #clock: Clock;
  readonly #service: string;
  readonly #group: string;

  /** `group` is the group of the method. */
  constructor(groups: GroupTable, clock: Clock, service: string, group: string) {
    this.#groups = groups;
    this.#clock = clock;
    this.#service = service;
    this.#group = group;
  }

  /**
   * A replica that only returns errors looks idle, but must get no more than its turn. That applies
   * only while another one keeps succeeding, because errors may be the method's usual answer.
   */
  pendingOf(member: Ref, hasTurn: boolean): number {
    const state = this.#stateOf(member);
    const isHeldBack =
      !hasTurn &&
      state.errors >= SERVICES.maxFailures &&
      this.#othersThan(state).some((other) => other.keepsSucceeding);
    return state.replica.pending + (isHeldBack ? LAST_RESORT : 0);
  }

  /** At most half of the replicas are skipped, so that the others get at most twice their load. */
  skippedOf(members: readonly Ref[]): readonly Ref[] {
    if (healthyAt.get(members) === backoffCount) return NONE;
    let skipped = NONE;
    for (const member of members) {
      if (2 * (skipped.length + 1) > members.length) break;
      const state = this.#stateOf(member);
      if (state.isSkipped(this.#clock) || state.replica.isSkipped(this.#clock)) {
        skipped = [...skipped, member];
      }
    }
    if (skipped === NONE) healthyAt.set(members, backoffCount);
    return skipped;
  }

  begin(member: Ref, now: number): Attempt {
    const state = this.#stateOf(member);
    state.replica.pending += 1;
    const probesReplica = state.replica.calling(now);
    const isProbe = state.calling(now) || probesReplica;
    return { state, beganAt: successCount, sentAt: now, isProbe };
  }

  succeeded(attempt: Attempt): void {
    attempt.state.replica.pending -= 1;
    this.answered(attempt);
  }

  /** Counts a success, although the call may stay pending, as a subscription does. */
  answered({ state, sentAt }: Attempt): void {
    state.errors = 0;
    state.successes += 1;
    state.lastSuccessMs = Math.ceil(this.#clock.now() - sentAt);
    successCount += 1;
    state.succeeded();
    state.replica.succeeded();
  }

  /** A call with a key or a node is not counted, because no other replica gets its bad requests. */
  failed(attempt: Attempt, error: unknown, isPinned: boolean): void {
    const { state, beganAt, isProbe } = attempt;
    if (ServiceError.is(error)) {
      state.errors += 1;
      state.successes = 0;
    }
    state.replica.pending -= 1;
    const streaks = [state, state.replica];
    const isCounted = !isPinned && isFault(error) && !this.#isImpatience(attempt, error);
    const others = isCounted ? this.#othersThan(state) : [];
    if (isCounted || ServiceError.is(error)) {
      for (const streak of streaks) streak.hasLastCallFailed = isCounted;
    }
    if (others.some((other) => !other.hasLastCallFailed)) {
      for (const streak of streaks) streak.failed(beganAt, this.#clock.now(), others);
    } else if (isProbe) {
      // This probe has shown nothing about the replica, so the next call replaces it.
      for (const streak of streaks) streak.probeAgain();
    }
  }

  /** A cancellation shows nothing if another replica has needed longer for its last success. */
  #isImpatience({ state, sentAt }: Attempt, { reason }: AskError): boolean {
    if (reason !== 'cancelled') return false;
    const tookMs = Math.ceil(this.#clock.now() - sentAt);
    return this.#othersThan(state).some(({ lastSuccessMs }) => lastSuccessMs > tookMs);
  }

  #othersThan(state: MethodState): readonly MethodState[] {
    const states = this.#groups.members(this.#group).map((member) => this.#stateOf(member));
    return states.filter((other) => other !== state);
  }

  #stateOf(member: Ref): MethodState {
    const known = methodStates.get(member);
    if (known) return known;
    const replicas = this.#groups.members(serviceGroup(this.#service));
    const key = replicas.find((each) => each.equals(member)) ?? member;
    const state = new MethodState(replicaStates.get(key) ?? new ReplicaState());
    replicaStates.set(key, state.replica);
    methodStates.set(member, state);
    return state;
  }
}

/** The number of this node's pending calls of a service. */
export function pendingCallsOf(groups: GroupTable, service: string): number {
  const replicas = groups.members(serviceGroup(service));
  return replicas.reduce((sum, replica) => sum + (replicaStates.get(replica)?.pending ?? 0), 0);
}

function isFault(error: unknown): error is AskError {
  return error instanceof AskError && error.delivered !== 'no' && FAULTS.includes(error.reason);
}
