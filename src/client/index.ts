// The public surface of `chartmesh/client`. It loads neither Node.js nor XState.
export { AskError } from './ask-error.ts';
export type { Readable } from './cell.ts';
export { type Client, connect } from './connect.ts';
export type { ConnectionState } from './connection.ts';
export type { AskOptions, EntityActor, SendOptions } from './entity.ts';
export type { FirstState, Reason } from './protocol.ts';
export type { ConnectOptions } from './server.ts';
export type { Exposed, Shape } from './shape.ts';
export type { EntitySnapshot } from './snapshot.ts';
