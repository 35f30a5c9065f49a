/**
 * Encodes and decodes what entities store: records, the events of messages, and replies, including
 * the references inside their values.
 */
import type { AnyActorRef, EventObject } from 'xstate';
import type { Foreign } from '../../codec/foreign.ts';
import type { SizeLimits } from '../../codec/writer.ts';
import { NotStorableError } from '../../errors/durable.ts';
import { isNodeId } from '../../membership/node-id.ts';
import { isActorId } from '../../xstate/actors.ts';
import type {
  ActorPath,
  Answer,
  EntityRecord,
  StoredActor,
  StoredAsk,
  StoredRequest,
} from '../record/entity-record.ts';
import { type TraceParts, traceIn, traceParts } from '../record/job-trace.ts';
import { addressIn, addressParts } from '../record/message.ts';
import { RECORD_LIMITS, RecordCodec } from '../record/record-codec.ts';
import { ShortLivedMap } from '../support/short-lived-map.ts';
import { type Held, HOLDER, type Reply } from './asks.ts';
import { EntityReplyTo } from './logic/entity-reply-to.ts';
import { isActor } from './logic/outward.ts';
import { ActorPlaceholder, endedPlaceholder, withActors } from './logic/placeholders.ts';
import { openWorkOf } from './shown-work.ts';
import { endedStateOf, type Storage, trimmedChildren, trimmedEffect } from './storable.ts';

/**
 * The type tags of stored references. A reference is stored as an array that starts with its tag.
 * It refers to a running or ended actor of the entity, to a `replyTo`, or to something outside the
 * entity.
 */
const KIND = { actor: 0, ended: 1, replyTo: 2, outside: 3 } as const;

/**
 * Converts between one entity's live references and their stored forms. The references are its
 * actors and its `replyTo` objects.
 */
export interface ReferenceResolver {
  /**
   * Finds an actor in the entity. Returns `{ path }`, with the actor ids from the root down to it,
   * or `{ path: null }` if the actor has ended. Returns null if it never belonged to this entity.
   */
  locate(actor: AnyActorRef): { readonly path: ActorPath | null } | null;
  replyTo(request: StoredRequest): object;
}

/**
 * The resolver for decoding a value without a running machine. It turns each `replyTo` into
 * `{ id }`.
 */
const NO_RESOLVER: ReferenceResolver = { locate: () => null, replyTo: ({ id }) => ({ id }) };

export interface Unwritten
  extends Omit<EntityRecord, 'asks' | 'spilledUntil' | 'nested' | 'messages'> {
  /**
   * Returns the requests to store. Whether a request stays pending depends on whether the machine
   * still holds its `replyTo`. The encoder finds that out while it encodes the other fields, so it
   * calls this function last, and passes the `replyTo` objects that it found as `held`.
   */
  asks(held: Held): Pick<EntityRecord, 'asks' | 'spilledUntil' | 'nested'>;
}

type AskParts = readonly [
  id: string,
  print: string | null,
  answer: Uint8Array | null,
  until: number,
  isLent: boolean,
  back: unknown,
];

/**
 * A record of storage format 2 or later is three encoded values in a row: the machine's state, its
 * pending effects, and chartmesh's bookkeeping.
 */
type RecordParts = readonly [
  Pick<EntityRecord, 'root' | 'delays'> &
    Partial<Pick<EntityRecord, 'spent' | 'deferred' | 'parent' | 'failedStep'>>,
  EntityRecord['effects'],
  readonly [
    life: string,
    at: number,
    counter: number,
    spilledUntil: number,
    asks: AskParts[],
    firedAt?: number,
    nested?: EntityRecord['nested'] | null,
    jobTrace?: TraceParts,
  ],
];

/** A record of storage format 1, which is encoded as a single value. */
interface OldRecord extends Omit<EntityRecord, 'asks' | 'spilledUntil' | 'spent'> {
  readonly asks: readonly (Omit<StoredAsk, 'answer' | 'back'> & { answer: Answer | null })[];
}

/**
 * The codec for records. An instance allocates buffers, so all entities of a node share one
 * instance to save memory.
 */
export class RecordForm {
  /** The reply `undefined`, encoded once for all entities. */
  readonly nothing: Reply;
  /**
   * The codec for values that contain none of the entity's own actors, such as replies to callers.
   */
  readonly outside: RecordCodec;
  readonly #codec: RecordCodec;
  readonly #foreign: Foreign;
  /**
   * Converts the actors and `replyTo` objects of the entity that is being encoded or decoded. All
   * entities share one `RecordForm`, so each read or write sets this field first.
   */
  #resolver = NO_RESOLVER;
  /**
   * The placeholders of the value that is being decoded, one per actor. An actor reference decodes
   * to a placeholder, because the actor itself is restored only later.
   */
  readonly #actors = new Map<string, ActorPlaceholder>();
  /**
   * A hook that is called with the request of each `replyTo` that is being encoded. It returns the
   * request to encode instead. For example, `writeEvent` uses it to give a forwarded request its
   * new id and return address.
   */
  #met: (request: StoredRequest) => StoredRequest = (request) => request;
  /**
   * The numbers given to the ended actors in the record that is being written. Several ended actors
   * may have the same id, and the number tells them apart.
   */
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
   * Encodes a record. The result is a slice of a shared buffer, so copy it at once, as
   * `EnvelopeCodec.write` does.
   *
   * `storedBytes` is the size of the entity's previous record. An earlier release may have stored a
   * record that exceeds the size limit. For such an entity, the limit is raised to `storedBytes`.
   *
   * @throws NotStorableError if the state cannot be encoded or is too large
   */
  write(record: Unwritten, resolver: ReferenceResolver, storedBytes = 0): Uint8Array {
    const isLarger = storedBytes > RECORD_LIMITS.maxBytes;
    const limits = isLarger ? { ...RECORD_LIMITS, maxBytes: storedBytes } : RECORD_LIMITS;
    try {
      return this.#write(record, resolver, limits);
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
      return this.#write({ ...record, root, effects }, resolver, limits);
    } catch (error) {
      if (!(error instanceof NotStorableError)) throw error;
      throw new NotStorableError(error.path.replace(/^root\./, ''), error.reason);
    }
  }

  #write(record: Unwritten, resolver: ReferenceResolver, limits: SizeLimits): Uint8Array {
    const { root, delays, spent, effects, life, at, counter, firedAt, deferred } = record;
    const own = spent?.length ? { root, delays, spent } : { root, delays };
    const { parent, failedStep, jobTrace } = record;
    const linked = parent ? { ...own, parent } : own;
    const state = failedStep ? { ...linked, failedStep } : linked;
    const held = new ShortLivedMap<string, number>();
    let holder: number = HOLDER.state;
    this.#resolver = resolver;
    this.#met = (request) => {
      held.set(request.id, holder | (held.get(request.id) ?? 0));
      return request;
    };
    const storedEffects = () => {
      holder = HOLDER.effects;
      return effects;
    };
    const bookkeeping = () => {
      const { asks, spilledUntil, nested } = record.asks(held);
      const items: unknown[] = [life, at, counter, spilledUntil, asks.map(askParts)];
      if (jobTrace) items.push(firedAt ?? 0, nested?.length ? nested : null, traceParts(jobTrace));
      else if (nested?.length) items.push(firedAt ?? 0, nested);
      else if (firedAt) items.push(firedAt);
      return items;
    };
    const parts = [
      { value: () => (deferred ? { ...state, deferred } : state), limits },
      // Effects get twice the limits: an action may hold a copy of its transition's context.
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

  /** Decodes a record. The entity's actors become `ActorPlaceholder`s. @throws MalformedError */
  read(bytes: Uint8Array, resolver = NO_RESOLVER): EntityRecord {
    this.#beginRead(resolver);
    const parts: readonly unknown[] = this.#codec.readParts(bytes);
    if (parts.length === 1) return this.#upgraded(parts[0] as OldRecord);
    const [
      { root, delays, spent = [], deferred, parent, failedStep },
      effects,
      [life, at, counter, spilledUntil, stored, firedAt, nested, trace],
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
      ...(nested && { nested }),
      ...(deferred && { deferred }),
      ...(parent && { parent }),
      ...(failedStep && { failedStep }),
      ...(trace !== undefined && { jobTrace: traceIn(trace) }),
      messages: [],
    };
  }

  #upgraded(record: OldRecord): EntityRecord {
    const asks = record.asks
      // Drop the answered requests that have an idempotency key, which are those with an event hash
      // (`print`). The releases that wrote storage format 1 also saved these replies in a separate
      // table, so a retry still finds them there.
      .filter(({ print, answer }) => print === null || answer === null)
      .map((ask) => ({ ...ask, back: null, answer: ask.answer && this.reply(ask.answer).bytes }));
    return { ...record, asks, spilledUntil: 0, spent: null };
  }

  /** The state of a stored entity as other nodes see it. Each actor becomes `{ id }`. */
  state(root: StoredActor, isHalted = false): Readonly<Record<string, unknown>> {
    const { status, value, context, output, error } = root;
    const shown = withActors({ status, value, context, output, error }, ({ id }) => ({ id }));
    const parts = Object.entries(shown).filter(([, part]) => part !== undefined);
    return { ...Object.fromEntries(parts), ...openWorkOf(root, isHalted) };
  }

  /**
   * Converts a value of a running entity to the form that readers get, with each actor as `{ id }`.
   *
   * @throws NotStorableError
   */
  shown(value: unknown, resolver: ReferenceResolver): unknown {
    this.#resolver = resolver;
    this.#met = (request) => request;
    const bytes = this.#codec.write(value, RECORD_LIMITS);
    return withActors(this.readEvent(bytes), ({ id }) => ({ id }));
  }

  /**
   * Encodes an event for sending to another entity. `forward` is called with the request of each
   * `replyTo` in the event. It returns the request as the receiver should see it, with a new id and
   * return address.
   *
   * @throws NotStorableError
   */
  writeEvent(event: EventObject, forward: (request: StoredRequest) => StoredRequest): Uint8Array {
    this.#resolver = NO_RESOLVER;
    this.#met = forward;
    return this.#codec.write(event, RECORD_LIMITS);
  }

  /** Decodes the event of a message. @throws MalformedError */
  readEvent(bytes: Uint8Array, resolver = NO_RESOLVER): unknown {
    this.#beginRead(resolver);
    return this.#codec.read(bytes);
  }

  #beginRead(resolver: ReferenceResolver): void {
    this.#resolver = resolver;
    if (this.#actors.size > 0) this.#actors.clear();
  }

  /**
   * Encodes a reply. If its value cannot be stored, the reply is replaced by a refusal. So only
   * that request fails, and the entity continues.
   */
  reply(answer: Answer): Reply {
    if ('value' in answer && answer.value === undefined && !answer.isUnrun) return this.nothing;
    try {
      return { answer, bytes: this.outside.write(answer, RECORD_LIMITS) };
    } catch (error) {
      if (!(error instanceof NotStorableError)) throw error;
      return this.reply({ refused: error.message.toWellFormed() });
    }
  }

  /**
   * Decodes a reply. Empty bytes decode as the reply `undefined`, because deleting an entity with
   * `forget` empties its stored replies.
   *
   * @throws MalformedError
   */
  readReply(bytes: Uint8Array): Reply {
    if (bytes.length === 0) return this.nothing;
    return { answer: this.outside.read(bytes) as Answer, bytes };
  }

  #toParts(value: object): readonly unknown[] | null {
    if (value instanceof EntityReplyTo) {
      const { id, from, timeoutMs, back } = this.#met(value.request);
      return [KIND.replyTo, id, from, timeoutMs, ...(back ? addressParts(back) : [])];
    }
    const placeholder = isActor(value) ? this.#resolver.locate(value) : null;
    if (placeholder && isActor(value)) {
      return placeholder.path ? [KIND.actor, ...placeholder.path] : this.#endedParts(value);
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
        ? this.#resolver.replyTo({ id, from, timeoutMs, back: addressIn(back) })
        : undefined;
    }
    if (kind === KIND.ended) return this.#same(endedPlaceholder(parts));
    if (!parts.every(isActorId)) return undefined;
    const path = parts.map(String);
    return this.#same(new ActorPlaceholder(path, path.at(-1) ?? ''));
  }

  /**
   * Returns the placeholder that was already decoded for the same actor, if there is one. Two
   * references to one actor are then the same object, so that a migration can compare them with
   * `===`.
   */
  #same(placeholder: ActorPlaceholder | undefined): ActorPlaceholder | undefined {
    const name = placeholder?.path ? JSON.stringify(placeholder.path) : placeholder?.identity;
    if (!placeholder || !name) return placeholder;
    if (!this.#actors.has(name)) this.#actors.set(name, placeholder);
    return this.#actors.get(name);
  }
}

function askParts({ id, print, answer, until, isLent, back }: StoredAsk): AskParts {
  return [id, print, answer, until, isLent, back && addressParts(back)];
}
