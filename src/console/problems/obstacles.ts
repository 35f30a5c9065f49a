/**
 * Finds the states that contain halted entities, and the entities that wait for those. No store
 * records that an entity is blocked, so the search starts at the halted ones, and follows whatever
 * waits for them.
 */
import type { OpenWork } from '../../durable/executor/shown-work.ts';
import type { AwaitedView } from '../../inventory/awaited.ts';
import { idsByPath } from '../../inventory/state-values.ts';
import type { Handle } from '../../operations/handles.ts';
import { kindOf } from '../protocol/place.ts';
import { type MachineTotal, PAGE, type Source } from './source.ts';

/** A search lists this many halted entities of each kind, and reads this many waiting ones. */
const MAX_ENTITIES = 1_000;
/** As deep as the view of an entity follows what it waits for. */
const MAX_LEVELS = 5;
/** How many states are searched for entities that have sent a request with `askEntity`. */
const MAX_ASKING_STATES = 20;
const AT_ONCE = 25;
/** A list contains whole snapshots, so it is read in small pages, of which little is kept. */
const LISTED_AT_ONCE = 50;

/** A state with a halted or a blocked entity. */
export interface Occupied {
  readonly machine: string;
  /** The paths of the active leaf states, joined by commas. */
  readonly state: string;
  /** The ids of the states that wait for a halted entity, if the node has said so. */
  readonly within?: readonly (string | undefined)[];
}

export interface Obstacles {
  readonly halted: readonly Occupied[];
  readonly blocked: readonly (Occupied & { readonly key: string })[];
  /** True if the search has ended at a limit, or if one of its reads has failed. */
  readonly isPartial: boolean;
  /** How many entities were read. Ten items of a list count as one. */
  readonly cost: number;
}

export const NO_OBSTACLES: Obstacles = { halted: [], blocked: [], isPartial: false, cost: 0 };

interface Listed {
  readonly id: string;
  readonly parent: string | undefined;
  /** The entities whose reply it waits for. */
  readonly asked: readonly string[];
}

interface Readers {
  readonly source: Pick<Source, 'chart' | 'list'>;
  handleOf(kind: string): Promise<Handle>;
  read(
    kind: string,
    key: string,
  ): Promise<(AwaitedView & { readonly parent?: string | undefined }) | 'missing'>;
}

/** Never rejects. */
export function findObstacles(
  readers: Readers,
  machines: readonly MachineTotal[],
): Promise<Obstacles> {
  return new Search(readers).run(machines.filter(({ machine }) => kindOf(machine)));
}

class Search {
  readonly #readers: Readers;
  /** The halted and the blocked entities that have been found, each with its parent. */
  readonly #stopped = new Map<string, string | undefined>();
  readonly #blocked: Obstacles['blocked'][number][] = [];
  #reads = 0;
  #listed = 0;
  #isPartial = false;

  constructor(readers: Readers) {
    this.#readers = readers;
  }

  async run(kinds: readonly MachineTotal[]): Promise<Obstacles> {
    const halted: Occupied[] = [];
    for (const kind of kinds) if (kind.halted > 0) halted.push(...(await this.#halted(kind)));
    const requests = await this.#requests(kinds);
    for (let [level, known] = [0, 0]; level < MAX_LEVELS; level += 1) {
      const latest = new Map([...this.#stopped].slice(known));
      known = this.#stopped.size;
      const askers = requests.flatMap(({ from, to }) => (latest.has(to) ? from : []));
      const waiting = [...new Set([...latest.values(), ...askers])].flatMap((id) =>
        id === undefined || this.#stopped.has(id) ? [] : id,
      );
      while (waiting.length > 0 && this.#reads < MAX_ENTITIES) {
        await Promise.all(waiting.splice(0, AT_ONCE).map((id) => this.#check(id)));
      }
      this.#isPartial ||= waiting.length > 0;
    }
    const cost = this.#reads + this.#listed / 10;
    return { halted, blocked: this.#blocked, isPartial: this.#isPartial, cost };
  }

  /** Notes the halted entities of a kind, and returns the states of the oldest ones. */
  async #halted({ machine }: MachineTotal): Promise<readonly Occupied[]> {
    const [items, oldest] = await Promise.all([
      this.#list(machine, { status: 'halted' }, MAX_ENTITIES),
      this.#readers.source.list({ machine, isHalted: true, limit: PAGE }).catch(() => null),
    ]);
    for (const { id, parent } of items) this.#stopped.set(id, parent);
    return (oldest?.rows ?? []).map(({ state }) => ({ machine, state }));
  }

  /**
   * Lists the open requests of `askEntity`, since their receivers do not know who waits for them.
   * Only a state that invokes something can have one.
   */
  async #requests(kinds: readonly MachineTotal[]) {
    const invoking = kinds.map(async (total) => {
      const chart = await this.#readers.source.chart(total).catch(() => undefined);
      const paths = new Map([...(chart ? idsByPath(chart) : [])].map(([path, id]) => [id, path]));
      return (chart?.states ?? []).flatMap(({ id, parent, invokes }) => {
        const count = (parent === null ? total.total : total.states[id]?.count) ?? 0;
        const path = parent === null ? undefined : paths.get(id);
        return invokes.length > 0 && count > 0 ? { machine: total.machine, path, count } : [];
      });
    });
    const states = (await Promise.all(invoking)).flat().sort((a, b) => a.count - b.count);
    this.#isPartial ||= states.length > MAX_ASKING_STATES;
    const items: Listed[] = [];
    for (const { machine, path } of states.slice(0, MAX_ASKING_STATES)) {
      items.push(...(await this.#list(machine, { status: 'active', in: path }, PAGE)));
    }
    return items.flatMap(({ id, asked }) => asked.map((to) => ({ from: id, to })));
  }

  /** Marks the search as partial if there are more than `most` entities. */
  async #list(machine: string, filter: object, most: number): Promise<readonly Listed[]> {
    const kind = kindOf(machine) ?? '';
    const listed: Listed[] = [];
    for (let after: string | undefined; listed.length <= most;) {
      const limit = Math.min(LISTED_AT_ONCE, most + 1 - listed.length);
      const items = await this.#readers
        .handleOf(kind)
        .then((handle) => handle.list({ ...filter, after, limit }, { timeoutMs: 10_000 }))
        .catch(() => this.#failed([]));
      for (const item of items) {
        const { parent, questions = [] } = item as Pick<OpenWork, 'questions'> & {
          parent?: string;
        };
        listed.push({
          id: `${kind}/${item.key}`,
          parent,
          asked: questions.map(({ entity }) => entity),
        });
      }
      if (items.length < limit) break;
      after = items.at(-1)?.key;
    }
    this.#listed += listed.length;
    this.#isPartial ||= listed.length > most;
    return listed;
  }

  /** Notes the entity `id` as blocked, if it waits for a halted or a blocked one. */
  async #check(id: string): Promise<void> {
    const [kind, key] = [id.slice(0, id.indexOf('/')), id.slice(id.indexOf('/') + 1)];
    this.#reads += 1;
    const view = await this.#readers.read(kind, key).catch(() => this.#failed('missing' as const));
    if (view === 'missing' || view.halted !== null) return;
    const within = view.invocations
      .filter(({ work = [] }) =>
        work.some(({ entity, isUnawaited }) => !isUnawaited && this.#stopped.has(entity ?? '')),
      )
      .map(({ invokedBy }) => invokedBy);
    if (within.length === 0) return;
    this.#stopped.set(id, view.parent);
    this.#blocked.push({ machine: `entity:${kind}`, key, state: view.state, within });
  }

  #failed<T>(fallback: T): T {
    this.#isPartial = true;
    return fallback;
  }
}
