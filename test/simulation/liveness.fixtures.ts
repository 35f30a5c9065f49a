import type { ClusterEvent } from '../../src/inspect/events.ts';
import type { VirtualNode, World } from '../api/virtual-nodes.ts';

export const T = 3_000;

type EventOf<K extends ClusterEvent['type']> = Extract<ClusterEvent, { readonly type: K }>;

/** What a node reported, and when. */
export class Diary {
  readonly events: { readonly atMs: number; readonly event: ClusterEvent }[] = [];
  readonly told: { readonly atMs: number; readonly what: string }[] = [];

  constructor({ cluster, clock }: VirtualNode) {
    cluster.events$.subscribe((event) => this.events.push({ atMs: clock.now(), event }));
    cluster.onNodeUp(({ id }) => this.told.push({ atMs: clock.now(), what: `up ${id}` }));
    cluster.onNodeDown((id, reason) =>
      this.told.push({ atMs: clock.now(), what: `down ${id} ${reason}` }),
    );
  }

  of<K extends ClusterEvent['type']>(type: K): { atMs: number; event: EventOf<K> }[] {
    return this.events.filter((entry): entry is { atMs: number; event: EventOf<K> } => {
      return entry.event.type === type;
    });
  }

  since(atMs: number): string[] {
    return this.told.filter((entry) => entry.atMs >= atMs).map(({ what }) => what);
  }
}

export async function stopAll(world: World, nodes: readonly VirtualNode[]): Promise<void> {
  world.network.heal();
  for (const { clock } of nodes) clock.thaw();
  const stopped = Promise.all(nodes.map(({ cluster }) => cluster.stop()));
  await world.advance(5_000);
  await stopped;
}

export const idOf = (letter: 'a' | 'b' | 'c', host: string) => `${letter}@${host}:4369`;
