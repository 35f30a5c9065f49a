/**
 * Writes and reads what entities store: records, the events of their messages, and answers, each
 * with the references in its values.
 */
import type { AnyActorRef, EventObject } from 'xstate';
import { NotStorableError } from '../../errors/durable.ts';
import { isNodeId } from '../../membership/node-id.ts';
import type { Foreign } from '../../wire/payload/foreign.ts';
import type { SizeLimits } from '../../wire/payload/writer.ts';
import { isActorId } from '../../xstate/actors.ts';
import { BriefMap } from '../containers/brief-map.ts';
import type {
  ActorPath,
  Answer,
  EntityRecord,
  StoredActor,
  StoredAsk,
  StoredQuestion,
} from '../record/entity-record.ts';
import { addressIn, addressParts } from '../record/message.ts';
import { RECORD_LIMITS, RecordCodec } from '../record/record-codec.ts';
import { type Held, HOLDER, type Reply } from './asks.ts';
import { EntityReplyTo } from './logic/entity-reply-to.ts';
import { isActor } from './logic/outward.ts';
import { ActorPlace, endedPlace, withActors } from './logic/places.ts';
import { openWorkOf } from './shown-work.ts';
import { endedStateOf, type Storage, trimmedChildren, trimmedEffect } from './storable.ts';

/** The first part of a stored reference. */
const KIND = { actor: 0, ended: 1, replyTo: 2, outside: 3 } as const;

/** The references of one entity. */
export interface Places {
  /** Null for an actor that never belonged to the entity. */
  placeOf(actor: AnyActorRef): { readonly path: ActorPath | null } | null;
  replyTo(question: StoredQuestion): object;
}

/** For people, who see the id of a question. */
const NO_PLACES: Places = { placeOf: () => null, replyTo: ({ id }) => ({ id }) };

export interface Unwritten
  extends Omit<EntityRecord, 'asks' | 'spilledUntil' | 'carried' | 'messages'> {
  /** Called last. `held` has the questions whose `replyTo` is in the other fields. */
  asks(held: Held): Pick<EntityRecord, 'asks' | 'spilledUntil' | 'carried'>;
}

type AskParts = readonly [
  id: string,
  print: string | null,
  answer: Uint8Array | null,
  until: number,
  isLent: boolean,
  back: unknown,
];

/** Format 2 has three values. Only the first one is the state of the user. */
type RecordParts = readonly [
  Pick<EntityRecord, 'root' | 'delays'> & Partial<Pick<EntityRecord, 'spent'>>,
  EntityRecord['effects'],
  readonly [
    life: string,
    at: number,
    counter: number,
    spilledUntil: number,
    asks: AskParts[],
    firedAt?: number,
    carried?: EntityRecord['carried'],
  ],
];

/** Format 1 has a single value. */
interface OldRecord extends Omit<EntityRecord, 'asks' | 'spilledUntil' | 'spent'> {
  readonly asks: readonly (Omit<StoredAsk, 'answer' | 'back'> & { answer: Answer | null })[];
}

/** One for all entities of a node, since each has buffers of its own. */
export class RecordForm {
  /** The answer `undefined`. */
  readonly nothing: Reply;
  /** For values that leave their entity, whose own actors they do not hold. */
  readonly outside: RecordCodec;
  readonly #codec: RecordCodec;
  readonly #foreign: Foreign;
  /** Of the entity whose values are read or written at this moment. */
  #places = NO_PLACES;
  /** Of the value that is read at this moment. */
  readonly #actors = new Map<string, ActorPlace>();
  /** Hears of each `replyTo` that is written, and returns what is stored for it. */
  #met: (question: StoredQuestion) => StoredQuestion = (question) => question;
  /** Numbers the ended actors of the record that is written, since they may have had one id. */
  #ended: Map<AnyActorRef, number> | null = null;

  constructor(foreign: Foreign) {
    this.#foreign = foreign;
    this.outside = new RecordCodec(foreign);
    this.#codec = new RecordCodec({
      toParts: (value) => this.#toParts(value),
      fromParts: (parts) => this.#fromParts(parts),
    });
    const answer = { value: undefined };
    this.nothing = { answer, bytes: this.outside.write(answer) };
  }

  /**
   * The bytes are for the envelope of the record: they share their memory with other records.
   * `storedBytes`: a state that an earlier release has stored may stay beyond the limit.
   *
   * @throws NotStorableError for a state that no record can hold
   */
  write(record: Unwritten, places: Places, storedBytes = 0): Uint8Array {
    const isLarger = storedBytes > RECORD_LIMITS.maxBytes;
    const limits = isLarger ? { ...RECORD_LIMITS, maxBytes: storedBytes } : RECORD_LIMITS;
    try {
      return this.#write(record, places, limits);
    } catch (error) {
      if (!(error instanceof NotStorableError)) throw error;
    }
    const storage: Storage = {
      faultOf: (value) => this.#codec.faultOf(value),
      isKnown: (value) => this.#toParts(value) !== null,
    };
    const root = trimmedChildren(record.root, storage);
    const effects = record.effects.map((effect) => trimmedEffect(effect, storage));
    try {
      return this.#write({ ...record, root, effects }, places, limits);
    } catch (error) {
      if (!(error instanceof NotStorableError)) throw error;
      throw new NotStorableError(error.path.replace(/^root\./, ''), error.reason);
    }
  }

  #write(record: Unwritten, places: Places, limits: SizeLimits): Uint8Array {
    const { root, delays, spent, effects, life, at, counter, firedAt } = record;
    const held = new BriefMap<string, number>();
    let holder: number = HOLDER.state;
    this.#places = places;
    this.#met = (question) => {
      held.set(question.id, holder | (held.get(question.id) ?? 0));
      return question;
    };
    const storedEffects = () => {
      holder = HOLDER.effects;
      return effects;
    };
    const bookkeeping = () => {
      const { asks, spilledUntil, carried } = record.asks(held);
      const rare = carried?.length ? [firedAt ?? 0, carried] : firedAt ? [firedAt] : [];
      return [life, at, counter, spilledUntil, asks.map(askParts), ...rare];
    };
    const parts = [
      { value: () => (spent?.length ? { root, delays, spent } : { root, delays }), limits },
      // An action may have a copy of the context from the time of its step.
      {
        value: storedEffects,
        limits: { maxBytes: 2 * limits.maxBytes, maxValues: 2 * limits.maxValues },
      },
      { value: bookkeeping },
    ];
    this.#ended = new Map();
    try {
      return this.#codec.writeParts(parts);
    } finally {
      this.#ended = null;
    }
  }

  /** Actors of the entity are `ActorPlace` until they have been restored. @throws MalformedError */
  read(bytes: Uint8Array, places = NO_PLACES): EntityRecord {
    this.#beginRead(places);
    const parts: readonly unknown[] = this.#codec.readParts(bytes);
    if (parts.length === 1) return this.#upgraded(parts[0] as OldRecord);
    const [
      { root, delays, spent = [] },
      effects,
      [life, at, counter, spilledUntil, stored, firedAt, carried],
    ] = parts as RecordParts;
    const asks = stored.map(([id, print, answer, until, isLent, back]) => {
      return { id, print, answer, until, isLent, back: addressIn(back) };
    });
    return {
      life,
      at,
      counter,
      firedAt,
      root,
      delays,
      spent,
      effects,
      asks,
      spilledUntil,
      ...(carried && { carried }),
      messages: [],
    };
  }

  #upgraded(record: OldRecord): EntityRecord {
    const asks = record.asks
      // The table of answers has these already.
      .filter(({ print, answer }) => print === null || answer === null)
      .map((ask) => ({ ...ask, back: null, answer: ask.answer && this.reply(ask.answer).bytes }));
    return { ...record, asks, spilledUntil: 0, spent: null };
  }

  /** The state of a stored entity for other nodes. An object with its id stands for each actor. */
  state(root: StoredActor): Readonly<Record<string, unknown>> {
    const { status, value, context, output, error } = root;
    const shown = withActors({ status, value, context, output, error }, ({ id }) => ({ id }));
    const parts = Object.entries(shown).filter(([, part]) => part !== undefined);
    return { ...Object.fromEntries(parts), ...openWorkOf(root) };
  }

  /** A value of a running entity, as `state` would show it. @throws NotStorableError */
  shown(value: unknown, places: Places): unknown {
    this.#places = places;
    this.#met = (question) => question;
    const bytes = this.#codec.write(value, RECORD_LIMITS);
    return withActors(this.readEvent(bytes), ({ id }) => ({ id }));
  }

  /**
   * The event of a message. `passed` turns each question in it into the one that the receiver gets.
   *
   * @throws NotStorableError
   */
  writeEvent(event: EventObject, passed: (question: StoredQuestion) => StoredQuestion): Uint8Array {
    this.#places = NO_PLACES;
    this.#met = passed;
    return this.#codec.write(event, RECORD_LIMITS);
  }

  /** @throws MalformedError */
  readEvent(bytes: Uint8Array, places = NO_PLACES): unknown {
    this.#beginRead(places);
    return this.#codec.read(bytes);
  }

  #beginRead(places: Places): void {
    this.#places = places;
    if (this.#actors.size > 0) this.#actors.clear();
  }

  /** An answer that cannot be stored fails its own question only. */
  reply(answer: Answer): Reply {
    if ('value' in answer && answer.value === undefined && !answer.isUnrun) return this.nothing;
    try {
      return { answer, bytes: this.outside.write(answer, RECORD_LIMITS) };
    } catch (error) {
      if (!(error instanceof NotStorableError)) throw error;
      return this.reply({ refused: error.message.toWellFormed() });
    }
  }

  /** The answers of an erased entity are empty. @throws MalformedError */
  readReply(bytes: Uint8Array): Reply {
    if (bytes.length === 0) return this.nothing;
    return { answer: this.outside.read(bytes) as Answer, bytes };
  }

  #toParts(value: object): readonly unknown[] | null {
    if (value instanceof EntityReplyTo) {
      const { id, from, timeoutMs, back } = this.#met(value.question);
      return [KIND.replyTo, id, from, timeoutMs, ...(back ? addressParts(back) : [])];
    }
    const place = isActor(value) ? this.#places.placeOf(value) : null;
    if (place && isActor(value)) {
      return place.path ? [KIND.actor, ...place.path] : this.#endedParts(value);
    }
    const parts = this.#foreign.toParts(value);
    return parts && [KIND.outside, ...parts];
  }

  #endedParts(actor: AnyActorRef): readonly unknown[] {
    const number = this.#ended?.get(actor) ?? this.#ended?.size ?? null;
    if (number !== null) this.#ended?.set(actor, number);
    const id = isActorId(actor.id) ? actor.id : String(actor.id);
    return [KIND.ended, id, endedStateOf(actor), number];
  }

  #fromParts([kind, ...parts]: readonly unknown[]): unknown {
    if (kind === KIND.outside) return this.#foreign.fromParts(parts);
    if (kind === KIND.replyTo) {
      const [id, from, timeoutMs, ...back] = parts;
      const isFine = typeof id === 'string' && isNodeId(from) && typeof timeoutMs === 'number';
      return isFine
        ? this.#places.replyTo({ id, from, timeoutMs, back: addressIn(back) })
        : undefined;
    }
    if (kind === KIND.ended) return this.#same(endedPlace(parts));
    if (!parts.every(isActorId)) return undefined;
    const path = parts.map(String);
    return this.#same(new ActorPlace(path, path.at(-1) ?? ''));
  }

  /** One object for each actor of a record, so that a migration can compare references. */
  #same(place: ActorPlace | undefined): ActorPlace | undefined {
    const name = place?.path ? JSON.stringify(place.path) : place?.identity;
    if (!place || !name) return place;
    if (!this.#actors.has(name)) this.#actors.set(name, place);
    return this.#actors.get(name);
  }
}

function askParts({ id, print, answer, until, isLent, back }: StoredAsk): AskParts {
  return [id, print, answer, until, isLent, back && addressParts(back)];
}
