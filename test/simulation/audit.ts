/** Invariants that must hold for a node between events. */
import { DURABLE } from '../../src/limits/durable.ts';
import { sweepTickMs } from '../../src/membership/liveness.ts';
import { longestLatencyMs } from './plan.ts';
import type { Scene } from './scene.ts';
import type { TappedLink } from './tapped-link.ts';
import { node, pair, STORE, wayToStore } from './troubles.ts';
import { Verdicts } from './verdicts.ts';
import type { Watch, Word } from './watch.ts';

/** Time to bind a port, in addition to the join timeout for seeds. */
const START_SLACK_MS = 1_000;
const JOIN_TIMEOUT_MS = 3_000;
const LEAVE_TIMEOUT_MS = 2_000;
/** Only sessions are monitored for stalls. Before that, the timeouts of the handshake apply. */
const HANDSHAKE_MS = 3_600;
/** A teardown ends in the tick in which the node reports that it has stopped. */
const STOPPED_SLACK_MS = 1;
/**
 * The most timers that a node may have pending: this many for the state machines, handshakes, pings
 * and housekeeping of each peer, plus `TIMERS` for the node itself.
 */
const TIMERS_PER_PEER = 12;
const TIMERS = 40;
/** Timer budget for callers of entities and for statements to the store. */
const TIMERS_FOR_ENTITIES = 200;

export class Audit {
  readonly #scene: Scene;
  readonly #verdicts: Verdicts;

  constructor(scene: Scene) {
    this.#scene = scene;
    this.#verdicts = new Verdicts(scene);
  }

  /**
   * Checks the invariants of a node. It runs after an event, if the node has reported something or
   * a deadline has passed.
   */
  look(watch: Watch): void {
    const now = this.#scene.now();
    watch.isDirty = false;
    watch.lookAtMs = now + this.#scene.plan.intervalMs;
    if (watch.clock.frozen) return;
    if (watch.status !== 'running') return this.#moving(watch);
    this.#lists(watch);
    for (const word of watch.words.values()) this.#word(watch, word);
    for (const link of watch.tap.links) this.#link(watch, link);
    const { nodes, entities } = this.#scene.plan;
    const most = TIMERS + TIMERS_PER_PEER * nodes + (entities ? TIMERS_FOR_ENTITIES : 0);
    const { pending } = watch.clock;
    if (pending > most) this.#note(watch, 'I10', `${pending} timers at once`);
  }

  /** Starting and stopping finish in time, and a stopped node leaves no timers. */
  #moving(watch: Watch): void {
    const { status, statusAtMs, member } = watch;
    const now = this.#scene.now();
    if (status === 'stopped') {
      const { pending } = watch.clock;
      const storeMs = this.#scene.plan.entities ? this.#storeMs(watch) : 0;
      const isOver = now > statusAtMs + STOPPED_SLACK_MS + storeMs;
      if (isOver && pending > 0) this.#note(watch, 'I10', `${pending} timers after it has stopped`);
      return;
    }
    const mostMs = status === 'starting' ? JOIN_TIMEOUT_MS + START_SLACK_MS : LEAVE_TIMEOUT_MS + 1;
    const whom = node(member.index);
    const { lastedMs } = this.#scene.troubles.within(whom, 'frozen', statusAtMs, now);
    if (now > statusAtMs + mostMs + lastedMs) this.#note(watch, 'I10', `is ${status} for too long`);
    watch.lookAtMs = Math.min(watch.lookAtMs, statusAtMs + mostMs + lastedMs + 1);
  }

  /**
   * How long a stopped node may still wait for its store. An unanswered statement ends at its
   * timeout. Only a fault of the store makes the removal of the node's entry last longer.
   */
  #storeMs({ member, statusAtMs }: Watch): number {
    const { troubles, now } = this.#scene;
    const sinceMs = statusAtMs - DURABLE.statementTimeoutMs;
    const hadFault = [STORE, wayToStore(member.index)].some((whom) =>
      troubles.touched(whom, sinceMs, now()),
    );
    return DURABLE.statementTimeoutMs + (hadFault ? LEAVE_TIMEOUT_MS : 0);
  }

  #lists(watch: Watch): void {
    const up = watch.up();
    const said = up.map(({ id }) => id).join();
    const listed = watch.cluster.getConnectedNodes().map(({ id }) => id);
    if (listed.join() !== said) this.#note(watch, 'I2', `lists ${listed}, said ${said}`);
    const streamed = watch.streamed?.join() ?? said;
    if (streamed !== said) this.#note(watch, 'I2', `streams ${streamed}, said ${said}`);
    if (this.#scene.now() === watch.statusAtMs) return;
    for (const { id, isTold, heldUntilMs } of up) {
      if (isTold === (heldUntilMs !== null)) this.#note(watch, 'I2', `${id} is up: told ${isTold}`);
    }
  }

  #word(watch: Watch, word: Word): void {
    const now = this.#scene.now();
    if (this.#scene.dials.isLate(watch, word)) {
      this.#note(watch, 'D10', `does not dial ${word.id} again within the base delay`);
    }
    if (this.#scene.dials.isGivenUp(watch, word)) {
      this.#note(watch, 'D10', `has not dialled ${word.id} for too long`);
    }
    if (word.redialByMs !== null) soon(watch, word.redialByMs);
    // A forgotten peer returns as an unknown one, even if it was disconnected on purpose.
    if (word.hungUid !== null && !isKnown(watch, word)) word.hungUid = null;
    if (!word.isUp) return;
    if (word.uid === null) this.#note(watch, 'I1', `${word.id} is up without a session`);
    const overdueMs = this.#verdicts.overdueMs(watch, word);
    if (now > overdueMs)
      this.#note(watch, 'I5', `${word.id} is up, unheard since ${word.link?.heardAtMs}`);
    soon(watch, overdueMs);
    if (this.#verdicts.isBlind(watch, word)) this.#note(watch, 'D9', `does not doubt ${word.id}`);
    if (word.heldUntilMs === null) return;
    // A starting node emits no `nodeUp` until it is running, even if the delay of flap damping has
    // ended.
    const dueMs = Math.max(word.heldUntilMs, watch.statusAtMs);
    const lateMs = dueMs + 1 + this.#frozenMs(watch, word.upAtMs);
    if (now > lateMs) this.#note(watch, 'D13', `${word.id} is held back for too long`);
    soon(watch, lateMs);
  }

  #link(watch: Watch, link: TappedLink): void {
    const to = link.remote.host;
    if (link.isOverfull) this.#note(watch, 'I9', `${link.queuedBytes} bytes wait for ${to}`);
    if (link.isFooled)
      this.#note(watch, 'I7', `took a record from ${to} that was not the next one`);
    if (link.isOutOfOrder) this.#note(watch, 'I7', `numbers its heartbeats for ${to} wrongly`);
    if (link.queuedAtMs === null || link.isClosed || link.isEnding) return;
    const dueMs = this.#stalledAtMs(watch, link, link.queuedAtMs);
    if (this.#scene.now() <= dueMs) return soon(watch, dueMs);
    this.#note(watch, 'D8', `keeps a link to ${to} that takes nothing since ${link.queuedAtMs}`);
  }

  /**
   * D8: when a node must have closed a link whose bytes have waited since `sinceMs`. The peer gives
   * up such a link a little later, which would hide a node that never does. So the slack is large
   * only if another fault may have delayed data.
   */
  #stalledAtMs(watch: Watch, link: TappedLink, sinceMs: number): number {
    const { troubles, now, plan } = this.#scene;
    const dueMs = sinceMs + plan.silenceLimitMs + 2 * this.#frozenMs(watch, sinceMs);
    const largeSlackMs = 0.1 * plan.silenceLimitMs + HANDSHAKE_MS;
    const peer = [...watch.words.values()].find((word) => word.link === link);
    if (!peer) return dueMs + largeSlackMs;
    const path = [watch.member.index, peer.index] as const;
    const recently = [sinceMs - 3 * plan.silenceLimitMs, now()] as const;
    const hadOtherFault =
      troubles.touched(pair(...path), ...recently, `clog ${path}`) ||
      path.some((index) => troubles.touched(node(index), ...recently, 'frozen'));
    // One sweep notices the queue, and another closes the link. The last record travels to the
    // peer, and the heartbeat that reports it travels back.
    const slackMs = 2 * sweepTickMs(plan.intervalMs) + 2 * longestLatencyMs(plan, path);
    const excusedMs = this.#excusedMs(peer.index, link, sinceMs);
    return dueMs + excusedMs + (hadOtherFault ? largeSlackMs : slackMs);
  }

  /**
   * A node counts a stall from the last receipt that the peer has reported. The peer leaves its own
   * pauses out of its silence, so that receipt may seem later than the start of the stall. Pauses
   * that no heartbeat has reported excuse nothing while the peer's end of the link is open. After
   * that its reports are no longer known, so any pause counts. The excuse is at most twice the
   * heartbeat timeout.
   */
  #excusedMs(peer: number, { local }: TappedLink, sinceMs: number): number {
    const { members, troubles, now, plan } = this.#scene;
    const { lastedMs } = troubles.within(node(peer), 'frozen', sinceMs, now());
    const mostMs = Math.min(lastedMs, 2 * plan.silenceLimitMs);
    const ends = members[peer]?.tap?.to(local.host);
    const farEnd = ends?.find(({ remote }) => remote.port === local.port);
    if (!farEnd) return mostMs;
    return Math.min(mostMs, Math.max(0, farEnd.reportedReceiptMs - sinceMs));
  }

  #frozenMs({ member }: Watch, sinceMs: number): number {
    const { troubles, now } = this.#scene;
    return troubles.within(node(member.index), 'frozen', sinceMs, now()).lastedMs;
  }

  #note(watch: Watch, rule: string, what: string): void {
    this.#scene.note(watch.member, rule, what);
  }
}

function soon(watch: Watch, atMs: number): void {
  if (atMs < watch.lookAtMs) watch.lookAtMs = atMs;
}

function isKnown(watch: Watch, word: Word): boolean {
  return watch.cluster.getNodes().some(({ id }) => id === word.id);
}
