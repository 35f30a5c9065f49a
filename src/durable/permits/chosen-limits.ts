/**
 * A step's option `limit` may be a function that chooses a limit from the step's input. Such limits
 * cannot be found by inspecting the machine, so this module records them in one row of the store
 * for each kind. Operators' commands that list or pause limits read that row. Permits do not depend
 * on it: a limit that is missing from the row is still enforced.
 */
import { LRUCache } from 'lru-cache';
import { InvalidArgumentError } from '../../errors/actors.ts';
import { StoreError } from '../../errors/stores.ts';
import { PERMITS } from '../../limits/steps.ts';
import { pause } from '../../support/timers.ts';
import type { AnyLimit } from '../machine/limit.ts';
import { backoffMs } from '../support/backoff.ts';
import type { ChosenLimit } from './ledger-state.ts';
import type { LimitHost } from './shared-permits.ts';
import { type LedgerHost, StoredLedger } from './stored-ledger.ts';

/**
 * The prefix of the row's name. These rows share a table with the rows of the limits themselves
 * (ledgers). The names cannot collide, because a limit's name contains no space.
 */
const PREFIX = 'chosen by ';

export function isRowOfChosenLimits(name: string): boolean {
  return name.startsWith(PREFIX);
}

export async function chosenBy(kind: string, host: LedgerHost): Promise<readonly AnyLimit[]> {
  const { ledger } = await new StoredLedger(PREFIX + kind, host).get(true);
  return (ledger.chosen ?? []).map(({ limit }) => limit);
}

export class ChosenLimits {
  readonly #kind: string;
  readonly #host: LimitHost;
  readonly #row: StoredLedger;
  /**
   * For each limit name, the sets of options (as JSON) with which steps on this node have chosen
   * it, and the time of the first choice.
   */
  readonly #noted = new LRUCache<string, { readonly at: number; readonly texts: string[] }>({
    max: 2 * PERMITS.maxListedLimits,
  });
  readonly #unwritten = new Map<string, AnyLimit>();
  #isWriting = false;
  #isReportedAsFull = false;
  #isStopped = false;

  constructor(kind: string, host: LimitHost) {
    this.#kind = kind;
    this.#host = host;
    this.#row = new StoredLedger(PREFIX + kind, host);
  }

  /**
   * Records that a step has chosen this limit. It is called for every choice, but writes to the
   * store only about once a day for each name.
   */
  note(limit: AnyLimit): void {
    const [now, text] = [this.#host.clock.now(), JSON.stringify(limit)];
    const noted = this.#noted.get(limit.name);
    if (noted && now - noted.at < PERMITS.renewChoiceMs) {
      if (noted.texts.length > 1 || noted.texts.includes(text)) return;
      noted.texts.push(text);
      const problem = `steps have chosen the limit '${limit.name}' with different options`;
      this.#warn(`${problem}, so the strictest apply. Give each set of options its own name`);
      return;
    }
    this.#noted.set(limit.name, { at: now, texts: [text] });
    // Buffer one more limit than fits into the row, so that the write detects an overflow and
    // warns.
    if (this.#unwritten.size <= PERMITS.maxListedLimits) this.#unwritten.set(limit.name, limit);
    if (!this.#isWriting) void this.#writeAll();
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #writeAll(): Promise<void> {
    const { clock } = this.#host;
    this.#isWriting = true;
    // The choices of one tick share a write.
    await new Promise<void>((resolve) => clock.endOfTurn(resolve));
    for (let failures = 0; this.#unwritten.size > 0 && !this.#isStopped;) {
      const limits = [...this.#unwritten.values()];
      // Do not report store errors here. The ledgers of these limits are in the same table, so the
      // code that writes them reports the same failure.
      const isWritten = await this.#write(limits).catch((error: unknown) => {
        if (!(error instanceof StoreError) && failures === 0)
          this.#host.troubled(this.#kind, error);
        return false;
      });
      if (isWritten) for (const { name } of limits) this.#unwritten.delete(name);
      else if (!this.#isStopped) await pause(clock, backoffMs(failures));
      failures = isWritten ? 0 : failures + 1;
    }
    this.#isWriting = false;
  }

  /** Resolves to false if another node has replaced the row first. */
  async #write(limits: readonly AnyLimit[]): Promise<boolean> {
    const { ledger, time } = await this.#row.get(false);
    const entries = new Map<string, ChosenLimit>();
    for (const entry of ledger.chosen ?? []) {
      if (await this.#isInUse(entry, time.earliest)) entries.set(entry.limit.name, entry);
    }
    const fitting = limits.filter((limit) => {
      const fits = entries.has(limit.name) || entries.size < PERMITS.maxListedLimits;
      if (fits) entries.set(limit.name, { limit, at: time.earliest });
      return fits;
    });
    if (fitting.length < limits.length) this.#reportFull();
    return fitting.length === 0 || this.#row.swap({ ...ledger, chosen: [...entries.values()] });
  }

  /**
   * Whether a limit stays in the list: it was chosen recently, or it is paused. A paused limit must
   * stay listed, or operators could not see why its steps wait.
   */
  async #isInUse({ limit, at }: ChosenLimit, now: number): Promise<boolean> {
    if (now - at < PERMITS.keepChoiceMs) return true;
    const { ledger } = await new StoredLedger(limit.name, this.#host).get(true);
    return (ledger.pausedUntil ?? 0) > now;
  }

  #reportFull(): void {
    if (this.#isReportedAsFull) return;
    this.#isReportedAsFull = true;
    const problem = `steps have chosen more than ${PERMITS.maxListedLimits} limits`;
    const effect = 'All apply, but further ones are not listed, and each keeps a row in the store';
    this.#warn(`${problem}. ${effect}. For tenants, use one limit with group and perGroup`);
  }

  #warn(reason: string): void {
    this.#host.troubled(this.#kind, new InvalidArgumentError(reason, 'limit'));
  }
}
