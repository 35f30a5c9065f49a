/** The record of an entity, as known to this node, with all its statements. */
import type { Written } from '../executor/execution.ts';
import { migrate } from '../executor/migrations.ts';
import { readState } from '../executor/record-form.ts';
import type { Envelope } from '../record/envelope.ts';
import { randomId, type StoredAnswer, type Tag } from '../store/entity-store.ts';
import type { EntityHost, EntityPlace, StoredState } from './entity-host.ts';
import { MovedError, OutdatedError } from './failures.ts';
import type { Kind } from './kind.ts';

/** The state is read when somebody looks at it: most changes have no watcher. */
class ShownState implements StoredState {
  readonly tag: Tag | null;
  readonly #envelope: Envelope | null;
  readonly #kind: Kind;
  readonly #host: EntityHost;

  constructor(tag: Tag | null, envelope: Envelope | null, kind: Kind, host: EntityHost) {
    this.tag = tag;
    this.#envelope = envelope;
    this.#kind = kind;
    this.#host = host;
  }

  get state(): StoredState['state'] {
    if (this.#envelope === null) return undefined;
    const { record, version } = this.#envelope;
    const kind = this.#kind;
    try {
      // A record keeps its version until the next write, and callers know the present one.
      return readState(record, this.#host, (root) =>
        migrate(root, kind.migrations, version, kind.version),
      );
    } catch {
      // Events fail with the reason. Monitors outlast that, and people see what has to be migrated.
      return readState(record, this.#host);
    }
  }
}

export class StoredEntity {
  readonly #place: EntityPlace;
  readonly #host: EntityHost;
  #tag: Tag | null = null;
  /** Of the last write from here, stored or not. Only the first is drawn: that takes long. */
  #sentTag: Tag | null = null;
  #envelope: Envelope | null = null;
  /** The last write. Its execution may be over before the store replies. */
  #writing: Promise<unknown> | null = null;
  /** The answers that the last load has found, until `answersTo` takes them. */
  #loaded: { readonly ids: readonly string[]; readonly once: readonly StoredAnswer[] } | null =
    null;
  /** Answers that were stored while a look-up of earlier answers was under way. */
  readonly #lookUps = new Set<StoredAnswer[]>();

  constructor(place: EntityPlace, host: EntityHost) {
    this.#place = place;
    this.#host = host;
  }

  /** Of the last record that this node has read or written; null: the entity does not exist. */
  get envelope(): Envelope | null {
    return this.#envelope;
  }

  /**
   * `ids`: for the next call of `answersTo`, which then needs no statement of its own.
   *
   * @throws MovedError, StoreError, UnreadableRecordError
   */
  async load(ids: readonly string[] = []): Promise<Envelope | null> {
    const { tag, body, once } = await this.#readNewest(ids);
    this.#tag = tag;
    this.#loaded = ids.length === 0 ? null : { ids, once };
    this.#envelope = null;
    this.#envelope = body && this.#host.envelopes.read(body);
    return this.#envelope;
  }

  /** Rejects unless the record is still the one that this node knows. */
  async confirm(): Promise<void> {
    const { tag } = await this.#read(this.#tag);
    if (tag !== this.#tag) throw new OutdatedError();
  }

  /** The present state, whatever this node has under way. */
  async state(): Promise<StoredState> {
    const known = { tag: this.#tag, envelope: this.#envelope };
    const { tag, body } = await this.#read(known.tag);
    if (tag !== null && tag === known.tag) return this.#stateOf(tag, known.envelope);
    return this.#stateOf(tag, body && this.#host.envelopes.read(body));
  }

  /** The last load has looked for an answer to the event, and there is none. */
  isUnanswered(id: string): boolean {
    if (!this.#loaded?.ids.includes(id)) return false;
    return !this.#valid(this.#loaded.once).has(id);
  }

  /** The stored answers to events with `once`, by their ids. */
  async answersTo(ids: readonly string[]): Promise<ReadonlyMap<string, StoredAnswer>> {
    const loaded = this.#loaded;
    this.#loaded = null;
    if (loaded && ids.every((id) => loaded.ids.includes(id))) return this.#valid(loaded.once);
    const written: StoredAnswer[] = [];
    this.#lookUps.add(written);
    try {
      const { once } = await this.#read(this.#tag, ids);
      return this.#valid([...once, ...written]);
    } finally {
      this.#lookUps.delete(written);
    }
  }

  #valid(answers: readonly StoredAnswer[]): ReadonlyMap<string, StoredAnswer> {
    const now = this.#host.clock.wallNow();
    const valid = answers.filter(({ until }) => until > now);
    return new Map(valid.map((answer) => [answer.id, answer]));
  }

  /** Calls `stored` before the promise resolves. */
  save({ body, due, snapshot, answers }: Written, stored: () => void): Promise<void> {
    const { clock } = this.#host;
    const { version, onceForMs, forgetAfterMs } = this.#place.kind;
    const now = clock.wallNow();
    const state = textOf(snapshot);
    const since = state === this.#envelope?.state ? this.#envelope.since : now;
    const isOver = Reflect.get(snapshot, 'status') === 'done';
    const forgetAt = isOver && forgetAfterMs !== null ? since + forgetAfterMs : null;
    const until = now + onceForMs;
    const once = answers.map(({ id, print, answer }) => {
      return { id, print, answer: this.#host.answers.write(answer), until };
    });
    return this.#write(
      { version, halted: null, isOver, state, since, due: due ?? forgetAt, record: body },
      once,
      stored,
    );
  }

  /** The last good record stays, and says why the entity stands still. */
  async halt(reason: string): Promise<void> {
    if (this.#envelope) await this.#write({ ...this.#envelope, halted: reason, due: null }, []);
  }

  /** Removes the entity, whatever its record holds. */
  async remove(): Promise<void> {
    const { tag, body } = await this.#readNewest();
    this.#tag = tag;
    if (body !== null) await this.#write(null, []);
  }

  /**
   * A write under way ends first. Its late reply would name a newer record than the one read here,
   * and the next write would replace that newer record.
   */
  async #readNewest(once: readonly string[] = []) {
    if (this.#writing) await this.#writing.catch(() => {});
    return this.#read(null, once);
  }

  async #read(was: Tag | null, once: readonly string[] = []) {
    const { kind, key, shard, life } = this.#place;
    const answer = await this.#host.store.read({ kind: kind.name, key, shard, life, was, once });
    if (answer.isMine) return answer;
    this.#host.refused(this.#place);
    throw new MovedError();
  }

  #write(
    envelope: Envelope | null,
    once: readonly StoredAnswer[],
    stored?: () => void,
  ): Promise<void> {
    const { store, random, clock, envelopes } = this.#host;
    const { kind, key, shard, life } = this.#place;
    const tag = ((this.#sentTag ?? randomId(random)) % Number.MAX_SAFE_INTEGER) + 1;
    this.#sentTag = tag;
    const body = envelope && envelopes.write(envelope);
    const writing = store.write({
      kind: kind.name,
      key,
      shard,
      life,
      was: this.#tag,
      tag,
      due: envelope?.due ?? null,
      once,
      body,
      columns: {
        state: envelope?.state ?? 'forgotten',
        since: envelope?.since ?? clock.wallNow(),
        version: envelope?.version ?? kind.version,
        halted: envelope?.halted ?? null,
      },
    });
    this.#writing = writing;
    return writing.then((isStored) => {
      if (!isStored) throw new OutdatedError();
      this.#tag = tag;
      // The record ends the body. Its own bytes share their memory with the records of others.
      this.#envelope = envelope &&
        body && { ...envelope, record: body.subarray(-envelope.record.length) };
      for (const written of this.#lookUps) written.push(...once);
      this.#host.changed(this.#place, this.#stateOf(tag, this.#envelope));
      stored?.();
    });
  }

  #stateOf(tag: Tag | null, envelope: Envelope | null): StoredState {
    return new ShownState(tag, envelope, this.#place.kind, this.#host);
  }
}

/** The state as a text, for lists. */
function textOf(snapshot: object): string {
  const value: unknown = Reflect.get(snapshot, 'value');
  if (value === undefined) return String(Reflect.get(snapshot, 'status'));
  return typeof value === 'string' ? value : JSON.stringify(value);
}
