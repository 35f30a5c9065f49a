/** Keeps a node from serving a kind that would break stored entities, and records the others. */
import { InvalidEntityOptionError } from '../../errors/durable.ts';
import { StoreError } from '../../errors/stores.ts';
import { pause } from '../../support/timers.ts';
import type { EntityKind } from '../entity/kind/kind.ts';
import type { StoreSession } from '../store/entity-store.ts';
import type { RetentionRow, StoredLease } from '../store/retention-session.ts';
import { backoffMs } from '../support/backoff.ts';
import { type Scan, sampledEvidence } from '../versions/evidence.ts';
import { fieldsRowOf } from '../versions/gained-fields.ts';
import { Deployment, isChecked, type Refusal } from '../versions/refusals.ts';

const WAY_OUT = "To serve the kind anyway, pass { ifIncompatible: 'serve' } to entities()";
const HINT = 'Apply the remedy, and run `chartmesh check` to find any further ones.';

export type IfIncompatible = 'refuse' | 'serve';

interface Applicant {
  readonly kind: EntityKind;
  /** With 'serve', a fault is only reported. With 'reload', as in a hot reload, none is sought. */
  readonly mode: IfIncompatible | 'reload';
  isWanted(): boolean;
}

export interface GuardHost extends Scan {
  readonly session: StoreSession;
  troubled(kind: string, error: unknown): void;
  /** Called after each failure of the store that is retried. */
  failed(kinds: readonly string[], error: StoreError, isFirst: boolean): void;
  recovered(kinds: readonly string[]): void;
}

export class DeployGuard {
  readonly #host: GuardHost;
  /** Kinds that start together share one read, and are admitted together. */
  #batch: { readonly applicants: Applicant[]; readonly judged: Promise<void> } | null = null;
  readonly #refusals = new WeakMap<Applicant, readonly Refusal[]>();

  constructor(host: GuardHost) {
    this.#host = host;
  }

  /** @throws InvalidEntityOptionError, StoreError */
  async admit(applicant: Applicant): Promise<void> {
    this.#batch ??= { applicants: [], judged: Promise.resolve().then(() => this.#judgeBatch()) };
    if (isChecked(applicant.kind)) this.#batch.applicants.push(applicant);
    await this.#batch.judged;
    const refusals = this.#refusals.get(applicant) ?? [];
    if (refusals.length === 0) return;
    const fault = refusals.map(({ text, remedy }) => `${text}: ${remedy}`).join('; ');
    const isRefused = applicant.mode === 'refuse';
    const reason = `${fault}. ${isRefused ? WAY_OUT : 'The node serves the kind anyway'}`;
    const error = Object.assign(new InvalidEntityOptionError(reason), { hint: HINT });
    if (isRefused) throw error;
    this.#host.troubled(applicant.kind.name, error);
  }

  async #judgeBatch(): Promise<void> {
    const { session, clock } = this.#host;
    let open = this.#batch?.applicants ?? [];
    const kinds = open.map(({ kind }) => kind.name);
    let failures = 0;
    this.#batch = null;
    for (; open.length > 0; open = open.filter((each) => each.isWanted())) {
      try {
        const names = open.map(({ kind }) => fieldsRowOf(kind.name));
        const { rows, leases } = await session.readRetention(names);
        const rowOf = (at: number) => rows.find(({ kind }) => kind === names[at]);
        const isJudged = await Promise.all(
          open.map((each, at) => this.#judge(each, rowOf(at), leases)),
        );
        open = open.filter((_, at) => !isJudged[at]);
        if (open.length === 0 && failures > 0) this.#host.recovered(kinds);
      } catch (error) {
        if (!(error instanceof StoreError && error.retryable)) throw error;
        this.#host.failed(kinds, error, failures === 0);
        await pause(clock, backoffMs(failures++));
      }
    }
  }

  /** Returns false if another node has changed the row since it was read. */
  async #judge(
    applicant: Applicant,
    row: RetentionRow | undefined,
    leases: readonly StoredLease[],
  ): Promise<boolean> {
    const { kind, mode } = applicant;
    const { session } = this.#host;
    const deployment = new Deployment(kind, row?.body ?? null, leases);
    const refusals =
      mode === 'reload' ? [] : await deployment.refusals(sampledEvidence(this.#host, session));
    this.#refusals.set(applicant, refusals);
    const body = deployment.nextRow;
    if ((refusals.length > 0 && mode === 'refuse') || body === row?.body) return true;
    const was = row?.tag ?? 0;
    return session.swapRetention({ kind: fieldsRowOf(kind.name), was, body, historyMs: null });
  }
}
