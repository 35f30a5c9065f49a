/** Writes and reads the records of entities, with the references in their values. */
import type { AnyActorRef } from 'xstate';
import { NotStorableError } from '../../errors/durable.ts';
import { isNodeId } from '../../membership/node-id.ts';
import type { Clock } from '../../ports.ts';
import type { Foreign } from '../../wire/payload/foreign.ts';
import { BriefMap } from '../containers/brief-map.ts';
import type {
  ActorPath,
  Answer,
  EntityRecord,
  StoredActor,
  StoredAsk,
  StoredQuestion,
} from '../record/entity-record.ts';
import { RECORD_LIMITS, RecordCodec } from '../record/record-codec.ts';
import { type Held, HOLDER } from './asks.ts';
import { EntityReplyTo } from './logic/entity-reply-to.ts';
import { isActor } from './logic/outward.ts';
import { ActorPlace, withActors } from './logic/places.ts';
import { storableCopy } from './storable.ts';

/** The first part of a stored reference. */
const KIND = { actor: 0, ended: 1, replyTo: 2, outside: 3 } as const;

/** The references of one entity. */
export interface Places {
  /** Null for an actor that never belonged to the entity. */
  placeOf(actor: AnyActorRef): { readonly path: ActorPath | null } | null;
  replyTo(question: StoredQuestion): object;
}

export interface FormHost {
  readonly foreign: Foreign;
  readonly clock: Clock;
}

export interface Unwritten extends Omit<EntityRecord, 'asks'> {
  /** Called last. `held` has the questions whose `replyTo` is in the fields before. */
  asks(held: Held): readonly StoredAsk[];
  /** Called when the record cannot be written. Replaces the answers that have a fault. */
  checkAnswers(faultOf: (answer: Answer) => string | null): void;
}

/** In the order in which they are written. */
const FIELDS = ['life', 'at', 'counter', 'root', 'delays', 'messages', 'effects', 'asks'] as const;

const forms = new WeakMap<Foreign, RecordForm>();

export class RecordForm {
  readonly #codec: RecordCodec;
  readonly #foreign: Foreign;
  /** Of the entity whose record is read or written at this moment. */
  #places: Places | null = null;
  #record: Unwritten | null = null;
  /** The questions whose `replyTo` has been written, and the part that is being written. */
  #held = new BriefMap<string, number>();
  #holder: number = HOLDER.state;
  /** The present record for the writer. One object serves all, as getters take long to make. */
  readonly #inOrder = {};

  private constructor({ foreign }: FormHost) {
    this.#foreign = foreign;
    this.#codec = new RecordCodec({
      toParts: (value) => this.#toParts(value),
      fromParts: (parts) => this.#fromParts(parts),
    });
    for (const name of FIELDS) {
      Object.defineProperty(this.#inOrder, name, {
        enumerable: true,
        get: () => this.#field(name),
      });
    }
  }

  /** One for all entities of a node, since each has buffers of its own. */
  static of(host: FormHost): RecordForm {
    const form = forms.get(host.foreign) ?? new RecordForm(host);
    forms.set(host.foreign, form);
    return form;
  }

  /**
   * The bytes are for the envelope of the record: they share their memory with other records.
   *
   * @throws NotStorableError for a context or an input that no record can hold
   */
  write(record: Unwritten, places: Places): Uint8Array {
    this.#places = places;
    try {
      return this.#write(record);
    } catch (error) {
      if (!(error instanceof NotStorableError)) throw error;
      record.checkAnswers((answer) => this.#codec.faultOf(answer));
      return this.#writeRest(record);
    } finally {
      this.#places = null;
    }
  }

  /** Writes the record without the unstorable parts of events, outputs and errors. */
  #writeRest(record: Unwritten): Uint8Array {
    const isKnown = (value: object) => this.#toParts(value) !== null;
    const keep = <T>(value: T): T =>
      this.#codec.faultOf(value) === null ? value : storableCopy(value, isKnown);
    try {
      return this.#write(trimmed(record, keep));
    } catch (error) {
      if (!(error instanceof NotStorableError)) throw error;
      throw new NotStorableError(error.path.replace(/^root\./, ''), error.reason);
    }
  }

  #write(record: Unwritten): Uint8Array {
    this.#record = record;
    this.#held = new BriefMap();
    try {
      return this.#codec.writeShared(this.#inOrder, RECORD_LIMITS);
    } finally {
      this.#record = null;
    }
  }

  #field(name: keyof EntityRecord): unknown {
    const record = this.#record;
    if (record === null) throw new Error('no record is being written');
    this.#holder = name === 'messages' || name === 'effects' ? HOLDER[name] : HOLDER.state;
    if (name !== 'asks') return record[name];
    // The receiver of a message answers the question that the message passes on.
    for (const { question } of record.messages) {
      if (question !== null) this.#held.set(question, HOLDER.messages);
    }
    return record.asks(this.#held);
  }

  /** Actors of the entity are `ActorPlace` until they have been restored. @throws MalformedError */
  read(bytes: Uint8Array, places: Places): EntityRecord {
    this.#places = places;
    try {
      return this.#codec.read(bytes) as EntityRecord;
    } finally {
      this.#places = null;
    }
  }

  #toParts(value: object): readonly unknown[] | null {
    if (value instanceof EntityReplyTo) {
      const { id, from, timeoutMs } = value.question;
      this.#held.set(id, this.#holder | (this.#held.get(id) ?? 0));
      return [KIND.replyTo, id, from, timeoutMs];
    }
    const place = isActor(value) ? this.#places?.placeOf(value) : null;
    if (place && isActor(value)) {
      return place.path ? [KIND.actor, ...place.path] : [KIND.ended, value.id];
    }
    const parts = this.#foreign.toParts(value);
    return parts && [KIND.outside, ...parts];
  }

  #fromParts([kind, ...parts]: readonly unknown[]): unknown {
    if (kind === KIND.outside) return this.#foreign.fromParts(parts);
    if (kind === KIND.replyTo) {
      const [id, from, timeoutMs] = parts;
      const isFine = typeof id === 'string' && isNodeId(from) && typeof timeoutMs === 'number';
      return isFine ? this.#places?.replyTo({ id, from, timeoutMs }) : undefined;
    }
    if (!parts.every((part) => typeof part === 'string')) return undefined;
    return new ActorPlace(kind === KIND.actor ? parts : null, parts.at(-1) ?? '');
  }
}

type Keep = <T>(value: T) => T;

/** `keep` removes what no record can hold. */
function trimmed(record: Unwritten, keep: Keep): Unwritten {
  return {
    ...record,
    root: trimActor(record.root, keep),
    delays: record.delays.map((delay) => ({ ...delay, event: keep(delay.event) })),
    effects: record.effects.map((effect) => trimEffect(effect, keep)),
  };
}

/** Keeps contexts and inputs: they are the state, which is stored whole or refused. */
function trimActor(actor: StoredActor, keep: Keep): StoredActor {
  const { output, error, children = {} } = actor;
  const kept = Object.entries(children).map(([id, child]) => [
    id,
    { ...child, snapshot: trimActor(child.snapshot, keep) },
  ]);
  return {
    ...{ ...actor, output: keep(output), error: keep(error) },
    children: Object.fromEntries(kept),
  };
}

function trimEffect(effect: EntityRecord['effects'][number], keep: Keep): typeof effect {
  if (effect.kind === 'start') return effect;
  if (effect.kind !== 'action') return { ...effect, event: keep(effect.event) };
  const { event, params, context } = effect;
  return { ...effect, event: keep(event), params: keep(params), context: keep(context) };
}

/** A whole record for people: with an `ActorPlace` for each actor. */
export function readRecord(record: Uint8Array, host: FormHost): EntityRecord {
  const places: Places = { placeOf: () => null, replyTo: ({ id }) => ({ id }) };
  return RecordForm.of(host).read(record, places);
}

/** The state of a stored entity for other nodes. An object with its id stands for each actor. */
export function readState(
  record: Uint8Array,
  host: FormHost,
  migrated: (root: StoredActor) => StoredActor = (root) => root,
): Readonly<Record<string, unknown>> {
  const { status, value, context, output, error } = migrated(readRecord(record, host).root);
  const shown = withActors({ status, value, context, output, error }, ({ id }) => ({ id }));
  return Object.fromEntries(Object.entries(shown).filter(([, part]) => part !== undefined));
}
