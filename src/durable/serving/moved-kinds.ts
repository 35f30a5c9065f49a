/** What a node does about kinds that `chartmesh move` may have taken from one store to another. */
import type { NodeRun } from '../../actors/actors.ts';
import { StoreError, StoreSetupError } from '../../errors/stores.ts';
import { preview } from '../../errors.ts';
import { fieldsOf } from '../../fields.ts';
import type { OpenOptions } from '../../ports.ts';
import { readMessage } from '../ownership/messages.ts';
import type { EntityMesh } from '../routing/entity-mesh.ts';
import type { EntityAnswer, EntityRequest } from '../routing/frames.ts';
import type { EntityStore, StoreSession } from '../store/entity-store.ts';
import { hasMoveMarks, movedError } from '../store/move-marks.ts';
import { openSession } from '../store/wrappers.ts';
import { emptyStartError, FormerStore, type FormerStoreHost } from './former-store.ts';

export interface MovedKindsHost extends Pick<FormerStoreHost, 'homeOf'> {
  mesh(): EntityMesh;
  /** The store that was passed to `Cluster.start`; null if there is none. */
  clusterStore(): EntityStore | null;
  /** The session with which this node serves kinds from the store, if it does. */
  serving(store: EntityStore): Promise<StoreSession> | undefined;
}

export class MovedKinds {
  readonly #cluster: string;
  readonly #host: MovedKindsHost;
  readonly #former: FormerStore;
  /** The running check of each kind, which concurrent posts share. */
  readonly #checks = new Map<string, { store: EntityStore; done: Promise<void> }>();
  readonly #refused = new Set<string>();

  constructor({ clusterName, ports, environment, reporter }: NodeRun, host: MovedKindsHost) {
    this.#cluster = clusterName;
    this.#host = host;
    this.#former = new FormerStore({
      clock: ports.clock,
      homeOf: host.homeOf,
      serving: () => {
        const store = host.clusterStore();
        return store ? host.serving(store) : undefined;
      },
      open: async () => {
        const store = host.clusterStore();
        if (store === null) throw new StoreError('cluster', 'closed', 'undone');
        return openSession(store, clusterName, ports.clock, { environment: environment ?? null });
      },
      address: () => host.clusterStore()?.addressOf(clusterName) ?? null,
      hasEntities: async (kind) =>
        (await host.clusterStore()?.clustersWith(kind, ports.clock))?.includes(clusterName) ??
        false,
      arrived: (kind) => {
        const mesh = host.mesh();
        for (const node of mesh.routes.nodes) mesh.notifyKind(node, kind);
      },
      troubled: (kind, error) => reporter.entityTroubled(kind, error),
    });
  }

  /**
   * Forgets that the kind was refused because of a move. Call it before each attempt to serve the
   * kind.
   */
  expect(kind: string): void {
    this.#refused.delete(kind);
  }

  /**
   * Returns a promise that a post must await before it is written to the store, or null if no check
   * is needed. The promise rejects if the kind was moved to another store. Otherwise it first
   * forwards the posts that wait in the cluster's store. The result is not cached, because only the
   * lease of a serving node prevents a move.
   *
   * @throws StoreSetupError, StoreError
   */
  checkPost(kind: string, store: EntityStore, open: () => Promise<StoreSession>) {
    // A post to the cluster's store needs no check, because it is forwarded if the kind has moved.
    if (store === this.#host.clusterStore() || store.name === 'memory') return null;
    const home = this.#host.homeOf(kind);
    if (home && home.id === store.addressOf(this.#cluster)?.id) return null;
    const running = this.#checks.get(kind);
    if (running?.store === store) return running.done;
    const done: Promise<void> = this.#check(kind, store, open).finally(() => {
      if (this.#checks.get(kind)?.done === done) this.#checks.delete(kind);
    });
    this.#checks.set(kind, { store, done });
    return done;
  }

  async #check(kind: string, store: EntityStore, open: () => Promise<StoreSession>): Promise<void> {
    const session = await open();
    const mark = hasMoveMarks(session) ? (await session.moveMarks()).get(kind) : undefined;
    if (mark) throw movedError(store.name, kind, mark);
    await this.admit(kind, store, session);
  }

  /**
   * Call it before the node serves a kind from a store other than the cluster's. It rejects if the
   * kind was moved to a third store, and otherwise forwards the kind's waiting posts.
   *
   * @throws StoreSetupError, StoreError
   */
  async admit(kind: string, store: EntityStore, session: StoreSession): Promise<void> {
    if (store === this.#host.clusterStore() || !this.#isApart(session)) return;
    const address = store.addressOf(this.#cluster);
    const label =
      address?.store === 'postgres'
        ? `the schema ${preview(address.schema)} of the database ${preview(address.database)}`
        : 'the store that it was given';
    await this.#former.admit(kind, { name: store.name, label, cluster: this.#cluster, session });
  }

  /**
   * The options with which to open a store for these kinds. They keep a new store from being
   * created if `admit` would then refuse all of the kinds.
   */
  openOptions(store: EntityStore, kinds: readonly string[]): OpenOptions {
    const ofCluster = this.#host.clusterStore();
    if (ofCluster === null || ofCluster === store || ofCluster.name === 'memory') return { kinds };
    const beforeCreation = async () => {
      const former = this.#former;
      for (const kind of kinds)
        if (!(await former.retrying(() => former.wouldBeginEmpty(kind, null)))) return;
      const own = { name: store.name, cluster: this.#cluster };
      if (kinds[0]) throw emptyStartError(own, kinds[0], ofCluster.addressOf(this.#cluster));
    };
    return { kinds, beforeCreation };
  }

  /** Call it with the error that keeps this node from serving the kind. */
  failed(kind: string, error: unknown): void {
    if (error instanceof StoreSetupError && error.reason === 'moved') this.#refused.add(kind);
  }

  /** Whether the kind was moved away from the store that this node has for it. */
  wasRefused(kind: string): boolean {
    return this.#refused.has(kind);
  }

  /**
   * Handles the request of a process that has posted to a store from which the kind has moved, by
   * forwarding those posts. Returns null for any other request. The request is the query `address`
   * with the argument `forwardFrom`.
   */
  answer(kind: string, request: EntityRequest): Promise<EntityAnswer> | null {
    if (request.type !== 'query' || request.name !== 'address') return null;
    const { forwardFrom } = fieldsOf(request.args);
    const home = this.#host.homeOf(kind);
    if (typeof forwardFrom !== 'string' || home === undefined) return null;
    const forward = async () => this.#isApart(home) && this.#former.forward(kind, forwardFrom);
    return forward().then(
      (value) => ({ type: 'answer', value, isResult: true }),
      (error) => ({ type: 'failed', reason: 'store', delivered: 'no', error }),
    );
  }

  /**
   * Removes from an ownership message the shards of kinds that do not live in the store `storeId`.
   * The message itself names no store. After a move, the kind's old rows in this store have lower
   * epochs than the message, which would be mistaken for lost commits.
   */
  concerning(storeId: string, message: unknown): unknown {
    const news = fieldsOf(message).type === 'owner' ? readMessage(message) : null;
    if (news?.type !== 'owner') return message;
    const { routes } = this.#host.mesh();
    const isHere = (kind: string) =>
      this.#host.homeOf(kind)?.id === storeId || !routes.isElsewhere(kind, storeId);
    return { ...news, shards: news.shards.filter(([kind]) => isHere(kind)) };
  }

  stop(): Promise<void> {
    return this.#former.stop();
  }

  /** Whether a move could have led from the cluster's store to this one. */
  #isApart(session: StoreSession): boolean {
    const store = this.#host.clusterStore();
    if (store === null || store.name === 'memory' || !hasMoveMarks(session)) return false;
    return store.addressOf(this.#cluster)?.id !== session.id;
  }
}
