/**
 * The permits of one `limit()` on this node. Step attempts wait in the node's own queue, and the
 * limit's shared row in the store (the ledger) decides how many may start. While no attempt waits
 * or runs, the store is not queried.
 *
 * A turn is a short period in which the node passes released permits on to its next attempts
 * without writing the ledger (see `turns.ts`).
 */
import { StoreError } from '../../errors/stores.ts';
import { PERMITS } from '../../limits/steps.ts';
import type { Timer } from '../../ports.ts';
import { Alarm } from '../../support/alarm.ts';
import { pause } from '../../support/timers.ts';
import { type AnyLimit, ratesOf } from '../machine/limit.ts';
import { Permits, type Ticket } from '../machine/permits.ts';
import type { Lane } from '../machine/ticket-queue.ts';
import { randomId } from '../store/entity-store.ts';
import { backoffMs } from '../support/backoff.ts';
import { GroupRates } from './group-rates.ts';
import { updateLedger } from './ledger.ts';
import {
  graceMsOf,
  heldBy,
  heldByGroup,
  isActive,
  type Ledger,
  limitsConcurrency,
  limitsRate,
  lowest,
  merged,
  type Report,
  type Rules,
} from './ledger-state.ts';
import { type GroupRoom, groupCapsOf, startableIn, withinSlots } from './node-share.ts';
import { QueueTrend } from './queue-trend.ts';
import { type LedgerHost, type Sight, StoredLedger } from './stored-ledger.ts';
import {
  allowsTurns,
  hasOnlyPerNode,
  hasRivals,
  mostWantedBy,
  nodesHoldingBack,
  type Turn,
  turnOf,
} from './turns.ts';

export interface LimitHost extends LedgerHost {
  readonly node: string;
  /**
   * Notifies another node that it can take free permits. If the notification is lost, that node
   * finds them with its next periodic read of the ledger.
   */
  notify(node: string, limit: string): void;
  /**
   * Asks another node not to write the ledger for a while, because this node's writes keep losing
   * the compare-and-swap. If the request is lost, the next conflict sends it again.
   */
  requestPause(node: string, limit: string, pauseMs: number): void;
  /**
   * Whether all nodes allow permits of this limit to be reused without a write to the ledger (see
   * `turns.ts`). This includes the nodes that have no entry in the ledger.
   */
  allowsTurns(limit: string, hasOnlyPerNode: boolean): boolean;
  /** Called while attempts wait because this node has reached a limit's `perNode`. */
  full(): void;
  /** Called while this node has room under a limit's `perNode`. */
  freed(): void;
  /** Reports a pause after a `retryAfterMs`. `until` is in milliseconds since 1970. */
  paused(limit: string, until: number, isLong: boolean): void;
  troubled(subject: string, error: unknown): void;
}

/**
 * The state of a step's attempt that holds a permit.
 * - `granted`: it is about to start.
 * - `revoked`: it may not start, because the limit is paused or the other nodes have taken this
 *   node for dead.
 * - `starting`: it has just started, and its start time is not yet logged for the rate limit. An
 *   external service counts a request when it arrives, so logging is delayed by the estimated
 *   network latency.
 * - `running`: it has started, and its start has been counted if there is a rate limit.
 */
type PermitPhase = 'granted' | 'revoked' | 'starting' | 'running';

interface Permit {
  phase: PermitPhase;
  timer: Timer;
  /** On the monotonic clock. */
  readonly grantedAt: number;
  /** When the ledger granted the permit. For a reused permit, that is before `grantedAt`. */
  readonly swappedAt: number;
}

/**
 * What this node knows about its own entry in the ledger.
 * - `absent`: it has none.
 * - `unknown`: a swap is under way, or has failed and may yet reach the store.
 * - `outdated`: the last swap has lost to another node, and has to be repeated.
 * - `stored`: the last swap has stored `report`.
 */
type Entry =
  | { readonly phase: 'absent' | 'unknown' | 'outdated' }
  | { readonly phase: 'stored'; readonly report: Report };

/**
 * What the next synchronisation with the ledger has to do.
 * - `nothing`: there is no change since the last one began.
 * - `compare`: the attempts have changed, so the entry may need a write.
 * - `read`: this node's copy of the ledger may be out of date, too.
 */
type Pending = 'nothing' | 'compare' | 'read';

const NO_LIMIT = Number.POSITIVE_INFINITY;

export class SharedPermits extends Permits {
  readonly #name: string;
  readonly #host: LimitHost;
  readonly #id: number;
  readonly #ledger: StoredLedger;
  readonly #held = new Map<Ticket, Permit>();
  /**
   * The options of each `limit()` with this name that steps on this node have used, keyed by their
   * JSON. Normally there is one entry, but two calls of `limit()` may give one name different
   * options. The map is cleared when no attempt waits or runs.
   */
  readonly #rules = new Map<string, Rules>();
  /**
   * The limit that was last passed to `use`. Most calls pass the same one again, and can return
   * early.
   */
  #lastUsed: AnyLimit | null = null;
  /** The lowest `perNode` in `#rules`. */
  #perNode = NO_LIMIT;
  #hasOnlyPerNode = false;
  /**
   * False if a step that uses this limit on this node forbids the reuse of permits without a write
   * to the ledger (see `forbidsTurns`).
   */
  #takesTurns = true;
  /**
   * The latest turn (a period of reusing permits without a write), which may be over. Null if the
   * ledger forbids turns, or may have changed since this node last saw it.
   */
  #turn: Turn | null = null;
  /**
   * How many permits of each group this node may hold, according to the last ledger that it saw.
   * Null if the limit has no `perNode`, or neither `perGroup` nor `groupRate`.
   */
  #groupCaps: GroupRoom | null = null;
  readonly #alarm: Alarm;
  readonly #trend = new QueueTrend();
  #starts = 0;
  /** When the last attempt entered the queue, on the monotonic clock. */
  #enteredAt = Number.NEGATIVE_INFINITY;
  #entry: Entry = { phase: 'absent' };
  #heartbeatAt = 0;
  /**
   * Granted permits may be used until this time. Later, other nodes might consider this node dead
   * and reuse its permits. The time is kept by both the monotonic and the wall clock.
   */
  #validUntil = { now: 0, wallNow: 0 };
  /**
   * The number of consecutive writes of this node that have lost the compare-and-swap to another
   * node.
   */
  #conflicts = 0;
  #writesPausedUntil = 0;
  /** The end of a pause that this node has yet to write to the ledger, on the monotonic clock. */
  #newPause: number | null = null;
  #pending: Pending = 'nothing';
  #syncing: Promise<void> | null = null;
  #isStopped = false;

  constructor(name: string, host: LimitHost) {
    super(host.clock);
    this.#name = name;
    this.#host = host;
    this.#id = randomId(host.random);
    this.#ledger = new StoredLedger(name, host);
    this.#alarm = new Alarm(host.clock, () => this.refresh());
    host.clock.watchInvariants?.(this);
  }

  /** Only simulations call this. */
  invariants(): Record<string, boolean> {
    const entry = this.#entry;
    const own = this.#ledger.lastSeen.members.find(({ id }) => id === this.#id);
    const willSync = this.#syncing !== null || this.#isStopped;
    return {
      'no attempt both waits and holds a permit': !this.#held.keys().some((each) => each.isWaiting),
      // A second set of options may lower `perNode` while attempts run.
      'at most perNode attempts hold a permit':
        this.#rules.size > 1 || this.#held.size <= this.#perNode,
      'the ledger counts each permit of this node':
        !own || !limitsConcurrency(own.rules) || this.#unrevoked.length <= heldBy(own),
      'no permit is reused during a write': entry.phase !== 'unknown' || this.#turn === null,
      'each change will be written': willSync || this.#pending === 'nothing',
      'the ledger knows of the waiting attempts':
        willSync || this.queue.size === 0 || entry.phase === 'stored',
    };
  }

  protected get running(): Iterable<Ticket> {
    return this.#held.keys();
  }

  /** Whether nothing waits, runs or has to be written, so that this object can be dropped. */
  get isIdle(): boolean {
    return this.#isUnused && !this.#syncing;
  }

  get #isUnused(): boolean {
    return this.queue.size + this.#held.size === 0 && this.#entry.phase === 'absent';
  }

  get #mustRead(): boolean {
    return this.#pending === 'read';
  }

  /** How many more attempts could start under `perNode`. It is 0 without that option. */
  get room(): number {
    if (this.#perNode === NO_LIMIT) return 0;
    const free = this.#perNode - this.#held.size;
    return free > 0 ? free - this.#countStartable(free) : 0;
  }

  /** Whether attempts wait because this node has reached its `perNode`. */
  get hasBacklog(): boolean {
    return this.#held.size >= this.#perNode && this.#countStartable(1) > 0;
  }

  get backlog(): Iterable<Ticket> {
    if (!this.hasBacklog) return [];
    const roomOf = this.#groupRoom();
    return this.queue.items((group) => roomOf(group) > 0);
  }

  /**
   * How many waiting attempts could start in `slots` free slots. Attempts that `perGroup` or
   * `groupRate` holds back are not counted.
   */
  #countStartable(slots: number): number {
    if (this.#groupCaps === null) return Math.min(slots, this.queue.size);
    return startableIn(this.queue.lanes(), slots, this.#groupRoom());
  }

  #groupRoom(): GroupRoom {
    const capOf = this.#groupCaps;
    if (capOf === null) return () => NO_LIMIT;
    const held = merged(this.#unrevoked.map(([{ group }]) => [group, 1]));
    return (group) => capOf(group) - (held.get(group) ?? 0);
  }

  get #unrevoked(): readonly (readonly [Ticket, Permit])[] {
    return [...this.#held].filter(([, { phase }]) => phase !== 'revoked');
  }

  /**
   * Registers the options of a step's `limit()`. Call it before the step asks for a permit with
   * `enter`. If several `limit()` calls use this name with different options, the strictest values
   * apply.
   */
  use(limit: AnyLimit, takesTurns: boolean): void {
    const isUnused = this.#isUnused;
    this.#takesTurns = takesTurns && (isUnused || this.#takesTurns);
    if (isUnused) this.#rules.clear();
    else if (limit === this.#lastUsed) return;
    this.#lastUsed = limit;
    this.#perNode = Math.min(isUnused ? NO_LIMIT : this.#perNode, limit.perNode ?? NO_LIMIT);
    this.#hasOnlyPerNode = this.#perNode !== NO_LIMIT && hasOnlyPerNode(limit);
    const { name: _, ...options } = limit;
    for (const rate of options.rate ? ratesOf(options) : [undefined]) {
      const rules = { ...options, rate };
      this.#rules.set(JSON.stringify(rules), rules);
    }
  }

  enter(ticket: Ticket): boolean {
    this.queue.add(ticket);
    this.#trend.arrived();
    this.#enteredAt = this.#host.clock.now();
    this.#changed();
    return false;
  }

  start(ticket: Ticket): boolean {
    const { clock } = this.#host;
    const permit = this.#held.get(ticket);
    if (permit?.phase !== 'granted' || this.#hasExpired) return false;
    const rates = this.#allRules.flatMap(({ rate, groupRate }) => [rate, groupRate]);
    const windowMs = Math.min(...rates.map((rate) => rate?.perMs ?? Number.MAX_VALUE));
    permit.phase = windowMs === Number.MAX_VALUE ? 'running' : 'starting';
    if (permit.phase === 'running') return true;
    const transitMs = Math.min(PERMITS.transitMs, windowMs * PERMITS.transitShare);
    permit.timer = clock.setTimeout(() => {
      permit.phase = 'running';
      this.#starts += 1;
      this.#changed();
    }, Math.ceil(transitMs));
    return true;
  }

  leave(ticket: Ticket): void {
    const permit = this.#held.get(ticket);
    if (!this.queue.remove(ticket) && permit === undefined) return;
    if (permit?.phase === 'starting') this.#starts += 1;
    this.#host.clock.clearTimeout(permit?.timer ?? null);
    this.#held.delete(ticket);
    // Reuse the permit immediately only if its attempt has run. An unused permit is left for
    // `#sync`: if a long queue of attempts each declined it synchronously, the recursion would
    // overflow the stack.
    if (permit?.phase === 'running' && this.#reuse(permit.swappedAt)) {
      // Skip the synchronisation, since the node's entry in the ledger is still right. That is not
      // certain if it holds `maxUnstarted` permits or more, because that bound may have kept it
      // from requesting further ones.
      if (this.queue.size > 0 && this.#held.size < PERMITS.maxUnstarted) return;
    }
    this.#changed();
  }

  /**
   * Whether other nodes may have taken over this node's permits. The wall clock counts too, because
   * the monotonic clock stops while the computer is suspended.
   */
  get #hasExpired(): boolean {
    const { clock } = this.#host;
    return clock.now() > this.#validUntil.now || clock.wallNow() > this.#validUntil.wallNow;
  }

  get #isInTurn(): boolean {
    return this.#turn !== null && this.#host.clock.now() < this.#turn.endsAt;
  }

  get #mayTakeTurns(): boolean {
    if (this.#turn === null || !this.#offersTurns || this.#isStopped) return false;
    return !this.#hasExpired && this.#host.allowsTurns(this.#name, this.#hasOnlyPerNode);
  }

  /**
   * How many permits the latest turn allows this node to give to waiting attempts, beyond those
   * that are in use.
   */
  get #spare(): number {
    const spare = Math.min(this.queue.size, (this.#turn?.permits ?? 0) - this.#held.size);
    if (spare <= 0 || !this.#mayTakeTurns) return 0;
    if (this.#held.size + spare <= PERMITS.maxUnstarted) return spare;
    return Math.min(spare, PERMITS.maxUnstarted - this.#unstarted);
  }

  /**
   * Gives a released permit to the next waiting attempt without a write to the ledger, if the
   * current turn allows that. `swappedAt` is when the ledger granted the permit. If that is
   * unknown, the permit is treated as granted long ago.
   */
  #reuse(swappedAt = Number.NEGATIVE_INFINITY): boolean {
    if (!this.#isInTurn || this.#spare <= 0) return false;
    const mustReturn =
      this.#turn?.yieldsShare && this.#host.clock.now() >= swappedAt + PERMITS.turnMs;
    if (mustReturn) return false;
    const [next] = this.queue.lanes();
    if (next) this.#give(next[0], swappedAt);
    return true;
  }

  #startTurn(sight: Sight, granted: number): void {
    this.isContested = hasRivals(this.#id, sight.ledger);
    const isInDoubt = this.#mustRead || this.#entry.phase === 'unknown';
    this.#turn = isInDoubt ? null : turnOf(this.#id, sight, granted, this.#trend.isDraining);
  }

  /**
   * Whether this node allows turns. It does not if its steps use the limit with several sets of
   * options: a new set may be stricter, and must apply even before it has been written to the
   * ledger.
   */
  get #offersTurns(): boolean {
    return this.#takesTurns && this.#rules.size === 1;
  }

  /**
   * The time from which this node's queue counts as stalled, because it has got no new permit for
   * too long. Its running attempts may be waiting for the queued ones, so the node then suspends
   * the turns of all nodes until it gets another permit.
   *
   * The wait is only `turnMs` if an attempt was queued after the last grant, since a running
   * attempt may have queued it. Otherwise it is `stalledMs`.
   */
  #stalledAt(ledger: Ledger): number {
    const { size } = this.#held;
    const competes = this.queue.size > 0 && size > 0 && size < this.#perNode;
    if (!competes || !hasRivals(this.#id, ledger)) return Number.POSITIVE_INFINITY;
    let latest = Number.NEGATIVE_INFINITY;
    for (const { grantedAt } of this.#held.values()) latest = Math.max(latest, grantedAt);
    return latest + (this.#enteredAt > latest ? PERMITS.turnMs : PERMITS.stalledMs);
  }

  get #unstarted(): number {
    let count = 0;
    for (const { phase } of this.#held.values()) if (phase === 'granted') count += 1;
    return count;
  }

  override get limit(): string {
    return this.#name;
  }

  pause(pauseMs: number): void {
    this.#newPause = Math.max(this.#newPause ?? 0, this.#host.clock.now() + pauseMs);
    this.#revokeUnstarted();
    this.#changed();
  }

  /** Reads the ledger again, because permits may have become free, or turns may have ended. */
  refresh(): void {
    this.#pending = 'read';
    this.#turn = null;
    this.#changed();
  }

  /**
   * Delays this node's next write to the ledger, so that another node whose writes keep losing the
   * compare-and-swap can succeed.
   */
  pauseWrites(pauseMs: number): void {
    const until = this.#host.clock.now() + Math.min(pauseMs, PERMITS.maxPauseMs);
    if (until > this.#writesPausedUntil) this.#writesPausedUntil = until;
  }

  /**
   * Stops, and resolves after a last attempt to return this node's unused permits. Permits that are
   * not returned become free once this node has not written the ledger for the limit's `graceMs`.
   */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#alarm.stop();
    await this.#syncing;
  }

  get #allRules(): readonly Rules[] {
    return [...this.#rules.values()];
  }

  #reportLoad(): void {
    this.watchHolders();
    if (this.#perNode === NO_LIMIT) return;
    if (this.hasBacklog) this.#host.full();
    else if (this.room > 0) this.#host.freed();
  }

  #changed(): void {
    this.#reportLoad();
    if (!this.#mustRead) this.#pending = 'compare';
    if (!this.#isStopped) this.#syncing ??= this.#syncWhileChanged();
  }

  async #syncWhileChanged(): Promise<void> {
    const { clock, troubled } = this.#host;
    let isReported = false;
    for (let failures = 0; this.#pending !== 'nothing';) {
      // Pause if another node has asked for it, because its writes to the ledger keep losing the
      // compare-and-swap. Ignore the request while this node's writes are losing too, or both nodes
      // would pause for each other.
      const pauseMs = this.#conflicts === 0 ? this.#writesPausedUntil - clock.now() : 0;
      if (pauseMs > 0) await pause(clock, Math.ceil(pauseMs));
      // Wait for the end of this event-loop tick, so that all changes made in it share one write.
      await new Promise<void>((resolve) => clock.endOfTurn(resolve));
      try {
        await this.#sync();
        failures = 0;
      } catch (error) {
        if (this.#isStopped) break;
        // Do not report an outage here, since the store's health monitor does.
        const isOutage = error instanceof StoreError && error.retryable;
        if (!isOutage && !isReported) troubled(`limit ${this.#name}`, error);
        isReported ||= !isOutage;
        if (!this.#mustRead) this.#pending = 'compare';
        await pause(clock, backoffMs(failures));
        failures += 1;
      }
    }
    this.#syncing = null;
  }

  /**
   * Writes what this node holds and wants to the shared ledger, and takes the permits that the
   * ledger grants to this node.
   */
  async #sync(): Promise<void> {
    const { clock, notify } = this.#host;
    const mustRead = this.#mustRead || (!this.#isInTurn && this.#spare > 0);
    this.#pending = 'nothing';
    const isIdle = this.#entry.phase === 'absent' && this.queue.size === 0 && !this.#holdsAny;
    if (isIdle && this.#newPause === null) return;
    const sight = await this.#ledger.get(mustRead);
    const { ledger: old, time } = sight;
    const [now, wallNow] = [clock.now(), clock.wallNow()];
    const isMember = old.members.some(({ id }) => id === this.#id);
    if (!isMember || (old.pausedUntil ?? 0) > time.earliest) this.#revokeUnstarted();
    this.#groupCaps =
      this.#perNode === NO_LIMIT ? null : groupCapsOf(this.#id, this.#allRules, sight);
    if (!this.#isInTurn) this.#startTurn(sight, 0);
    for (let left = this.#spare; left > 0 && this.#reuse();) left -= 1;
    this.#reportLoad();
    const report = this.#report(old, time.earliest);
    const newPause = this.#newPause;
    const pauseMs = newPause === null ? 0 : newPause - now;
    const { ledger, granted, entitled, rateWaitMs } = updateLedger(old, report, time, pauseMs);
    const isSame = isMember && this.#isStored(report) && newPause === null;
    if (!isSame || granted.length > 0 || now >= this.#heartbeatAt) {
      this.#entry = { phase: 'unknown' };
      this.#turn = null;
      if (!(await this.#ledger.swap(ledger))) return this.#lost(old, clock.now() - now);
      this.#conflicts = 0;
      const entry = ledger.members.find(({ id }) => id === this.#id);
      this.#entry = entry ? { phase: 'stored', report: entry } : { phase: 'absent' };
      this.#heartbeatAt = now + PERMITS.heartbeatMs;
      const validMs = graceMsOf(report) * PERMITS.validShare - (time.latest - time.earliest);
      this.#validUntil = { now: now + validMs, wallNow: wallNow + validMs };
      if (this.#newPause === newPause) this.#newPause = null;
      // Report the pause only if it has extended the stored one. A `retryAfterMs` that ends within
      // the current pause changes nothing.
      if (pauseMs > 0 && ledger.pausedUntil !== old.pausedUntil) {
        const isLong = pauseMs > PERMITS.longRetryAfterMs;
        this.#host.paused(this.#name, Math.ceil(wallNow + pauseMs), isLong);
      }
      // Notify all nodes of a new pause, because they may hold permits that they have not used yet.
      // Also notify them all when turns are no longer allowed, because a node does not read the
      // ledger during a turn.
      const concernsAll = newPause !== null || (allowsTurns(old) && !allowsTurns(ledger));
      const others = ledger.members.filter(({ id }) => id !== this.#id).map(({ node }) => node);
      const takers = entitled.length > 0 ? entitled : nodesHoldingBack(this.#id, ledger);
      for (const node of concernsAll ? others : takers) notify(node, this.#name);
      // Leave the permits unused if an attempt has paused the limit during this write.
      this.#grant(this.#newPause === null ? granted : []);
      this.#startTurn({ ledger, time, sentAt: now }, granted.length);
    }
    if (this.#entry.phase === 'absent' || this.#isStopped) return this.#alarm.stop();
    const rateAt = report.wants.length > 0 ? now + rateWaitMs : Number.POSITIVE_INFINITY;
    const stalledAt = report.takesTurns ? this.#stalledAt(ledger) : Number.POSITIVE_INFINITY;
    this.#alarm.set(Math.max(0, Math.min(this.#heartbeatAt, rateAt, stalledAt) - clock.now()));
  }

  /**
   * Called when this node's write of the ledger has lost the compare-and-swap. Schedules a retry. A
   * node that writes constantly always has the newest copy of the ledger, and so could win every
   * time. After a few conflicts, this node therefore asks the others to pause.
   */
  #lost({ members }: Ledger, roundTripMs: number): void {
    this.#entry = { phase: 'outdated' };
    this.#conflicts += 1;
    this.#changed();
    if (this.#conflicts < PERMITS.conflictsBeforePause) return;
    const pauseMs = Math.ceil(roundTripMs * PERMITS.pausedRoundTrips);
    for (const { id, node } of members) {
      if (id !== this.#id) this.#host.requestPause(node, this.#name, pauseMs);
    }
  }

  #isStored(report: Report): boolean {
    if (this.#entry.phase !== 'stored') return false;
    // While turns are allowed, no rule depends on which group holds a permit. So compare only the
    // total, which saves a write when a permit passes to another group.
    const byGroup = !this.#mayTakeTurns;
    return summaryOf(report, byGroup) === summaryOf(this.#entry.report, byGroup);
  }

  get #holdsAny(): boolean {
    return isActive(this.#report(null));
  }

  #revokeUnstarted(): void {
    for (const permit of this.#held.values()) {
      if (permit.phase === 'granted') permit.phase = 'revoked';
    }
  }

  #grant(groups: readonly string[]): void {
    for (const group of groups) this.#give(group);
    if (groups.length > 0) this.#changed();
  }

  /**
   * Gives a permit to the group's next waiting attempt. If the node has reached `perNode`, or the
   * group has no waiting attempt, the permit stays unused and the next write to the ledger returns
   * it.
   */
  #give(group: string, swappedAt?: number): void {
    const ticket = this.#held.size < this.#perNode ? this.queue.take(group) : undefined;
    if (ticket === undefined) return;
    this.#trend.started();
    const now = this.#host.clock.now();
    this.#held.set(ticket, {
      phase: 'granted',
      timer: null,
      grantedAt: now,
      swappedAt: swappedAt ?? now,
    });
    ticket.holder.granted();
    this.announceHead(this.#held.size, now);
  }

  #report(ledger: Ledger | null, now = 0): Report {
    const rules = this.#allRules;
    const permits = this.#unrevoked;
    const held = limitsConcurrency(rules) ? merged(permits.map(([{ group }]) => [group, 1])) : [];
    // Limit the number of permits that are granted but not used yet. Each permit may load a waiting
    // entity into memory, and this node must not load entities faster than it can start their
    // steps.
    const room = this.#isStopped ? 0 : PERMITS.maxUnstarted - this.#unstarted;
    const reserved = limitsRate(rules)
      ? permits.filter(([, { phase }]) => phase !== 'running')
      : [];
    const isStalled = ledger !== null && this.#stalledAt(ledger) <= this.#host.clock.now();
    const takesTurns = this.#offersTurns && !isStalled;
    const report: Report = {
      id: this.#id,
      node: this.#host.node,
      rules,
      held: [...held],
      reserved: reserved.length,
      ...(rules.some(({ groupRate }) => groupRate) && {
        reservedBy: [...merged(reserved.map(([{ group }]) => [group, 1]))],
      }),
      starts: this.#starts,
      wants: [],
      queued: this.queue.size,
      ...(takesTurns && { takesTurns: true }),
    };
    if (ledger === null || room <= 0 || this.#held.size >= this.#perNode) return report;
    const sharesPermits = takesTurns && hasRivals(this.#id, ledger) && this.#mayTakeTurns;
    const most = sharesPermits
      ? Math.min(room, mostWantedBy(report, ledger, this.#trend.isDraining))
      : room;
    const lanes = this.#wantedLanes(ledger, report, most, now);
    const urgent = lanes.filter(([, priority]) => priority > 0);
    const wants = [...merged(lanes.map(([group, , count]) => [group, count]))];
    return { ...report, wants, ...(urgent.length > 0 && { urgent }) };
  }

  /**
   * The permits to request for the waiting attempts, up to `most` for each group and priority. To
   * keep the ledger small, the list ends after `maxWantedGroups` entries. Groups that are at their
   * `perGroup` or `groupRate` do not count towards that maximum, so that they cannot crowd out the
   * groups that can get a permit.
   *
   * For each group, the node requests at most `perGroup` minus the permits that it already holds.
   * So it omits a group for which it holds `perGroup` permits itself. That loses nothing, because
   * it writes the ledger anyway when it releases one of them.
   */
  #wantedLanes(ledger: Ledger, own: Report, most: number, now: number): readonly Lane[] {
    const { members } = ledger;
    const held = heldByGroup(members);
    const perGroup = lowest(
      [own, ...members].flatMap(({ rules }) => rules),
      'perGroup',
    );
    const rates = new GroupRates(ledger, [...members, { ...own, reservedBy: [] }], now);
    const lanes: Lane[] = [];
    let left: number = PERMITS.maxWantedGroups;
    const taken = new Map(own.held);
    for (const [group, priority, waiters] of this.queue.lanes()) {
      const before = taken.get(group) ?? 0;
      const count = Math.min(waiters, most, perGroup - before);
      if (count <= 0) continue;
      taken.set(group, before + count);
      lanes.push([group, priority, count]);
      if ((held.get(group) ?? 0) < perGroup && !rates.isFull(group)) left -= 1;
      if (left === 0) break;
    }
    if (this.#perNode === NO_LIMIT) return lanes;
    return withinSlots(lanes, Math.min(most, this.#perNode - this.#held.size), this.#groupRoom());
  }
}

/**
 * Serialises this node's entry in the ledger (its `Report`), so that a change shows that a write is
 * needed. The summary says which groups, such as tenants, want permits, but not how many they want.
 * So a growing queue causes no writes.
 */
function summaryOf(report: Report, byGroup: boolean): string {
  const { rules, held, reserved, starts, wants, urgent = [], takesTurns } = report;
  const groups = wants.map(([group]) => group);
  const lanes = urgent.map(([group, priority]) => `${priority}${group}`);
  const permits = byGroup ? held.map(([group, count]) => `${count} ${group}`) : [heldBy(report)];
  const lists = [permits.sort(), groups.sort(), lanes.sort()];
  return JSON.stringify([rules, reserved, starts, takesTurns, lists]);
}
