/**
 * Speeds up the delivery of posts that are made in an application's transaction. Nodes get no
 * signal when that transaction commits. `NOTIFY` is not used, because it takes a global lock that
 * would serialize all commits. So the posting node asks the receivers' owners to poll the inbox a
 * few times, with backoff. If the transaction takes longer, the owners' regular polls find the
 * posts.
 */
import type { Clock } from '../../ports.ts';
import { Alarm } from '../../support/alarm.ts';
import { shardOf } from '../entity/kind/shard-of.ts';
import type { EntityMesh } from '../routing/entity-mesh.ts';

/**
 * The delays between the notifications that ask a node to poll its inbox. Several are sent because
 * the time of the commit is unknown. Each new post starts again at the first delay. Longer delays
 * are not needed: the node polls by itself a second after the last notification.
 */
const DELAYS_MS = [10, 40, 160, 640];

export class CommitNotifier {
  readonly #mesh: Pick<EntityMesh, 'routes' | 'notifyKind'>;
  readonly #alarm: Alarm;
  /** The nodes to notify of new inbox rows, by kind. */
  readonly #nodes = new Map<string, Set<string>>();
  #step = 0;
  #isStopped = false;

  constructor(mesh: Pick<EntityMesh, 'routes' | 'notifyKind'>, clock: Clock) {
    this.#mesh = mesh;
    this.#alarm = new Alarm(clock, () => this.#notify());
  }

  /** Schedules notifications for a row that appears in the inbox if its transaction commits. */
  expect(kind: string, key: string): void {
    const { routes } = this.#mesh;
    const owner = routes.ownerOf(kind, shardOf(key));
    const nodes = this.#nodes.get(kind) ?? new Set<string>();
    for (const node of owner === undefined ? routes.nodes : [owner]) nodes.add(node);
    this.#nodes.set(kind, nodes);
    this.#step = 0;
    this.#schedule();
  }

  stop(): void {
    this.#isStopped = true;
    this.#alarm.stop();
  }

  #notify(): void {
    for (const [kind, nodes] of this.#nodes)
      for (const node of nodes) this.#mesh.notifyKind(node, kind);
    this.#step += 1;
    this.#schedule();
  }

  #schedule(): void {
    const delayMs = DELAYS_MS[this.#step];
    if (delayMs === undefined || this.#isStopped) this.#nodes.clear();
    else this.#alarm.setWithin(delayMs);
  }
}
