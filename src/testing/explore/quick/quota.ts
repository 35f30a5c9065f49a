/**
 * Computes when a limit can grant its next permit. It replaces the limit's ledger (its state in the
 * store), whose heartbeats would take most of a run's time. The results agree with the ledger's to
 * within a second, apart from the rounding of long rate windows.
 */
import { type AnyLimit, type Rate, ratesOf } from '../../../durable/machine/limit.ts';
import { PERMITS } from '../../../limits/steps.ts';
import { coarse, keyOf } from '../core/keys.ts';

export type QuotaRules = Omit<AnyLimit, 'name'>;

const NEVER = Number.POSITIVE_INFINITY;

/** One granted permit. Each of its times is infinite until it is known. */
export interface Use {
  readonly group: string;
  startsAtMs: number;
  endsAtMs: number;
}

export class Quota {
  /** The different definitions of the limit that steps have used. All of them are enforced. */
  readonly #rules = new Set<QuotaRules>();
  #uses: Use[] = [];
  /** The permits that crashed processes have held. */
  #orphans: Use[] = [];
  #pausedUntilMs = 0;

  /**
   * Called for each request of a permit. The grace period for the permits of a crashed process
   * starts here, because a real ledger notices a dead node only through the writes of a waiting
   * one.
   */
  request(rules: QuotaRules, nowMs: number): void {
    if (![...this.#rules].some((each) => each === rules || keyOf(each) === keyOf(rules))) {
      this.#rules.add(rules);
    }
    for (const use of this.#orphans.splice(0)) {
      use.endsAtMs = nowMs + rules.graceMs;
      // The crashed process may have started the attempt, so the ledger counts it as started when
      // it reclaims the permit.
      if (use.startsAtMs === NEVER) use.startsAtMs = use.endsAtMs;
    }
  }

  grant(group: string): Use {
    const use = { group, startsAtMs: NEVER, endsAtMs: NEVER };
    this.#uses.push(use);
    return use;
  }

  release(use: Use, pauseMs: number, nowMs: number): void {
    use.endsAtMs = nowMs;
    if (use.startsAtMs === NEVER) this.#uses = this.#uses.filter((each) => each !== use);
    if (pauseMs > 0) this.#pausedUntilMs = Math.max(this.#pausedUntilMs, nowMs + pauseMs);
  }

  crashed(): void {
    this.#orphans = this.#uses.filter(({ endsAtMs }) => endsAtMs === NEVER);
  }

  /**
   * When the next permit for this group can be granted. Infinite if an attempt has to start or end
   * first.
   */
  roomAtMs(group: string): number {
    const [all, own] = [this.#uses, this.#uses.filter((use) => use.group === group)];
    const held = (uses: readonly Use[], most = NEVER) =>
      freeAtMs(
        uses.map(({ endsAtMs }) => endsAtMs),
        most,
      );
    const started = (uses: readonly Use[], rate: Rate) =>
      freeAtMs(
        uses.map((use) => leavesAtMs(use, rate)),
        rate.count,
      );
    // `request` has given the permits of a crashed process an end time, so they do not count
    // against `perNode`.
    const onNode = all.filter(({ endsAtMs }) => endsAtMs === NEVER);
    const times = [...this.#rules].flatMap((rules) => [
      held(all, rules.concurrency),
      held(onNode, rules.perNode),
      held(own, rules.perGroup),
      ...ratesOf(rules).map((rate) => started(all, rate)),
      rules.groupRate ? started(own, rules.groupRate) : 0,
    ]);
    return Math.max(this.#pausedUntilMs, ...times);
  }

  fingerprint(nowMs: number): unknown {
    const rates = [...this.#rules].flatMap((rules) =>
      [ratesOf(rules), rules.groupRate ?? []].flat(),
    );
    const left = (atMs: number) => (atMs > nowMs ? coarse(atMs - nowMs) : null);
    const uses = this.#uses.flatMap((use) => {
      const times = [use.endsAtMs, ...rates.map((rate) => leavesAtMs(use, rate))].map(left);
      return times.every((ms) => ms === null) ? [] : `${keyOf(use.group)} ${times}`;
    });
    return [uses.sort(), left(this.#pausedUntilMs), this.#rules.size];
  }
}

/**
 * The earliest time at which fewer than `most` of the times in `endsMs` are still in the future.
 */
function freeAtMs(endsMs: number[], most: number): number {
  return endsMs.length < most ? 0 : (endsMs.sort((a, b) => b - a)[most - 1] ?? 0);
}

/**
 * When an attempt's start stops counting against a rate. The real ledger rounds that time up to a
 * fraction of the window, so the average rounding is added.
 */
function leavesAtMs({ startsAtMs }: Use, { perMs }: Rate): number {
  return startsAtMs + perMs + Math.ceil(perMs / PERMITS.windowSteps / 2);
}
