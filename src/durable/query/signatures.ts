/**
 * Tracks which schema signatures occur among a kind's records. A signature is the machine version
 * and the index names with which a record was written. A query needs them to know whether it could
 * miss records. To spare it a scan, a node stores a note of its signature with its first write
 * under each lease. The notes therefore cover all signatures, and may include obsolete ones.
 *
 * The records are scanned once, to find signatures that predate the notes. They are scanned again
 * whenever a query could miss records with a noted signature. If a scan finds no record with some
 * signature, it deletes that signature's notes, except those of leases that could still write.
 */
import { EntityError } from '../../errors/durable.ts';
import { preview } from '../../errors.ts';
import { LISTS } from '../../limits.ts';
import type { Clock } from '../../ports.ts';
import { readOf } from '../entity/read-of.ts';
import type { StoreSession } from '../store/entity-store.ts';
import { type SignatureNote, type SignatureNotes, schemaSignature } from '../store/search.ts';
import { pause } from '../support/timers.ts';

export interface Signature {
  readonly version: number;
  /** True if the record has storage format 1, which has no indexes. */
  readonly isOld: boolean;
  readonly names: readonly string[];
}

/**
 * Checks whether a query can handle records with this schema signature. It returns null if so, and
 * otherwise why the query could miss them, such as a missing index.
 */
export type Judge = (signature: Signature) => string | null;

/**
 * A special note that stands for no signature. It says that the records have been scanned once, so
 * the notes also cover records from before notes were stored.
 */
const SCANNED: SignatureNote = { shape: '*', writer: '' };

export class Signatures {
  readonly #kind: string;
  readonly #store: StoreSession;
  readonly #clock: Clock;
  /**
   * A query fails as `outdated` when it finds a record that it could miss, such as one without a
   * newly added index. This map remembers the key of that entity, by its schema signature. The next
   * query reads that one record first, and fails without a full scan if it is still outdated.
   */
  readonly #witnesses = new Map<string, string>();
  /**
   * Resolves when the last queued scan has ended. Scans run one at a time, because the result of
   * one often makes the next unnecessary.
   */
  #scan: Promise<unknown> = Promise.resolve();

  constructor(kind: string, store: StoreSession, clock: Clock) {
    this.#kind = kind;
    this.#store = store;
    this.#clock = clock;
  }

  /**
   * Returns every schema signature that a stored record of the kind has. The result may also
   * include some that no record has any more.
   *
   * @throws EntityError `outdated`, StoreError
   */
  async all(judge: Judge): Promise<readonly Signature[]> {
    const noted = notedSignatures(await this.#store.shapes(this.#kind), judge);
    if (noted !== null) return noted;
    const scanned = this.#scan.then(() => this.#scanIfNeeded(judge));
    this.#scan = scanned.catch(() => {});
    return scanned;
  }

  async #scanIfNeeded(judge: Judge): Promise<readonly Signature[]> {
    const before = await this.#store.shapes(this.#kind);
    const noted = notedSignatures(before, judge);
    if (noted !== null) return noted;
    await this.#recheckWitnesses(judge);
    const found = await this.#signaturesAfter('', judge);
    const notes = before.notes.filter(({ shape: signature }) => signature !== SCANNED.shape);
    const added = [...found]
      .filter((signature) => notes.every((note) => note.shape !== signature))
      .map((signature) => ({ shape: signature, writer: '' }));
    const removed = notes.filter(({ shape: signature, isGone }) => isGone && !found.has(signature));
    if (!before.isOpen && notes.length === before.notes.length) added.push(SCANNED);
    if (added.length + removed.length > 0) await this.#store.noteShapes(this.#kind, added, removed);
    return [...found].map(parseSignature);
  }

  async #recheckWitnesses(judge: Judge): Promise<void> {
    for (const [signature, key] of [...this.#witnesses]) {
      if (judge(parseSignature(signature)) === null) continue;
      const { body, columns } = await this.#store.read(readOf(this.#kind, key));
      this.#witnesses.delete(signature);
      if (body && columns) this.#check(schemaSignature(columns), key, judge);
      // That record has been migrated or deleted. Continue scanning from its key: `migrateAll`
      // works in key order, so the next outdated record probably follows it.
      await this.#signaturesAfter(key, judge);
    }
  }

  async #signaturesAfter(first: string, judge: Judge): Promise<ReadonlySet<string>> {
    const found = new Set<string>();
    let steps: number = LISTS.firstSteps;
    for (let after = first; ; steps = Math.min(steps * LISTS.growth, LISTS.maxSteps)) {
      const { shapes: signatures, reached } = await this.#store.scanShapes(
        this.#kind,
        after,
        steps,
      );
      for (const { shape: signature, key } of signatures) {
        this.#check(signature, key, judge);
        found.add(signature);
      }
      if (reached === null) return found;
      after = reached;
      await pause(this.#clock, 0);
    }
  }

  #check(signature: string, key: string, judge: Judge): void {
    const fault = judge(parseSignature(signature));
    if (fault === null) return;
    this.#witnesses.set(signature, key);
    throw outdated(this.#kind, `the entity ${preview(key)} ${fault}`);
  }
}

export function outdated(kind: string, why: string): EntityError {
  const remedy = 'run migrateAll() once all nodes have the same kind, and fix what it reports';
  const cause = new Error(`Entities could be missed, as ${why}: ${remedy}`);
  return new EntityError(kind, 'outdated', 'no', { cause });
}

/**
 * The signatures from the stored notes. Null if the records must be scanned instead: because the
 * notes are incomplete, or because the query could miss records with one of the signatures.
 */
function notedSignatures({ notes }: SignatureNotes, judge: Judge): readonly Signature[] | null {
  const texts = new Set(notes.map(({ shape: signature }) => signature));
  if (!texts.delete(SCANNED.shape)) return null;
  const signatures = [...texts].map(parseSignature);
  return signatures.every((signature) => judge(signature) === null) ? signatures : null;
}

function parseSignature(text: string): Signature {
  const [, names = ''] = text.split(':');
  return {
    version: Number.parseInt(text, 10),
    isOld: !text.includes(':'),
    names: names.split(','),
  };
}
