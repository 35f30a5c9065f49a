/**
 * Nobody tells a node when a transaction of the application commits: a `NOTIFY` would make all
 * commits take turns. So the node that has posted asks the owners to look into the inbox, a few
 * times with growing pauses. Their own polls find the posts of longer transactions.
 */
import type { Clock } from '../../ports.ts';
import { shardOf } from '../entity/shard-of.ts';
import type { EntityMesh } from '../routing/entity-mesh.ts';
import { Alarm } from '../support/timers.ts';

/** The pauses after the latest post. The poll of an owner goes on with a second. */
const PAUSES_MS = [10, 40, 160, 640];

export class CommitNotifier {
  readonly #mesh: Pick<EntityMesh, 'routes' | 'hint'>;
  readonly #alarm: Alarm;
  /** The nodes to tell, by kind. */
  readonly #nodes = new Map<string, Set<string>>();
  #step = 0;
  #isStopped = false;

  constructor(mesh: Pick<EntityMesh, 'routes' | 'hint'>, clock: Clock) {
    this.#mesh = mesh;
    this.#alarm = new Alarm(clock, () => this.#hint());
  }

  /** The inbox will have a row for the entity soon, or never. */
  expect(kind: string, key: string): void {
    const { routes } = this.#mesh;
    const owner = routes.ownerOf(kind, shardOf(key));
    const nodes = this.#nodes.get(kind) ?? new Set<string>();
    for (const node of owner === undefined ? routes.nodes : [owner]) nodes.add(node);
    this.#nodes.set(kind, nodes);
    this.#step = 0;
    this.#plan();
  }

  stop(): void {
    this.#isStopped = true;
    this.#alarm.stop();
  }

  #hint(): void {
    for (const [kind, nodes] of this.#nodes) for (const node of nodes) this.#mesh.hint(node, kind);
    this.#step += 1;
    this.#plan();
  }

  #plan(): void {
    const pauseMs = PAUSES_MS[this.#step];
    if (pauseMs === undefined || this.#isStopped) this.#nodes.clear();
    else this.#alarm.setWithin(pauseMs);
  }
}
