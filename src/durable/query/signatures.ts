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
 * - Once, to find signatures that are older than the list.
 * - When a listed signature would make a query fail, to see whether a record still has it.
 *
 * A scan also deletes each note whose signature no record has, unless the node that added the note
 * could still write such a record.
 */
import { EntityError } from '../../errors/durable.ts';
import { preview } from '../../errors.ts';
import { LISTS } from '../../limits/durable.ts';
import type { Clock } from '../../ports.ts';
import { readOf } from '../entity/read-of.ts';
import type { StoreSession } from '../store/entity-store.ts';
import { type SignatureNote, type SignatureNotes, schemaSignature } from '../store/search.ts';
import { pause } from '../support/timers.ts';

export interface Signature {
  readonly version: number;
  /**
   * True if the record has storage format 1. Such a record holds no values of the kind's `index`.
   */
  readonly isOld: boolean;
  readonly names: readonly string[];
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

export class Signatures {
  readonly #kind: string;
  readonly #store: StoreSession;
  readonly #clock: Clock;
  /**
   * For each schema signature that has made a query fail as `outdated`, the key of one entity with
   * that signature. An example is an entity that lacks a newly added index. The next query reads
   * that one record first. If the record is still outdated, the query fails without a full scan.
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
      // The record that made an earlier query fail has since been migrated or deleted, or `#check`
      // would have thrown. Before the full scan, scan from that record's key. `migrateAll` works in
      // key order, so any remaining outdated record probably comes after this key.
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
 * Returns the schema signatures from the store's list of them (`notes`). Returns null if the
 * records must be scanned instead, for either reason:
 * - They have never been scanned, so the list may be incomplete.
 * - `judge` says that the query could miss records with a listed signature.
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
