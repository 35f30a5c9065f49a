/**
 * Remembers which limits the steps of a kind have chosen from their input. The machine does not
 * show those limits, so lists and `pause` read them from a row in the store. Permits do not depend
 * on that row: a limit that it lacks is still enforced.
 */
import { LRUCache } from 'lru-cache';
import { InvalidArgumentError } from '../../errors/actors.ts';
import { StoreError } from '../../errors/stores.ts';
import { PERMITS } from '../../limits/steps.ts';
import type { AnyLimit } from '../machine/limit.ts';
import { backoffMs, pause } from '../support/timers.ts';
import type { ChosenLimit } from './ledger-state.ts';
import type { LimitHost } from './shared-permits.ts';
import { type LedgerHost, StoredLedger } from './stored-ledger.ts';

/** The name of a limit has no space, so these rows cannot collide with a ledger. */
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
  /** For each name, the definitions that this node has noted, and when it noted the first. */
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

  /** Called for each choice. It causes a write about once a day for each name. */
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
    // One more than fits into the row, so that an overflow is noticed.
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
    for (let failures = 0; this.#unwritten.size > 0 && !this.#isStopped; ) {
      const limits = [...this.#unwritten.values()];
      // The ledgers of these limits are in the same table, and their writer reports a failure.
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

  /** A paused limit stays listed, or nothing would show why its steps wait. */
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
