/**
 * Tracks the schema signatures of a kind's records. A record's signature is the machine version and
 * the index names with which it was written: `2:customer` means version 2 with the index
 * `customer`. A query needs the signatures to know whether it could miss records. For example, a
 * filter on `customer` would miss those that were written before that index was added.
 *
 * Scanning all records for each query would be slow, so the store keeps a list of signatures, whose
 * rows are called notes. A node adds its signature to the list at its first write under each lease.
 * The list may include signatures that no record has any more.
 *
 * The records themselves are scanned in two cases:
 * - Once, to find records of format 1, which are older than the list, if a query could miss them.
 * - When a listed signature would make a query fail, to see whether a record still has it.
 *
 * A scan also deletes each note whose signature no record has, unless the node that added the note
 * could still write such a record. On the same condition, it marks a signature that only finished
 * records have, so that a query for unfinished ones need not scan again.
 */
import { EntityError } from '../../errors/durable.ts';
import { preview } from '../../errors.ts';
import { LISTS } from '../../limits/durable.ts';
import type { Clock } from '../../ports.ts';
import { pause } from '../../support/timers.ts';
import { readOf } from '../entity/kind/read-of.ts';
import type { StoreSession } from '../store/entity-store.ts';
import { type SignatureNote, type SignatureNotes, schemaSignature } from '../store/search.ts';

export interface Signature {
  readonly version: number;
  /**
   * True if the record has storage format 1. Such a record holds no values of the kind's `index`.
   */
  readonly isOld: boolean;
  readonly names: readonly string[];
  /** True if this entry describes only finished records. */
  readonly isFinished: boolean;
}

/**
 * Checks whether a query would find all matching records that have this schema signature (machine
 * version and index names). It returns null if so. Otherwise it returns the reason, such as that
 * the records lack an index that the query uses.
 */
export type Judge = (signature: Signature) => string | null;

/**
 * A marker row which says that all of the kind's records have been scanned once. Until it exists,
 * the stored list of signatures may be incomplete, because earlier releases did not add to it.
 */
const SCANNED: SignatureNote = { shape: '*', writer: '' };

/**
 * The value of `writer` in a note whose signature only finished records have. If a node of any
 * release writes a record with that signature again, it replaces this note with its own, just as it
 * replaces the notes of ended leases.
 */
const FINISHED = 'finished';

/** A signature as it is stored, with the key of a record that has it. */
interface Found {
  readonly shape: string;
  readonly key: string;
  readonly isFinished?: boolean;
}

export class Signatures {
  readonly #kind: string;
  readonly #store: StoreSession;
  readonly #clock: Clock;
  /**
   * For each schema signature that has made a query fail as `outdated`, the key of one entity with
   * that signature. An example is an entity that lacks a newly added index. The next query reads
   * that one record first. If the record is still outdated, the query fails without a full scan.
   */
  readonly #witnesses = new Map<string, Found>();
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
   * `unlisted` names the signatures that records of format 1 can have. If `judge` accepts them all,
   * they are assumed to exist, which saves the first scan.
   *
   * @throws EntityError `outdated`, StoreError
   */
  async all(judge: Judge, unlisted?: readonly Signature[]): Promise<readonly Signature[]> {
    const noted = notedSignatures(await this.#store.shapes(this.#kind), judge, unlisted);
    if (noted !== null) return noted;
    const scanned = this.#scan.then(() => this.#scanIfNeeded(judge));
    this.#scan = scanned.catch(() => {});
    return scanned;
  }

  /**
   * Returns the listed signatures without a scan. They may lack those of format 1.
   *
   * @throws StoreError
   */
  async listed(): Promise<readonly Signature[]> {
    return signaturesIn((await this.#store.shapes(this.#kind)).notes);
  }

  /**
   * Whether the list alone shows that `judge` accepts every record.
   *
   * @throws StoreError
   */
  async areAccepted(judge: Judge): Promise<boolean> {
    return notedSignatures(await this.#store.shapes(this.#kind), judge) !== null;
  }

  async #scanIfNeeded(judge: Judge): Promise<readonly Signature[]> {
    const before = await this.#store.shapes(this.#kind);
    const noted = notedSignatures(before, judge);
    if (noted !== null) return noted;
    await this.#recheckWitnesses(judge);
    const found = await this.#signaturesAfter('', judge);
    const notes = before.notes.filter(({ shape: signature }) => signature !== SCANNED.shape);
    const added: SignatureNote[] = [];
    const removed = notes.filter(({ shape: signature, isGone }) => isGone && !found.has(signature));
    for (const [shape, isFinished] of found) {
      const own = notes.filter((note) => note.shape === shape);
      const isMarked = isFinished && own.every(({ isGone }) => isGone);
      const isNoted = own.some(({ writer }) => (writer === FINISHED) === isMarked);
      if (!isNoted) added.push({ shape, writer: isMarked ? FINISHED : '' });
      if (isMarked) removed.push(...own.filter(({ writer }) => writer !== FINISHED));
    }
    if (!before.isOpen && notes.length === before.notes.length) added.push(SCANNED);
    if (added.length + removed.length > 0) await this.#store.noteShapes(this.#kind, added, removed);
    return [...found].map(([shape, isFinished]) => parseSignature({ shape, isFinished }));
  }

  async #recheckWitnesses(judge: Judge): Promise<void> {
    for (const [id, { key, ...signature }] of [...this.#witnesses]) {
      if (judge(parseSignature(signature)) === null) continue;
      const { body, columns } = await this.#store.read(readOf(this.#kind, key));
      this.#witnesses.delete(id);
      if (body && columns) {
        const isFinished = columns.status === 'done';
        this.#check({ shape: schemaSignature(columns), isFinished, key }, judge);
      }
      // The record that made an earlier query fail has since been migrated or deleted, or `#check`
      // would have thrown. Before the full scan, scan from that record's key. `migrateAll` works in
      // key order, so any remaining outdated record probably comes after this key.
      await this.#signaturesAfter(key, judge);
    }
  }

  /** Returns, for each signature, whether all its records are finished. */
  async #signaturesAfter(first: string, judge: Judge): Promise<ReadonlyMap<string, boolean>> {
    const found = new Map<string, boolean>();
    let steps: number = LISTS.firstSteps;
    for (let after = first; ; steps = Math.min(steps * LISTS.growth, LISTS.maxSteps)) {
      const { shapes: signatures, reached } = await this.#store.scanShapes(
        this.#kind,
        after,
        steps,
      );
      for (const signature of signatures) {
        this.#check(signature, judge);
        const { shape, isFinished = false } = signature;
        found.set(shape, isFinished && found.get(shape) !== false);
      }
      if (reached === null) return found;
      after = reached;
      await pause(this.#clock, 0);
    }
  }

  #check(found: Found, judge: Judge): void {
    const { shape, key, isFinished = false } = found;
    const fault = judge(parseSignature(found));
    if (fault === null) return;
    this.#witnesses.set(`${isFinished} ${shape}`, found);
    throw outdated(this.#kind, `the entity ${preview(key)} ${fault}`);
  }
}

export function outdated(kind: string, why: string): EntityError {
  const remedy =
    'run migrateAll() once all nodes have the same definition of the kind, and fix what it reports';
  const cause = new Error(`Entities could be missed, as ${why}: ${remedy}`);
  return new EntityError(kind, 'outdated', 'no', { cause });
}

/**
 * Returns the schema signatures from the store's list of them (`notes`). Returns null if the
 * records must be scanned instead, for either reason:
 * - They have never been scanned, so the list may be incomplete, and `unlisted` is not given.
 * - `judge` says that the query could miss records with a listed signature.
 */
function notedSignatures(
  { notes }: SignatureNotes,
  judge: Judge,
  unlisted?: readonly Signature[],
): readonly Signature[] | null {
  const missing = notes.some(({ shape }) => shape === SCANNED.shape) ? [] : unlisted;
  if (missing === undefined) return null;
  const signatures = [...signaturesIn(notes), ...missing];
  return signatures.every((signature) => judge(signature) === null) ? signatures : null;
}

function signaturesIn(notes: readonly SignatureNote[]): readonly Signature[] {
  const shapes = new Set(notes.map(({ shape }) => shape));
  shapes.delete(SCANNED.shape);
  return [...shapes].map((shape) => {
    const isFinished = notes.every((note) => note.shape !== shape || note.writer === FINISHED);
    return parseSignature({ shape, isFinished });
  });
}

function parseSignature({ shape: text, isFinished = false }: Omit<Found, 'key'>): Signature {
  const [, names = ''] = text.split(':');
  return {
    version: Number.parseInt(text, 10),
    isOld: !text.includes(':'),
    names: names.split(','),
    isFinished,
  };
}
