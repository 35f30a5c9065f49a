/**
 * Reports to each room or entity which callers are present through this handler. The report is an
 * event, which the machine's `trackPresence` action handles.
 */

import { siteOf } from '../errors/throw-site.ts';
import { ClusterError, preview } from '../errors.ts';
import { fieldsOf } from '../fields.ts';
import { PRESENCE } from '../limits/presence.ts';
import type { Timer } from '../ports.ts';
import { isStopping } from '../sharding/live/live-kind.ts';
import { PRESENCE_EVENT } from '../sharding/live/presence-event.ts';
import { doneWithin } from '../support/timers.ts';
import type { Exposure } from './expose.ts';

class PresenceLimitError extends ClusterError {
  readonly code = 'WEB_PRESENCE_LIMIT';
  readonly hint = 'Let the rule `present` count fewer callers, or add web processes.';

  constructor(kind: string, limit: string) {
    super(
      `The presence of ${preview(kind)} has reached ${limit} in this handler, so further pages get \`unavailable\``,
    );
  }
}

class PresenceFailedError extends ClusterError {
  readonly code = 'WEB_PRESENCE_FAILED';
  readonly hint = 'Fix what the machine does on `viewer.joined`, `viewer.left` or `presence`.';

  constructor(id: string, cause: unknown, site: string | undefined) {
    const problem = 'threw on a report of presence, so a new caller may not join it';
    super(`${preview(id)} ${problem}${site ? ` (${site})` : ''}`, { cause });
  }
}

interface Visitor {
  readonly watches: Set<object>;
  /** The time until which the caller counts as present although it has no open watch. */
  until: number;
}

/** The callers of one key, and the state of its reports. */
interface Roster {
  readonly key: string;
  readonly visitors: Map<string, Visitor>;
  life: string;
  /** The content of the last report, and when it must be repeated. */
  reported: string;
  renewAt: number;
  /** When a report last differed from the one before it. */
  changedAt: number;
  timer: Timer;
  timerAt: number;
  /** One report is sent at a time, so that they arrive in order. */
  sending: Promise<void> | null;
}

export class PresenceReports {
  readonly #live: Exposure['live'];
  readonly #failed: (error: unknown) => void;
  readonly #from: string;
  readonly #rosters = new Map<string, Roster>();
  #isClosed = false;
  /**
   * Removes this object's listeners from the node. They are registered only while there are
   * rosters, so that the node does not keep an idle handler in memory.
   */
  #detach: (() => void) | null = null;

  constructor(live: Exposure['live'], failed: (error: unknown) => void) {
    this.#live = live;
    this.#failed = failed;
    this.#from = Buffer.from(live.random.bytes(8)).toString('base64url');
  }

  /** Counts the caller until `leave` with the same `watch`. @throws PresenceLimitError */
  enter(key: string, life: string, caller: string, watch: object): void {
    if (this.#isClosed || !this.#live.actors.openLife) return;
    const roster = this.#rosters.get(key) ?? this.#add(key, life);
    const known = roster.visitors.get(caller);
    if (known?.watches.has(watch) && roster.life === life) return;
    // The key has been deleted and created again. Forget its visitors, since they passed the rules
    // only for the earlier room or entity.
    if (roster.life !== life) roster.visitors.clear();
    if (!known && roster.visitors.size >= PRESENCE.maxCallers) {
      throw new PresenceLimitError(this.#live.name, `${PRESENCE.maxCallers} callers of one key`);
    }
    roster.life = life;
    const visitor = roster.visitors.get(caller) ?? { watches: new Set(), until: 0 };
    visitor.watches.add(watch);
    // Report the first arrival after a quiet period immediately, and batch the arrivals that follow
    // it.
    const isQuiet = this.#live.clock.now() - roster.changedAt >= PRESENCE.gatherMs;
    this.#plan(roster, isQuiet && !roster.visitors.has(caller) ? 0 : PRESENCE.gatherMs);
    roster.visitors.set(caller, visitor);
  }

  /** Ends a watch. The caller still counts for `stayMs`, or as long as it has another watch. */
  leave(key: string, caller: string, watch: object, stayMs?: number): void {
    const roster = this.#rosters.get(key);
    const visitor = roster?.visitors.get(caller);
    if (this.#isClosed || !roster || !visitor) return;
    visitor.watches.delete(watch);
    if (stayMs !== undefined) visitor.until = this.#live.clock.now() + stayMs;
    this.#plan(roster, PRESENCE.gatherMs);
  }

  /**
   * Sends the final reports. Call it before the streams are ended, because their callers would
   * otherwise be reported as having left, although they will reconnect to another process.
   */
  close(): void {
    this.#isClosed = true;
    void this.#flush().then(() => this.#clear());
  }

  #add(key: string, life: string): Roster {
    if (this.#rosters.size >= PRESENCE.maxKeys) {
      throw new PresenceLimitError(this.#live.name, `${PRESENCE.maxKeys} keys`);
    }
    const unreported = { reported: '', renewAt: 0, timer: null, timerAt: Infinity, sending: null };
    const roster: Roster = { key, life, visitors: new Map(), changedAt: -Infinity, ...unreported };
    this.#rosters.set(key, roster);
    this.#detach ??= this.#attach();
    this.#plan(roster, 0);
    return roster;
  }

  #attach(): () => void {
    const { actors, clock } = this.#live;
    const flush = async () => void (await doneWithin(PRESENCE.lastReportMs, this.#flush(), clock));
    actors.beforeLeaving.add(flush);
    const removeListener = actors.openLife?.node.stops.add(() => this.#clear());
    return () => {
      actors.beforeLeaving.delete(flush);
      removeListener?.();
    };
  }

  #clear(): void {
    for (const roster of this.#rosters.values()) this.#remove(roster);
  }

  #remove(roster: Roster): void {
    this.#live.clock.clearTimeout(roster.timer);
    this.#rosters.delete(roster.key);
    if (this.#rosters.size > 0) return;
    this.#detach?.();
    this.#detach = null;
  }

  #plan(roster: Roster, delayMs: number): void {
    const { clock } = this.#live;
    if (roster.timerAt <= clock.now() + delayMs) return;
    clock.clearTimeout(roster.timer);
    roster.timerAt = clock.now() + delayMs;
    roster.timer = clock.setTimeout(() => {
      roster.timerAt = Infinity;
      if (roster.sending) this.#plan(roster, PRESENCE.gatherMs);
      else void this.#update(roster);
    }, delayMs);
  }

  async #flush(): Promise<void> {
    await Promise.all([...this.#rosters.values()].map((roster) => this.#update(roster)));
  }

  /** Sends the whole list if it has changed or is due, so that a lost report does no harm. */
  async #update(roster: Roster): Promise<void> {
    while (roster.sending) await roster.sending;
    const { clock, actors } = this.#live;
    const { key, visitors } = roster;
    if (this.#rosters.get(key) !== roster) return;
    const now = clock.now();
    let expiresAt = Infinity;
    for (const [caller, { watches, until }] of visitors) {
      if (watches.size > 0) continue;
      if (until <= now) visitors.delete(caller);
      else expiresAt = Math.min(expiresAt, until);
    }
    const isLast = this.#isClosed || isStopping(actors);
    const callers = [...visitors.keys()];
    const content = JSON.stringify([roster.life, isLast, callers]);
    if (content !== roster.reported) roster.changedAt = now;
    if (content !== roster.reported || now >= roster.renewAt) {
      roster.reported = content;
      roster.renewAt = now + PRESENCE.renewMs;
      roster.sending = this.#send(roster, callers, isLast);
      await roster.sending;
      roster.sending = null;
    }
    if (this.#rosters.get(key) !== roster) return;
    if (callers.length + visitors.size === 0) return this.#remove(roster);
    const dueInMs = Math.min(roster.renewAt, expiresAt) - clock.now();
    this.#plan(roster, Math.max(dueInMs, PRESENCE.gatherMs));
  }

  async #send(roster: Roster, callers: readonly string[], isLast: boolean): Promise<void> {
    const { key, life } = roster;
    const event = { type: PRESENCE_EVENT, from: this.#from, callers, ...(isLast && { isLast }) };
    const timeoutMs = isLast ? PRESENCE.lastReportMs : PRESENCE.renewMs;
    // Expect the same generation (`life`), so that a report cannot create a deleted room or entity
    // again.
    const ask = (report: typeof event) =>
      this.#live.ask(key, report, { expect: { life }, timeoutMs });
    try {
      await ask(event).catch(async (error: unknown) => {
        const { reason, cause = error } = fieldsOf(error);
        if (reason !== 'threw') throw error;
        this.#failed(new PresenceFailedError(`${this.#live.name}/${key}`, cause, siteOf(error)));
        // The machine has thrown, so the whole report was refused. Report the callers who had
        // already joined again, or their presence would expire.
        const { online } = fieldsOf((await this.#live.read(key))?.state.context);
        const joined = new Set(Array.isArray(online) ? online : []);
        const taken = callers.filter((id) => joined.has(id));
        const newcomers = callers.filter((id) => !joined.has(id));
        await ask({ ...event, callers: taken });
        if (isLast || newcomers.length < 2) return;
        // Each newcomer is tried alone, so that one who is refused does not keep the others out.
        // That ends in time for the next renewal.
        const endAt = this.#live.clock.now() + PRESENCE.renewMs / 2;
        for (const id of newcomers) {
          if (this.#isClosed || this.#live.clock.now() >= endAt) return;
          try {
            await ask({ ...event, callers: [...taken, id] });
            taken.push(id);
          } catch (refusal) {
            if (fieldsOf(refusal).reason !== 'threw') throw refusal;
          }
        }
      });
    } catch (error) {
      const { reason } = fieldsOf(error);
      if (reason === 'unexpected' || isLast || isStopping(this.#live.actors)) return;
      if (reason === 'timeout' || reason === 'overloaded') roster.renewAt = 0;
      this.#failed(reason === 'no_transition' ? new Error(UNTRACKED, { cause: error }) : error);
    }
  }
}

const UNTRACKED =
  'A machine has refused the event `presence`. Deploy trackPresence() on all nodes, and do not defer that event';
