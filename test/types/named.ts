/** Programs can name the types of the values that they pass to the library or get from it. */
import {
  Cluster,
  type ClusterConfig,
  type Lifecycle,
  type PeerActor,
  type PhiOptions,
  type TroubleCode,
  type WarningCode,
} from 'chartmesh';
import {
  defineKind,
  type EventOf,
  entities,
  type HistoryPage,
  type StoreError,
  type StoreErrorReason,
} from 'chartmesh/durable';
import { type RoomCreateOptions, type RoomState, rooms } from 'chartmesh/rooms';
import { setup } from 'xstate';

const machine = setup({
  types: { context: {} as { cents: number }, events: {} as { type: 'pay' } },
}).createMachine({ context: { cents: 0 } });
const kind = defineKind({ name: 'orders', machine });

export const lifecycle: Lifecycle = Cluster.actor;
export const peer: PeerActor | undefined = Cluster.peerActor('a@127.0.0.1:4001');
export const configOf = (phiAccrual: PhiOptions): ClusterConfig => ({ nodeName: 'a', phiAccrual });
export const phi: PhiOptions = { threshold: 8 };
export const reasonOf = (error: StoreError): StoreErrorReason => error.reason;
export const historyOf = (page: HistoryPage) => entities(Cluster, kind).get('o-1').history(page);

export const warning: WarningCode = 'CHARTMESH_REFUSED';
export const trouble: TroubleCode = 'ACTION_REJECTED';
export const event: EventOf<typeof kind> = { type: 'pay' };
// @ts-expect-error the kind has no such event
export const misspelt: EventOf<typeof kind> = { type: 'pya' };

export async function centsOf(options: RoomCreateOptions): Promise<number | undefined> {
  const room = await rooms(Cluster, { name: 'games', machine }).create('g-1', undefined, options);
  const state: RoomState<typeof machine> | undefined = await room.snapshot();
  return state?.context.cents;
}
