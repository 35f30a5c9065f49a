/** Reads the inventories of all nodes, from a guest or from a node. */

import { ActorsOwner } from '../../actors/actor-owners.ts';
import type { AskOptions, Association } from '../../actors/association/association.ts';
import type { SystemAsk } from '../../actors/association/system-messages.ts';
import {
  readChart,
  readCounts,
  readNews,
  readRows,
  readTotals,
  readViews,
} from '../../actors/inventory/answers.ts';
import { fieldsOf } from '../../fields.ts';
import type { Chart } from '../../inventory/chart.ts';
import { type InstanceFilter, MAX_ROWS } from '../../inventory/instances.ts';
import { isStored } from '../../inventory/machine-id.ts';
import type { NewsItem } from '../../inventory/news.ts';
import type { StoredTotals } from '../../inventory/stored.ts';
import type { InstanceView } from '../../inventory/view.ts';
import type { NodeId } from '../../membership/node-id.ts';
import type { Clock } from '../../ports.ts';
import { errorLine } from '../../redaction/error-redactor.ts';
import { CountQueue } from './count-queue.ts';
import { type Examined, examine } from './examined.ts';
import { type InstancePage, type NodePage, onePage, readCursors } from './merged-pages.ts';
import { NotKnownError } from './not-known.ts';
import { Reach, type ReadCluster } from './reach.ts';
import { countsLater, NodeTimes, rowLater, totalsLater, viewLater } from './times.ts';
import {
  type MachineTotal,
  type NodeCounts,
  outdatedIn,
  storeOf,
  totalsOf,
  withStored,
} from './totals.ts';

export interface ClusterCounts {
  readonly nodes: readonly NodeCounts[];
  readonly machines: readonly MachineTotal[];
}

export interface ClusterNews extends NewsItem {
  /** The node that reports it. */
  readonly node: NodeId;
}

const UNREACHED = 'there is no connection to the node';

/** The filters of a list. A field that is left out does not filter. */
export type InstanceQuery = {
  readonly machine: string;
  /** Only entities that have entered their state at this time or later. Not for actors. */
  readonly notBefore?: number | undefined;
} & {
  readonly [Field in keyof InstanceFilter]?: NonNullable<InstanceFilter[Field]> | undefined;
};

export type FoundView = InstanceView & { readonly machine: string };

/** Where to look. Default: everywhere. */
export interface FindOptions {
  readonly machines?: readonly string[] | undefined;
  readonly node?: NodeId | undefined;
}

/**
 * Queries the nodes for their machines and instances. All times in its results are converted to the
 * clock of this process.
 */
export class InventoryReader {
  readonly #reach: Reach;
  readonly #clock: Clock;
  readonly #times: NodeTimes;
  /** The queue of count requests for each store, by the store's id. */
  readonly #countQueues = new Map<string, CountQueue>();
  /** The charts that have been fetched, by their hash. */
  readonly #charts = new Map<string, Chart>();
  /** The `secretNames` of each run of a node that has reported them. */
  readonly #secretNames = new WeakMap<Association, readonly unknown[]>();
  /** What the nodes have answered in the last call of `running`. */
  #lastCounts: readonly NodeCounts[] = [];

  /** @throws TypeError for something else than a cluster or a guest */
  constructor(cluster: ReadCluster) {
    const internals = ActorsOwner.internals(cluster.actors);
    if (internals === undefined) throw new TypeError('the reader needs a cluster or a guest');
    this.#reach = new Reach(cluster, internals);
    this.#clock = internals.clock;
    this.#times = new NodeTimes(internals.clock);
  }

  /**
   * Counts the instances of all machines, including sleeping entities. It never rejects: a node
   * that does not answer gets a `problem`. The kinds lack `queue`, which would take further
   * statements for each of them.
   */
  async counts(options?: AskOptions): Promise<ClusterCounts> {
    const { nodes, machines } = await this.running(options);
    const all = machines.map(async (total) =>
      isStored(total.machine)
        ? withStored(total, await this.stored(total, options, false).catch(() => null))
        : total,
    );
    return { nodes, machines: await Promise.all(all) };
  }

  /** Like `counts`, but without sleeping entities, so that no store has to be queried. */
  async running(options?: AskOptions): Promise<ClusterCounts> {
    const near = await this.#reach.nodes();
    const answers = near.map((node) => this.#countsOf(node, options));
    const unheard = this.#reach.findUnheard();
    const far = this.#reach.missing.map((node) => {
      return { node, machines: null, problem: UNREACHED, isLost: !unheard.includes(node) };
    });
    const nodes = [...(await Promise.all(answers)), ...far];
    this.#lastCounts = nodes;
    return { nodes, machines: totalsOf(nodes) };
  }

  async #countsOf(node: Association, options?: AskOptions): Promise<NodeCounts> {
    const { nodeId } = node;
    try {
      const [now, machines] = readCounts(await node.askSystem(['inventory'], options));
      const offset = this.#times.offsetOf(nodeId, now);
      return { node: nodeId, machines: machines.map((counts) => countsLater(counts, offset)) };
    } catch (error) {
      return { node: nodeId, machines: null, problem: errorLine(error) };
    }
  }

  /**
   * The counts of a kind in its store. Rejects if none of the kind's nodes gets an answer from the
   * store.
   */
  async stored(total: MachineTotal, options?: AskOptions, withQueue = true): Promise<StoredTotals> {
    const request: SystemAsk = ['inventory.totals', total.machine, withQueue];
    const queue = this.#countQueues.get(storeOf(total)) ?? new CountQueue();
    this.#countQueues.set(storeOf(total), queue);
    const answered = await queue.run(() => this.#first(request, total.nodes, options));
    const [now, totals] = readTotals(answered.answer);
    return totalsLater(totals, this.#times.offsetOf(answered.nodeId, now));
  }

  /**
   * Returns the chart (the states and edges) of a machine that `counts()` has listed. It asks the
   * nodes that run the machine, and caches each chart by its hash. Returns undefined if the chart
   * is not in the cache and none of those nodes supplies it.
   */
  async chart(
    { machine, chart, nodes }: Pick<MachineTotal, 'machine' | 'chart' | 'nodes'>,
    options?: AskOptions,
  ): Promise<Chart | undefined> {
    for (const node of await this.#reach.nodes(nodes)) {
      const known = this.#charts.get(chart);
      if (known) return known;
      const answer = await node.askSystem(['inventory.chart', machine], options).catch(() => {});
      const found = readChart(answer);
      if (found) this.#charts.set(found.hash, found);
    }
    return this.#charts.get(chart);
  }

  /**
   * Lists instances, beginning with those that have been in their state for longest. Rejects when
   * no node can answer. Call `running` or `counts` first, so that a state is looked up in the
   * highest version of its kind.
   */
  async list(
    { machine, state, olderThanMs, text, isHalted, notBefore, after, limit }: InstanceQuery,
    options?: AskOptions,
  ): Promise<InstancePage> {
    const cursors = readCursors(after);
    const most = Math.min(limit ?? MAX_ROWS, MAX_ROWS);
    const requestFrom = (cursor: string | null): SystemAsk => {
      const only = { state: state ?? null, text: text ?? null, olderThanMs: olderThanMs ?? 0 };
      const page = { after: cursor, limit: most };
      return ['inventory.list', machine, { ...only, isHalted: isHalted ?? false, ...page }];
    };
    const read = (node: string, nodeId: NodeId, answer: unknown): NodePage => {
      const [now, { rows, next }] = readRows(answer);
      const offset = this.#times.offsetOf(nodeId, now);
      const dated = rows.map(([row, cursor]) => {
        return [{ ...rowLater(row, offset), machine }, cursor] as const;
      });
      return { node, rows: dated, next };
    };
    if (isStored(machine)) {
      // All nodes of a kind read the same store. But a node with an older version does not know the
      // latest migration, and would miss the entities that are stored under a state's other name.
      const outdated = state === undefined ? [] : outdatedIn(this.#lastCounts, machine);
      const able = (await this.#reach.nodes()).flatMap(({ nodeId }) =>
        outdated.includes(nodeId) ? [] : [nodeId],
      );
      // A cursor is a time and a key, so it can express `notBefore`.
      const start = notBefore === undefined ? null : JSON.stringify([notBefore, '']);
      const request = requestFrom(cursors?.get('') ?? start);
      const { nodeId, answer } = await this.#first(request, able, options);
      return onePage([read('', nodeId, answer)], cursors, most);
    }
    const pages = (await this.#reach.nodes()).map(async (node) => {
      const { nodeId } = node;
      // The node has no further instances.
      if (cursors && !cursors.has(nodeId)) return [];
      const request = requestFrom(cursors?.get(nodeId) ?? null);
      const answer = await node.askSystem(request, options).catch(() => null);
      return answer === null ? [] : [read(nodeId, nodeId, answer)];
    });
    return onePage((await Promise.all(pages)).flat(), cursors, most);
  }

  /** The first entities with a value of an indexed field. `next` only says that there are more. */
  async where(
    machine: string,
    field: string,
    typed: string,
    options?: AskOptions,
  ): Promise<InstancePage> {
    const request: SystemAsk = ['inventory.where', machine, field, typed];
    const { nodeId, answer } = await this.#first(request, undefined, options);
    const [now, { rows, next }] = readRows(answer);
    const offset = this.#times.offsetOf(nodeId, now);
    return { rows: rows.map(([row]) => ({ ...rowLater(row, offset), machine })), next };
  }

  /** The last events of all nodes, the newest first. */
  async news(options?: AskOptions): Promise<readonly ClusterNews[]> {
    const all = (await this.#reach.nodes()).map(async (node) => {
      const asked = node.askSystem(['news'], options);
      const [now, items] = await asked.then(readNews).catch(() => [0, []] as const);
      const offset = this.#times.offsetOf(node.nodeId, now);
      return items.map((item) => ({ ...item, node: node.nodeId, at: item.at + offset }));
    });
    return (await Promise.all(all)).flat().sort((a, b) => b.at - a.at);
  }

  /** The reports of the nodes that answer. */
  async examined(options?: AskOptions): Promise<readonly Examined[]> {
    const all = (await this.#reach.nodes()).map((node) =>
      examine(node.nodeId, this.#clock, () => node.askSystem(['diagnose'], options)).catch(
        () => null,
      ),
    );
    return (await Promise.all(all)).filter((each) => each !== null);
  }

  /** The option `secretNames` of each node. Null for a node that has not answered yet. */
  async secretNames(options?: AskOptions): Promise<readonly (readonly unknown[] | null)[]> {
    const all = (await this.#reach.nodes()).map(async (node) => {
      const known = this.#secretNames.get(node);
      if (known) return known;
      const answer = await node.askSystem(['diagnose'], options).catch(() => null);
      if (answer === null) return null;
      const names = [fieldsOf(answer).secretNames ?? []].flat();
      this.#secretNames.set(node, names);
      return names;
    });
    return Promise.all(all);
  }

  /**
   * The view of one instance, or undefined if it does not exist. Pass `node` for the machines of
   * peers and seeds, whose keys occur on many nodes.
   */
  async show(
    { machine, key, node }: Pick<FoundView, 'machine' | 'key'> & Pick<FindOptions, 'node'>,
    options?: AskOptions,
  ): Promise<FoundView | undefined> {
    const [found] = await this.find(key, { ...options, machines: [machine], node });
    return found;
  }

  /**
   * Finds all instances with this key. Rejects with NotKnownError if none is found and some nodes
   * have not answered.
   */
  async find(
    key: string,
    { machines = [], node: at, ...options }: FindOptions & AskOptions = {},
  ): Promise<readonly FoundView[]> {
    const only = at && [at];
    // Ask for each machine separately. Otherwise a match in another machine could hide that the
    // store of an entity is unavailable.
    const asked = machines.length === 0 ? [null] : machines;
    const near = await this.#reach.nodes(only);
    const unheard = this.#reach.findUnheard().filter((id) => only?.includes(id) !== false);
    const silent = new Set(unheard);
    const requests = near.flatMap((node) => asked.map((machine) => ({ node, machine })));
    const found = requests.map(async ({ node, machine: one }) => {
      try {
        const [now, views] = readViews(await node.askSystem(['inventory.show', one, key], options));
        const offset = this.#times.offsetOf(node.nodeId, now);
        return views.map(([machine, view]) => ({ ...viewLater(view, offset), machine }));
      } catch {
        silent.add(node.nodeId);
        return [];
      }
    });
    const views = (await Promise.all(found)).flat();
    if (views.length === 0 && silent.size > 0) throw new NotKnownError(key, [...silent]);
    return views;
  }

  /** Asks the nodes one after the other, and returns the first answer. */
  async #first(request: SystemAsk, only?: readonly NodeId[], options?: AskOptions) {
    let problem: unknown = new Error('no node is connected');
    for (const node of await this.#reach.nodes(only)) {
      try {
        return { nodeId: node.nodeId, answer: await node.askSystem(request, options) };
      } catch (error) {
        problem = error;
      }
    }
    throw problem;
  }
}
