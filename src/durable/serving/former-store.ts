/**
 * Monitors the cluster's store for the kinds that this node serves from other stores. The cluster's
 * store records where `chartmesh move` has moved a kind. It may also still receive posts for the
 * kind, by SQL or from a process that knows only the kind's name, and this class forwards them.
 */

import { MessagesWaitError } from '../../errors/durable.ts';
import { StoreError, StoreSetupError } from '../../errors/stores.ts';
import { preview } from '../../errors.ts';
import { schedulerNameOf } from '../../inventory/schedules.ts';
import type { Clock } from '../../ports.ts';
import { Alarm } from '../../support/alarm.ts';
import { pause } from '../../support/timers.ts';
import { forwardAll } from '../inbox/forwarding.ts';
import type { StoreSession } from '../store/entity-store.ts';
import type { StoreAddress } from '../store/letters.ts';
import {
  hasMoveMarks,
  type MoveMark,
  movedError,
  wasMovedHere,
  wrongStoreError,
} from '../store/move-marks.ts';

/** The interval between polls doubles while nothing waits, as that of `InboxPoll` does. */
const MIN_INTERVAL_MS = 500;
const MAX_INTERVAL_MS = 15_000;

export interface FormerStoreHost {
  readonly clock: Clock;
  /** The session with which this node serves kinds from the cluster's store, if it does. */
  serving(): Promise<StoreSession> | undefined;
  open(): Promise<StoreSession>;
  /** The location of the cluster's store, once it is open. */
  address(): StoreAddress | null;
  /** Whether the cluster's store has entities of the kind, not counting deleted ones. */
  hasEntities(kind: string): Promise<boolean>;
  /** The session of the store from which this node serves the kind, if it does. */
  homeOf(kind: string): StoreSession | undefined;
  /** Called when messages have been forwarded to the kind. */
  arrived(kind: string): void;
  troubled(kind: string, error: unknown): void;
}

/** The store from which a kind is to be served. `label` names it for people. */
export interface OwnStore {
  readonly name: string;
  readonly label: string;
  readonly cluster: string;
  readonly session: StoreSession;
}

export class FormerStore {
  readonly #host: FormerStoreHost;
  readonly #alarm: Alarm;
  /**
   * The kinds whose messages still cannot be forwarded, and for which that has already been
   * reported.
   */
  readonly #reported = new Set<string>();
  #session: Promise<StoreSession> | null = null;
  #intervalMs = MIN_INTERVAL_MS;
  #isStopped = false;

  constructor(host: FormerStoreHost) {
    this.#host = host;
    this.#alarm = new Alarm(host.clock, () => void this.#poll());
  }

  /**
   * Call it before the node serves the kind from another store than the cluster's. It rejects if
   * the kind was moved elsewhere or would leave its entities behind, and otherwise forwards the
   * posts that have waited for the kind.
   *
   * @throws StoreSetupError, StoreError
   */
  async admit(kind: string, own: OwnStore): Promise<void> {
    await this.retrying(() => this.#admit(kind, own));
    if (!this.#isStopped) this.#alarm.setWithin(MIN_INTERVAL_MS);
  }

  /** Repeats a check while the cluster's store is unavailable, until this node stops. */
  async retrying<T>(check: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await check();
      } catch (error) {
        // The session is closed if the node has just stopped its last kind of the cluster's store.
        const mayPass = StoreError.is(error) && (error.retryable || error.reason === 'closed');
        if (this.#isStopped || !mayPass) throw error;
      }
      await pause(this.#host.clock, MIN_INTERVAL_MS);
    }
  }

  /**
   * Forwards the messages that wait for the kind in the store `storeId`. Resolves to false if that
   * is not the cluster's store, or if the kind may still be served from there.
   *
   * @throws StoreError
   */
  async forward(kind: string, storeId: string): Promise<boolean> {
    const [source, target] = [await this.#open(), this.#host.homeOf(kind)];
    if (source.id !== storeId || target === undefined || target.id === storeId) return false;
    if (!(await hasLeft(source, kind))) return false;
    await this.#forward(kind, source, target);
    return true;
  }

  /**
   * Whether the kind has entities and shards in the cluster's store, and neither in `target`, which
   * is null if it has no tables yet. A store has the shards of each kind that it has ever served.
   *
   * @throws StoreError
   */
  async wouldBeginEmpty(kind: string, target: StoreSession | null): Promise<boolean> {
    const source = await this.#open();
    if ((await source.states(kind)).length === 0) return false;
    if (target && ((await target.states(kind)).length > 0 || (await hasShards(target, kind)))) {
      return false;
    }
    return (await hasShards(source, kind)) && this.#host.hasEntities(kind);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#alarm.stop();
    await this.#close();
  }

  async #admit(kind: string, own: OwnStore): Promise<void> {
    const [source, target] = [await this.#open(), own.session];
    if (source.id === target.id || !hasMoveMarks(source)) return;
    const mark = (await source.moveMarks()).get(kind);
    if (mark === undefined && (await this.wouldBeginEmpty(kind, target))) {
      throw emptyStartError(own, kind, this.#host.address());
    }
    if (mark === undefined || mark.state === 'arriving') return;
    if (mark.state !== 'moved') throw movedError(own.name, kind, mark);
    if (mark.other.id !== target.id && !(await hasKind(target, kind, mark))) {
      throw wrongStoreError(own, kind, mark);
    }
    await this.#forward(kind, source, target);
  }

  async #forward(kind: string, source: StoreSession, target: StoreSession): Promise<void> {
    const count = await forwardAll({ source, target }, kind, this.#host.clock);
    if (count === 0) return;
    this.#intervalMs = MIN_INTERVAL_MS;
    this.#host.arrived(kind);
  }

  async #poll(): Promise<void> {
    this.#intervalMs = Math.min(MAX_INTERVAL_MS, 2 * this.#intervalMs);
    try {
      // The `Relay` of a node that serves from the cluster's store forwards these messages.
      if (this.#host.serving()) await this.#close();
      else await this.#forwardWaiting(await this.#open());
    } catch {
      // Node discovery uses the same store, and reports its failures.
    }
    if (!this.#isStopped) this.#alarm.setWithin(this.#intervalMs);
  }

  async #forwardWaiting(source: StoreSession): Promise<void> {
    for (const kind of new Set((await source.waitingKinds()).map(({ kind }) => kind))) {
      try {
        await this.forward(kind, source.id);
        this.#reported.delete(kind);
      } catch (cause) {
        if (this.#isStopped || this.#reported.has(kind)) continue;
        this.#reported.add(kind);
        const why = "forwarding them from the cluster's store has failed, and is retried";
        this.#host.troubled(kind, new MessagesWaitError(kind, why, { cause }));
      }
    }
  }

  #open(): Promise<StoreSession> {
    if (this.#isStopped) return Promise.reject(new StoreError('cluster', 'closed', 'undone'));
    const present = this.#host.serving() ?? this.#session;
    if (present) return present;
    const opened = this.#host.open();
    this.#session = opened;
    opened.catch(() => {
      if (this.#session === opened) this.#session = null;
    });
    return opened;
  }

  async #close(): Promise<void> {
    const opened = this.#session;
    this.#session = null;
    await opened?.then((session) => session.close()).catch(() => {});
  }
}

/**
 * Whether the kind was moved away from this store with `chartmesh move`, or has never been in it.
 * If the application has only changed the kind's option `store`, its messages stay here, since that
 * change may be a mistake.
 */
async function hasLeft(store: StoreSession, kind: string): Promise<boolean> {
  const mark = hasMoveMarks(store) ? (await store.moveMarks()).get(kind) : undefined;
  if (mark) return mark.state === 'moved';
  return !(await hasShards(store, kind));
}

async function hasShards(store: StoreSession, kind: string): Promise<boolean> {
  return (await store.shards()).some((shard) => shard.kind === kind);
}

export function emptyStartError(
  { name, cluster }: Pick<OwnStore, 'name' | 'cluster'>,
  kind: string,
  source: StoreAddress | null,
) {
  const problem = `the kind ${preview(kind)} would begin empty in it, but has entities in the cluster's store`;
  const literal = (text: string) => `'${text.replaceAll("'", "''")}'`;
  const kinds = [kind, schedulerNameOf(kind)].map(literal).join(', ');
  const schema = source?.store === 'postgres' ? `"${source.schema.replaceAll('"', '""')}".` : '';
  // The target of `move` must be PostgreSQL.
  const move = name === 'postgres' ? ', or transfer the entities with `chartmesh move`' : '';
  const hint =
    `Remove the kind's option \`store\`${move}. To begin empty, stop the kind on all nodes, and run ` +
    `this in the cluster's store: delete from ${schema}chartmesh_shard where cluster = ${literal(cluster)} and kind in (${kinds})`;
  return new StoreSetupError(name, 'moved', problem, hint);
}

/**
 * Whether the kind has arrived in this store through a second `chartmesh move`, which the cluster's
 * store does not record. A move by release 0.3.0 leaves no mark in its target, only the entities
 * and the rows of shards. Rows of shards are weak evidence, since any store that has served the
 * kind has them. So they count only if 0.3.0 made the first move, whose `mark` then has no
 * `lastId`.
 */
async function hasKind(store: StoreSession, kind: string, mark: MoveMark): Promise<boolean> {
  if (hasMoveMarks(store) && wasMovedHere(await store.moveMarks(), kind)) return true;
  if ((await store.states(kind)).length > 0) return true;
  return mark.lastId === undefined && hasShards(store, kind);
}
