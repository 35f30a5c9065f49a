/**
 * Finds out which versions and indexes the records of a kind have, without reading them each time.
 *
 * The first record that a life of a node stores comes with a note of its shape. So the notes name
 * all shapes, and perhaps some that are gone. The records are scanned only when a noted shape
 * would spoil a query, and once for records from before the notes. A scan that meets no record of
 * a shape removes those notes of it whose writers had ended when the scan began.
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
  /** Of format 1. */
  readonly isOld: boolean;
  readonly names: readonly string[];
}

/** Why a query could miss a record of this shape; null if it cannot. */
export type Judge = (shape: Signature) => string | null;

/** Says that a scan has seen all records from before the notes. */
const SCANNED: SignatureNote = { shape: '*', writer: '' };

export class Signatures {
  readonly #kind: string;
  readonly #store: StoreSession;
  readonly #clock: Clock;
  /** By shape: the last record that has spoiled a query. One read refuses the next query, too. */
  readonly #witnesses = new Map<string, string>();
  /** Scans take turns, and most find that the one before has done their work. */
  #scan: Promise<unknown> = Promise.resolve();

  constructor(kind: string, store: StoreSession, clock: Clock) {
    this.#kind = kind;
    this.#store = store;
    this.#clock = clock;
  }

  /** At least the shapes of all records. @throws EntityError `outdated`, StoreError */
  async all(judge: Judge): Promise<readonly Signature[]> {
    const noted = sureShapes(await this.#store.shapes(this.#kind), judge);
    if (noted !== null) return noted;
    const scanned = this.#scan.then(() => this.#look(judge));
    this.#scan = scanned.catch(() => {});
    return scanned;
  }

  async #look(judge: Judge): Promise<readonly Signature[]> {
    const before = await this.#store.shapes(this.#kind);
    const noted = sureShapes(before, judge);
    if (noted !== null) return noted;
    await this.#askWitnesses(judge);
    const found = await this.#shapesAfter('', judge);
    const notes = before.notes.filter(({ shape }) => shape !== SCANNED.shape);
    const added = [...found]
      .filter((shape) => notes.every((note) => note.shape !== shape))
      .map((shape) => ({ shape, writer: '' }));
    const removed = notes.filter(({ shape, isGone }) => isGone && !found.has(shape));
    if (!before.isOpen && notes.length === before.notes.length) added.push(SCANNED);
    if (added.length + removed.length > 0) await this.#store.noteShapes(this.#kind, added, removed);
    return [...found].map(shapeIn);
  }

  async #askWitnesses(judge: Judge): Promise<void> {
    for (const [shape, key] of [...this.#witnesses]) {
      if (judge(shapeIn(shape)) === null) continue;
      const { body, columns } = await this.#store.read(readOf(this.#kind, key));
      this.#witnesses.delete(shape);
      if (body && columns) this.#check(schemaSignature(columns), key, judge);
      // `migrateAll` goes by key, so the next such record is likely to follow soon.
      await this.#shapesAfter(key, judge);
    }
  }

  async #shapesAfter(first: string, judge: Judge): Promise<ReadonlySet<string>> {
    const found = new Set<string>();
    let steps: number = LISTS.firstSteps;
    for (let after = first; ; steps = Math.min(steps * LISTS.growth, LISTS.maxSteps)) {
      const { shapes, reached } = await this.#store.scanShapes(this.#kind, after, steps);
      for (const { shape, key } of shapes) {
        this.#check(shape, key, judge);
        found.add(shape);
      }
      if (reached === null) return found;
      after = reached;
      await pause(this.#clock, 0);
    }
  }

  #check(shape: string, key: string, judge: Judge): void {
    const fault = judge(shapeIn(shape));
    if (fault === null) return;
    this.#witnesses.set(shape, key);
    throw outdated(this.#kind, `the entity ${preview(key)} ${fault}`);
  }
}

export function outdated(kind: string, why: string): EntityError {
  const remedy = 'run migrateAll() once all nodes have the same kind, and mend what it finds';
  const cause = new Error(`Entities could be missed, as ${why}: ${remedy}`);
  return new EntityError(kind, 'outdated', 'no', { cause });
}

/** Null when the notes leave a doubt. */
function sureShapes({ notes }: SignatureNotes, judge: Judge): readonly Signature[] | null {
  const texts = new Set(notes.map(({ shape }) => shape));
  if (!texts.delete(SCANNED.shape)) return null;
  const shapes = [...texts].map(shapeIn);
  return shapes.every((shape) => judge(shape) === null) ? shapes : null;
}

function shapeIn(text: string): Signature {
  const [, names = ''] = text.split(':');
  return {
    version: Number.parseInt(text, 10),
    isOld: !text.includes(':'),
    names: names.split(','),
  };
}
