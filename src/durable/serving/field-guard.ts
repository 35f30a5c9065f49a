/** Keeps a node from serving a kind whose context has a new field that stored entities lack. */
import { InvalidEntityOptionError } from '../../errors/durable.ts';
import { StoreError } from '../../errors/stores.ts';
import { pause } from '../../support/timers.ts';
import type { EntityKind } from '../entity/kind/kind.ts';
import type { StoreSession } from '../store/entity-store.ts';
import type { RetentionRow } from '../store/retention-session.ts';
import { backoffMs } from '../support/backoff.ts';
import {
  compareFields,
  type FieldScan,
  fieldsRowOf,
  unsuppliedOf,
} from '../versions/gained-fields.ts';

/** A start reads only this many entities, so that it takes no longer for a huge kind. */
const MAX_ENTITIES = 10_000;

interface Applicant {
  readonly kind: EntityKind;
  /** True for a hot reload, which only records its fields. */
  readonly isReload: boolean;
  isWanted(): boolean;
}

export class FieldGuard {
  readonly #session: StoreSession;
  readonly #scan: FieldScan;
  /** Kinds that start together share one read, and are admitted together. */
  #batch: { readonly applicants: Applicant[]; readonly judged: Promise<void> } | null = null;
  readonly #refusals = new WeakMap<Applicant, Error>();

  constructor(session: StoreSession, scan: FieldScan) {
    this.#session = session;
    this.#scan = scan;
  }

  /** Records the kind's field names. @throws InvalidEntityOptionError, StoreError */
  async admit(applicant: Applicant): Promise<void> {
    this.#batch ??= { applicants: [], judged: Promise.resolve().then(() => this.#judgeBatch()) };
    if (compareFields(applicant.kind, null).next !== null) this.#batch.applicants.push(applicant);
    await this.#batch.judged;
    const refusal = this.#refusals.get(applicant);
    if (refusal) throw refusal;
  }

  async #judgeBatch(): Promise<void> {
    let open = this.#batch?.applicants ?? [];
    this.#batch = null;
    for (let failures = 0; open.length > 0; open = open.filter((each) => each.isWanted())) {
      try {
        const names = open.map(({ kind }) => fieldsRowOf(kind.name));
        const { rows } = await this.#session.readRetention(names);
        const rowOf = (at: number) => rows.find(({ kind }) => kind === names[at]);
        const isJudged = await Promise.all(open.map((each, at) => this.#judge(each, rowOf(at))));
        open = open.filter((_, at) => !isJudged[at]);
      } catch (error) {
        if (!(error instanceof StoreError && error.retryable)) throw error;
        await pause(this.#scan.clock, backoffMs(failures++));
      }
    }
  }

  /** Returns false if another node has changed the row since it was read. */
  async #judge(applicant: Applicant, row: RetentionRow | undefined): Promise<boolean> {
    const { kind, isReload } = applicant;
    const { gained, next } = compareFields(kind, row?.body ?? null);
    const fields = isReload ? [] : await unsuppliedOf(kind, gained, this.#scan, MAX_ENTITIES);
    if (fields.length > 0) {
      const reason = fields.map(({ text, remedy }) => `${text}: ${remedy}`).join('; ');
      this.#refusals.set(applicant, new InvalidEntityOptionError(reason));
      return true;
    }
    if (next === null) return true;
    const swap = { kind: fieldsRowOf(kind.name), was: row?.tag ?? 0, body: next, historyMs: null };
    return this.#session.swapRetention(swap);
  }
}
