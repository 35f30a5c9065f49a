/** What `chartmesh/web` needs of a kind beyond the calls that programs have. */
import type { AnyActorLogic, EventObject } from 'xstate';
import { check, type StandardSchema } from '../actors/running/standard-schema.ts';
import { EntityError } from '../errors/durable.ts';
import { fieldsOf } from '../fields.ts';
import type { Clock, Random } from '../ports.ts';
import { checkKey } from './entity/checked-strings.ts';
import type { Expectation } from './entity/expectation.ts';
import type { EntityKind } from './entity/kind.ts';
import type { ShownDelay, ShownState } from './entity/shown-state.ts';
import type { OpenWork } from './executor/shown-work.ts';
import type { Router } from './routing/router.ts';

/** A stored state, and its place among the others of its key. */
export interface Seen {
  readonly state: OpenWork & {
    readonly status: string;
    readonly value?: unknown;
    readonly context?: unknown;
    readonly output?: unknown;
    readonly halted?: string;
  };
  /** Random. It tells an entity from earlier ones with its key. */
  readonly life: string;
  /** Grows within one life. A state that only gains or loses `halted` may keep its revision. */
  readonly revision: number;
  /** Of the machine that `state` is shown for. */
  readonly version: number;
  readonly delays: readonly ShownDelay[];
}

export interface LiveAsk {
  readonly once?: string | undefined;
  readonly timeoutMs?: number | undefined;
  /** For the history, and for the machine as `event.by`, which is set after the kind's schema. */
  readonly by?: string | undefined;
  /**
   * Unless it holds, the ask fails as `unexpected`. A stored answer to `once` comes first, also if
   * the first ask had another expectation.
   */
  readonly expect?: Expectation | undefined;
}

/** What this program knows of the kind. A program that only names the kind has no machine. */
interface Definition {
  readonly name: string;
  readonly machine: AnyActorLogic | undefined;
  readonly version: number | undefined;
  /** A first event creates an entity. */
  readonly beginsWithEvent: boolean;
  readonly schema: StandardSchema | null;
}

export class LiveKind implements Definition {
  readonly name: string;
  readonly machine: AnyActorLogic | undefined;
  readonly version: number | undefined;
  readonly beginsWithEvent: boolean;
  readonly schema: StandardSchema | null;
  readonly clock: Clock;
  readonly random: Random;
  readonly #router: Router;
  readonly #served: () => EntityKind | undefined;

  constructor(definition: Definition, router: Router, served: () => EntityKind | undefined) {
    const { name, machine, version, beginsWithEvent, schema } = definition;
    this.name = name;
    this.machine = machine;
    this.version = version;
    this.beginsWithEvent = beginsWithEvent;
    this.schema = schema;
    this.clock = router.clock;
    this.random = router.random;
    this.#router = router;
    this.#served = served;
  }

  /** The machine that the node serves for this version now: a hot reload may have replaced it. */
  get servedMachine(): AnyActorLogic | undefined {
    const served = this.#served();
    return served?.version === this.version ? served?.machine.source : undefined;
  }

  /** An event without data as the machine gets it, after the schema of the kind. */
  withDefaults(type: string): EventObject {
    const checked = this.schema && check(this.schema, { type });
    return { type, ...fieldsOf(checked?.ok && checked.value) };
  }

  /** Read from the store after the call. Null without an entity. Rejects with EntityError. */
  async read(key: string): Promise<Seen | null> {
    return seenIn(await this.#router.read(this.name, checkKey(key)));
  }

  /**
   * Tells the present state or null, then the latest after each change, also after the final state.
   * All watchers of a key in this process share their reads. Returns a function to end the watch.
   */
  watch(
    key: string,
    sink: { next(seen: Seen | null): void; error(error: unknown): void },
  ): () => void {
    return this.#router.followers.watch(this.name, checkKey(key), {
      next: (shown) => sink.next(seenIn(shown)),
      error: (error) => sink.error(error),
    });
  }

  /**
   * A finished entity refuses the event in both forms of a kind. `seen` is the state after the
   * event, or a later one. Rejects with EntityError.
   */
  async ask(
    key: string,
    event: EventObject,
    { expect = {}, ...options }: LiveAsk,
  ): Promise<{ readonly answer: unknown; readonly seen: Seen | null }> {
    const asked = this.#router.askIf(this.name, checkKey(key), event, expect, options);
    const { value, after } = await asked;
    return { answer: value, seen: after ? seenIn(after) : await this.#readAfterWrite(key) };
  }

  /** With `once`, a repetition does not undo a `forget`. Rejects with EntityError. */
  async create(
    key: string,
    input: unknown,
    { once, ...options }: Omit<LiveAsk, 'expect'>,
  ): Promise<Seen | null> {
    await this.#router.create(this.name, checkKey(key), input, options, once);
    return this.#readAfterWrite(key);
  }

  /** The error of a read says `no`, for which a caller would send the stored event again. */
  #readAfterWrite(key: string): Promise<Seen | null> {
    return this.read(key).catch((error: unknown) => {
      if (!(error instanceof EntityError)) throw error;
      const subject = `The read after a write to ${error.entity}`;
      throw new EntityError(error.entity, error.reason, 'yes', { cause: error.cause, subject });
    });
  }
}

/** One for each state, however many watch it, so that they can share what they make of it. */
const seen = new WeakMap<ShownState, Seen>();

function seenIn(shown: ShownState): Seen | null {
  const { state, life, revision, version, delays } = shown;
  if (state === undefined) return null;
  const known = seen.get(shown) ?? {
    state: state as Seen['state'],
    life: life ?? '',
    revision,
    version,
    delays,
  };
  seen.set(shown, known);
  return known;
}

/** By the results of `entities`. */
export const liveKinds = new WeakMap<object, LiveKind>();

/** Undefined for anything but a result of `entities`. */
export function liveKindOf(handle: unknown): LiveKind | undefined {
  return typeof handle === 'object' && handle !== null ? liveKinds.get(handle) : undefined;
}
