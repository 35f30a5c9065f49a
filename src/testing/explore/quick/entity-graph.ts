/**
 * Caches the behaviour of one entity as a graph, whose vertices are the entity's states and whose
 * edges are its reactions to inputs. A `HostedEntity` computes each edge once, and later runs look
 * it up. Times are relative, so an edge is valid at any date unless the machine reads the date.
 */
import type { EntityKind } from '../../../durable/entity/kind/kind.ts';
import { AT_ONCE } from '../../../durable/record/due-times.ts';
import type { Write } from '../core/changes.ts';
import { recordOf } from '../core/decode.ts';
import { keyOf } from '../core/keys.ts';
import { type Disk, EMPTY } from './disk.ts';
import type { Environment } from './environment.ts';
import { HostedEntity } from './hosted-entity.ts';
import { outlineOf } from './outline.ts';
import { START_MS } from './private-clock.ts';
import type { Input, Output } from './signals.ts';

export interface Edge {
  readonly outputs: readonly Output[];
  readonly to: EntityState;
  readonly readsDate: boolean;
}

interface Origin {
  readonly from: EntityState;
  readonly inputs: readonly Input[];
  readonly elapsedMs: number;
}

export class EntityState {
  readonly edges = new Map<string, Edge>();
  readonly disk: Disk;
  /** The date at which the state was first reached. Other runs reach it at other dates. */
  readonly date: number;
  /** A number that is equal for idle states that differ only in `times`. */
  shape = -1;
  /**
   * For each of the `dates` in this state's `Outline`, the time from reaching the state until that
   * date.
   */
  times: readonly number[] = [];
  /** The time to each stored deadline. */
  deadlinesMs: readonly number[] = [];
  /** The time until the entity needs a `tick`. */
  timerMs = Number.POSITIVE_INFINITY;
  /** The write that the entity wants to make, and the disk after it. Null for an idle state. */
  pending: { readonly write: Write; readonly disk: Disk } | null = null;
  /**
   * The previous state and the inputs that led here, from which the entity can be rebuilt. Null if
   * the entity is unloaded, in which case `disk` is its whole state.
   */
  origin: Origin | null = null;
  /**
   * A running entity that is currently in this state, if there is one. Computing the next new edge
   * moves it to another state.
   */
  hosted: HostedEntity | null = null;
  /**
   * The states after a crash: at index 0 if the pending write is lost, and at index 1 if it is
   * stored.
   */
  readonly crashed: (EntityState | undefined)[] = [];

  constructor(disk: Disk, date: number) {
    this.disk = disk;
    this.date = date;
  }
}

export class EntityGraph {
  readonly kind: EntityKind;
  readonly first: EntityState;
  readonly #key: string;
  readonly #environment: Environment;
  readonly #isDated: boolean;
  /** If true, no edges are cached: each run computes its own states, with its own hosted entity. */
  readonly #isLive: boolean;
  readonly #states = new Map<string, EntityState>();

  constructor(kind: EntityKind, key: string, environment: Environment, isLive: boolean) {
    // `idleMs: 0` makes unloading independent of when the entity was last used. A finite `maxAwake`
    // keeps the entity loaded while a step is queued, so that the step keeps its position in the
    // queue.
    this.kind = { ...kind, idleMs: 0, maxAwake: Math.min(kind.maxAwake, Number.MAX_SAFE_INTEGER) };
    this.#key = key;
    this.#environment = environment;
    this.#isDated = environment.traits.dated.has(kind.name);
    this.#isLive = isLive;
    this.first = this.#idle(EMPTY, START_MS, null, null);
  }

  /**
   * Returns the edge that these inputs take from a state. The result is a promise only if the edge
   * is not cached.
   */
  follow(from: EntityState, inputs: readonly Input[], elapsedMs: number): Edge | Promise<Edge> {
    if (this.#isLive) return this.#compute({ from, inputs, elapsedMs }, null);
    const isTimeless = from.times.length === 0 && !this.#isDated;
    let id = isTimeless || elapsedMs === 0 ? '' : `${elapsedMs} `;
    for (const input of inputs) id += nameOf(input);
    return from.edges.get(id) ?? this.#compute({ from, inputs, elapsedMs }, id);
  }

  afterCrash(state: EntityState, isStored: boolean): EntityState {
    const disk = (isStored && state.pending?.disk) || state.disk;
    const after = state.crashed[Number(isStored)] ?? this.#idle(disk, state.date, null, null);
    state.crashed[Number(isStored)] = after;
    return after;
  }

  async #compute(origin: Origin, id: string | null): Promise<Edge> {
    const { from, inputs, elapsedMs } = origin;
    const hosted = from.hosted ?? (await this.#rebuild(from));
    from.hosted = null;
    const outputs = await hosted.take(inputs, elapsedMs);
    const to = hosted.pending
      ? this.#writing(hosted, origin)
      : this.#idle(hosted.disk, hosted.clock.date, hosted.isLoaded ? hosted : null, origin);
    this.#environment.assertUnchanged();
    const edge = { outputs, to, readsDate: hosted.hasReadDate };
    if (id !== null) from.edges.set(id, edge);
    return edge;
  }

  /**
   * Recreates a running entity in the given state: loads it from the last state in which it was
   * unloaded, and replays the inputs since then.
   */
  async #rebuild({ origin, disk, date, pending }: EntityState): Promise<HostedEntity> {
    if (origin === null)
      return new HostedEntity(this.kind, this.#key, this.#environment, disk, date);
    const hosted = await this.#rebuild(origin.from);
    await hosted.take(origin.inputs, origin.elapsedMs);
    if (hosted.pending?.request.columns.state === pending?.write.request.columns.state)
      return hosted;
    throw this.#environment.traits.fallBack(`${this.kind.name} reacts differently to equal inputs`);
  }

  #writing(hosted: HostedEntity, origin: Origin): EntityState {
    const state = new EntityState(hosted.disk, hosted.clock.date);
    const { pending, disk } = hosted;
    const replaces = disk.write?.columns.revision ?? 0;
    state.pending = pending && {
      write: { request: pending.request, inbox: disk.inbox, replaces },
      disk: pending.disk,
    };
    state.hosted = hosted;
    state.origin = origin;
    // States are compared without the ids of calls, which is valid only while no other entity
    // learns such an id.
    const body = pending?.request.body;
    if (body && recordOf(body).asks.some(({ isLent }) => isLent)) {
      this.#environment.traits.fallBack(`${this.kind.name} passes a replyTo on`);
    }
    return state;
  }

  #idle(disk: Disk, date: number, loaded: HostedEntity | null, origin: Origin | null): EntityState {
    const { shape, dates, deadlines } = outlineOf(this.kind, disk, loaded, this.#isDated);
    const state = new EntityState(disk, date);
    state.shape = this.#environment.numberOf(shape);
    state.times = dates.map((at) => at - date);
    const id = `${state.shape} ${state.times} ${this.#isDated && date}`;
    const known = this.#states.get(id);
    if (known) return known;
    if (!this.#isLive) this.#states.set(id, state);
    state.deadlinesMs = deadlines.map((at) => at - date);
    const timerAt = loaded ? loaded.clock.timers[0] : this.#wakeAt(disk);
    state.timerMs = (timerAt ?? Number.POSITIVE_INFINITY) - date;
    state.hosted = loaded;
    state.origin = loaded && origin;
    return state;
  }

  /** When a node would load the entity by itself. */
  #wakeAt({ write, inbox }: Disk): number | null | undefined {
    if (write?.columns.halted) return null;
    const hasWork = inbox.length > 0 || this.kind.keepAwake.has(this.#key);
    return hasWork ? AT_ONCE : write?.due;
  }
}

const rowNames = new WeakMap<Uint8Array, string>();

function nameOf(input: Input): string {
  if (input.type === 'commit' || input.type === 'tick') return input.type;
  if (input.type !== 'rows') return keyOf(input);
  let name = `${input.isDown}`;
  for (const { once, body } of input.rows) {
    const key = rowNames.get(body) ?? keyOf(body);
    rowNames.set(body, key);
    name += `${keyOf(once)}${key}`;
  }
  return name;
}
