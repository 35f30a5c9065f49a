/**
 * Decides whether a node may serve a kind, for `check` and for a starting node alike. A false
 * refusal would block an emergency deploy, so in doubt there is none.
 */
import { preview } from '../../errors.ts';
import { pause } from '../../support/timers.ts';
import type { EntityKind } from '../entity/kind/kind.ts';
import { announcedVersion } from '../ownership/ranks.ts';
import { OWNERSHIP_TIMING } from '../ownership/timing.ts';
import type { StoredLease } from '../store/retention-session.ts';
import { brokenEntityOf } from './broken-entities.ts';
import { DryRun } from './dry-run.ts';
import type { Evidence } from './evidence.ts';
import { compareFields, namesIn, unsuppliedOf } from './gained-fields.ts';
import { outlineOf } from './outline.ts';
import { ServedCharts } from './served-charts.ts';

const POLL_MS = 250;

export interface Refusal {
  readonly reason: 'missing_field' | 'refused';
  /** The name of the field, the key of the entity, the version, or the name of the part. */
  readonly name: string;
  readonly text: string;
  readonly remedy: string;
}

/** The machines of debouncers, queues and schedulers are chartmesh's own, and need no check. */
export function isChecked({ debounces, queue, scheduledVersion }: EntityKind): boolean {
  return !debounces && !queue && scheduledVersion === undefined;
}

/** A kind that is about to be served, and what the store knows of the code that came before. */
export class Deployment {
  readonly #kind: EntityKind;
  readonly #charts: ServedCharts;
  readonly #fields: ReturnType<typeof compareFields>;

  /** `row` is the body of the row `fieldsRowOf(kind)`. */
  constructor(kind: EntityKind, row: string | null, leases: readonly StoredLease[]) {
    const known = namesIn(row);
    const charts = new ServedCharts(kind, known, leases);
    this.#kind = kind;
    this.#charts = charts;
    this.#fields = compareFields(kind, known, charts.hasServed ? [] : charts.predecessors);
  }

  /** The body of that row once a node serves the kind. */
  get nextRow(): string {
    return JSON.stringify({ fields: { ...this.#fields.names, ...this.#charts.next } });
  }

  /** @throws StoreError */
  async refusals(evidence: Evidence): Promise<readonly Refusal[]> {
    const fields = await this.missingFields(evidence);
    const reused = await this.#reusedVersion(evidence);
    // A chart that has served before is a rollback, which must start whatever it leaves behind.
    const { hasServed, hasServedAlike } = this.#charts;
    const broken = hasServed ? null : await this.#brokenEntity(evidence);
    const changed = broken ?? (hasServedAlike ? null : await this.#newPart(evidence));
    return [...fields, reused, changed].filter((each) => each !== null);
  }

  /** @throws StoreError */
  async missingFields(evidence: Evidence): Promise<readonly Refusal[]> {
    const fields = await unsuppliedOf(this.#kind, this.#fields.gained, evidence);
    return fields.map(({ name, text, remedy }) => ({
      reason: 'missing_field',
      name,
      text,
      remedy,
    }));
  }

  async #reusedVersion(evidence: Evidence): Promise<Refusal | null> {
    const { name, version } = this.#kind;
    if (!this.#charts.isVersionReused) return null;
    const dryRun = new DryRun(this.#kind, evidence.clock, evidence.random);
    if (!(await evidence.hasVersion(name, version, dryRun))) return null;
    return refusal(
      `${version}`,
      `version ${version} of '${name}' was rolled back, and the entities that still have it would skip the changed migrate[${version - 1}]`,
      `first run \`chartmesh migrate\` with the code of the rollback, or restore that migration and put the change into version ${version + 1}`,
    );
  }

  async #brokenEntity(evidence: Evidence): Promise<Refusal | null> {
    const { predecessors, rolledBack } = this.#charts;
    let broken = null;
    // A chart that is as good as one of the running charts starts, as a fix does beside a canary.
    for (const before of predecessors) {
      broken = await brokenEntityOf(this.#kind, before, evidence);
      if (broken === null) break;
    }
    // Entities of lower versions have never run with the chart that was rolled back.
    if (rolledBack)
      broken ??= await brokenEntityOf(this.#kind, rolledBack, evidence, rolledBack.version);
    if (broken === null) return null;
    const text = `the machine of '${this.#kind.name}' would break the entity ${preview(broken.key)}, because ${broken.fault}`;
    return refusal(broken.key, text, broken.remedy);
  }

  /** Finds a part of the sequence without which the running nodes would finish new jobs. */
  async #newPart({ clock, leases }: Evidence): Promise<Refusal | null> {
    const { name, version, minorVersion = 0 } = this.#kind;
    const announced = announcedVersion(version, minorVersion);
    const equals = this.#charts.peers.filter((each) => each.version === announced);
    const isNew = (path: string) =>
      equals.every(({ outline }) => outline && !outline.machines['']?.states[path]);
    const states = Object.entries(outlineOf(this.#kind).machines['']?.states ?? {});
    const [part] = states.find(([path, state]) => state.part && isNew(path)) ?? [];
    if (part === undefined || equals.length === 0) return null;
    // A killed node keeps its lease for a while, so only a renewal shows that a node is running.
    const isRenewed = (now: StoredLease) =>
      !now.hasEnded && equals.some(({ life, beat }) => now.life === life && now.beat > beat);
    for (const until = clock.now() + 2 * OWNERSHIP_TIMING.renewMs; clock.now() < until;) {
      await pause(clock, POLL_MS);
      if (!(await leases()).some(isRenewed)) continue;
      const text = `running nodes would finish new jobs of '${name}' without the new part '${part}'`;
      return refusal(part, text, `give the kind minorVersion: ${minorVersion + 1}`);
    }
    return null;
  }
}

function refusal(name: string, text: string, remedy: string): Refusal {
  return { reason: 'refused', name, text, remedy };
}
