/** The entities of a kind for people: all that the store has, asleep or awake. */
import type { AnyActorRef, StateValue } from 'xstate';
import { Instance } from '../../inventory/instance.ts';
import {
  type InstanceFilter,
  type InstanceRows,
  isMeant,
  MAX_ROWS,
} from '../../inventory/instances.ts';
import { type Inventory, stuckAfterMs } from '../../inventory/inventory.ts';
import { type MachineRecord, positionText } from '../../inventory/machine-record.ts';
import { shown } from '../../inventory/redaction.ts';
import type { StoredInstances, StoredState, StoredTotals } from '../../inventory/stored.ts';
import { recorderOf } from '../../inventory/tap.ts';
import {
  eventsFrom,
  type InstanceView,
  type Invocation,
  statesOf,
  stepsOf,
  type Work,
} from '../../inventory/view.ts';
import type { Clock } from '../../ports.ts';
import type { EntityTable } from '../entity/entity-table.ts';
import type { EntityKind } from '../entity/kind.ts';
import { AT_ONCE } from '../executor/execution.ts';
import { isMachine } from '../executor/logic/prepare-machine.ts';
import type { RecordForm } from '../executor/record-form.ts';
import { openWorkOf } from '../executor/shown-work.ts';
import type { StoredActor, StoredChild } from '../record/entity-record.ts';
import type { KindTotals, StoreSession } from '../store/entity-store.ts';

export interface StoredKindHost {
  readonly clock: Clock;
  readonly form: RecordForm;
  readonly store: Pick<StoreSession, 'count' | 'list' | 'states'>;
  readonly table: Pick<EntityTable, 'look'>;
  /** The node that serves the entity, as far as this node knows. */
  ownerOf(kind: string, key: string): string | null;
  /** Whether that node is in reach. */
  isServed(kind: string, key: string): boolean;
  /** The owner for each shard of the kind. */
  owners(kind: string): readonly (string | null)[];
}

/** Counts take at most this share of the time. */
const COUNTING_SHARE = 1 / 20;
/** Open pages count each second. What is stuck stays so for longer. */
const STUCK_KNOWN_MS = 5_000;

export class StoredKind implements StoredInstances {
  readonly #kind: EntityKind;
  readonly #inventory: Inventory;
  readonly #host: StoredKindHost;
  /** Null for logic without states. */
  readonly #machine: MachineRecord | null;
  #counted: { readonly totals: Promise<KindTotals>; until: number } | null = null;
  /** By the id of the state. */
  readonly #stuck = new Map<string, { readonly count: Promise<number>; readonly until: number }>();

  constructor(kind: EntityKind, inventory: Inventory, host: StoredKindHost) {
    const { source } = kind.machine;
    this.#kind = kind;
    this.#inventory = inventory;
    this.#host = host;
    // So the chart is known while all entities sleep.
    this.#machine = isMachine(source) ? inventory.machineOf(`entity:${kind.name}`, source) : null;
  }

  async totals(): Promise<StoredTotals> {
    const { states: rows, halted } = await this.#count();
    const states: Record<string, StoredState> = {};
    for (const { state, count, since } of rows) {
      for (const id of this.#idsIn(state)) {
        const { count: others = 0, oldest = since } = states[id] ?? {};
        states[id] = { count: others + count, oldest: Math.min(oldest, since), stuck: 0 };
      }
    }
    for (const [id, state] of Object.entries(states)) {
      states[id] = { ...state, stuck: await this.#stuckIn(id, state.oldest) };
    }
    const total = rows.reduce((sum, { count }) => sum + count, 0);
    return { total, halted, states, shards: this.#shards() };
  }

  #shards(): StoredTotals['shards'] {
    const shards: Record<string, number> = {};
    for (const node of this.#host.owners(this.#kind.name)) {
      if (node !== null) shards[node] = (shards[node] ?? 0) + 1;
    }
    return shards;
  }

  #stuckIn(state: string, oldest: number): Promise<number> | number {
    const { clock } = this.#host;
    const olderThanMs = stuckAfterMs(this.#machine?.states.get(state)?.usualMs ?? null);
    if (oldest > clock.wallNow() - olderThanMs) return 0;
    const known = this.#stuck.get(state);
    if (known && clock.now() < known.until) return known.count;
    const count = this.#countStuck(state, olderThanMs);
    this.#stuck.set(state, { count, until: clock.now() + STUCK_KNOWN_MS });
    count.catch(() => this.#stuck.delete(state));
    return count;
  }

  async #countStuck(state: string, olderThanMs: number): Promise<number> {
    const filter = { state, olderThanMs, text: null, isHalted: false, after: null };
    return (await this.list({ ...filter, limit: MAX_ROWS })).rows.length;
  }

  /** A large store counts slowly, so its numbers may be older. */
  #count(): Promise<KindTotals> {
    const { clock, store } = this.#host;
    const now = clock.now();
    if (this.#counted && now < this.#counted.until) return this.#counted.totals;
    const counted = { totals: store.count(this.#kind.name), until: Number.POSITIVE_INFINITY };
    this.#counted = counted;
    const done = () => {
      const doneAt = clock.now();
      counted.until = doneAt + (doneAt - now) / COUNTING_SHARE;
    };
    counted.totals.then(done, done);
    return counted.totals;
  }

  async list(filter: InstanceFilter): Promise<InstanceRows> {
    const { clock, store, ownerOf } = this.#host;
    const { olderThanMs, text, isHalted, after, limit } = filter;
    const kind = this.#kind.name;
    const states = isHalted && filter.state === null ? undefined : await store.states(kind);
    const wanted = states?.filter((each) => this.#isIn(each, filter.state));
    const rows = await store.list({
      kind,
      isHalted,
      limit,
      ...(wanted && { states: wanted }),
      ...(text !== null && { text }),
      ...(olderThanMs > 0 && { before: clock.wallNow() - olderThanMs }),
      ...(after !== null && { after: readCursor(after) }),
    });
    const listed = rows.map(({ key, since, due, halted, state: stored }) => {
      const node = ownerOf(kind, key);
      const state = positionText(valueIn(stored));
      const row = { key, since, due: delayIn(due), halted, node, state };
      return [row, JSON.stringify([since, key])] as const;
    });
    const [, next = null] = (rows.length === limit && listed.at(-1)) || [];
    return { rows: listed, next };
  }

  async show(key: string): Promise<InstanceView | null> {
    const { name } = this.#kind;
    const found = await this.#host.table.look(name, key);
    if (found === null) {
      if (this.#host.isServed(name, key)) return null;
      throw new Error('the node of the entity is lost, and another one has yet to take over');
    }
    const { envelope, halted, root: awake } = found;
    const { state, since, due } = envelope;
    const { root, delays } = this.#host.form.read(envelope.record);
    const ids = this.#idsIn(state);
    const instance = awake && instanceOf(awake);
    const { offset, isSecret } = this.#inventory;
    const machine = `entity:${name}`;
    return {
      key,
      since,
      due: delayIn(due),
      halted,
      node: this.#host.ownerOf(name, key),
      state: positionText(valueIn(state)),
      status: root.status,
      states: {
        ...Object.fromEntries(ids.map((id) => [id, since])),
        ...(instance && statesOf(instance, offset)),
      },
      context: shown(root.context, isSecret),
      delays: delays.map(({ event, due: at }) => ({ event: event.type, due: at })),
      invocations: invocationsIn(root, machine, key),
      events: this.#machine ? eventsFrom(this.#machine.chart, ids) : [],
      steps: instance ? stepsOf(instance, offset) : [],
      hasAllSteps: instance?.hasAllSteps ?? false,
      isAwake: awake !== null,
    };
  }

  /** The ids of the active states, of a state as the store has it. */
  #idsIn(stored: string): readonly string[] {
    const value = valueIn(stored);
    const text = positionText(value);
    if (this.#machine === null) return [text];
    const ids = this.#machine.positionAt(value).states.map(({ id }) => id);
    const [root] = this.#machine.chart.states;
    // A sleeping entity may be in a state that only an earlier version of the machine has.
    return text !== '' && ids[0] === root?.id ? [`${root?.id}.${text}`] : ids;
  }

  #isIn(stored: string, wanted: string | null): boolean {
    return wanted === null || this.#idsIn(stored).some((id) => isMeant(id, wanted));
  }
}

function instanceOf(actor: AnyActorRef): Instance | null {
  const recorder = recorderOf(actor);
  return recorder instanceof Instance ? recorder : null;
}

/** Running code has no time at which it ends. */
function delayIn(due: number | null): number | null {
  return due === AT_ONCE ? null : due;
}

/** Nested and parallel states are stored as JSON. The end of a very long text is missing. */
function valueIn(stored: string): StateValue {
  if (!stored.startsWith('{')) return stored;
  try {
    return JSON.parse(stored);
  } catch {
    return stored;
  }
}

function readCursor(text: string): { readonly since: number; readonly key: string } {
  const [since, key] = JSON.parse(text);
  return { since: Number(since), key: String(key) };
}

function invocationsIn(
  { children = {} }: StoredActor,
  machine: string,
  key: string,
): readonly Invocation[] {
  return Object.entries(children).flatMap(([id, child]) => {
    const { src, snapshot } = child;
    if (snapshot.status !== 'active') return [];
    const isInner = snapshot.value !== undefined;
    const work = workIn(id, child);
    return [
      {
        id,
        name: src,
        machine: isInner ? `${machine}/${src}` : null,
        key: isInner ? `${key}/${id}` : null,
        ...(work.length > 0 && { work }),
      },
    ];
  });
}

function workIn(id: string, child: StoredChild): readonly Work[] {
  const { steps = [], questions = [] } = openWorkOf({
    status: 'active',
    children: { [id]: child },
  });
  const asking = { status: 'asking', attempt: 1, lastError: null, retryAt: null };
  return [
    ...steps.map(({ id: _id, key: _key, ...step }) => ({ ...step, entity: null })),
    ...questions.map(({ name, entity }) => ({ ...asking, name, entity })),
  ];
}
