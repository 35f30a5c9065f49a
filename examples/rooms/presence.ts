import { Cluster, type Ref } from 'chartmesh';
import { catchError, combineLatest, map, of, switchMap } from 'rxjs';
import { fromTransition } from 'xstate';

export interface Visitor {
  readonly room: string;
  readonly user: string;
}

type Changed = { type: 'changed'; visitors: readonly Visitor[] };

const visitors = fromTransition((_: readonly Visitor[], event: Changed) => event.visitors, []);
const group = Cluster.actors.group<typeof visitors>('presence');

/** Starts the actor that lists the visitors of this node. */
export async function joinPresence(): Promise<Ref<Changed>> {
  Cluster.actors.behaviors.register('visitors', visitors);
  const own = await Cluster.actors.spawn<typeof visitors>('visitors');
  await group.join(own);
  return own;
}

const visitorsOf = (member: Ref<Changed>) =>
  (member as Ref<Changed, typeof visitors>).snapshots$.pipe(
    map(({ context }) => context ?? []),
    // The stream fails when its node is lost, and that node's sockets are lost with it.
    catchError(() => of([])),
  );

/** The visitors of all nodes. */
export const visitors$ = group.members$.pipe(
  switchMap((members) => combineLatest(members.map(visitorsOf))),
  map((lists) => lists.flat()),
);
