// The public surface of `chartmesh/web`.
export type { FirstState, Reason } from '../client/protocol.ts';
export type { Exposed, Shape } from '../client/shape.ts';
export { InvalidWebOptionError } from '../errors/web.ts';
export type { Caller } from './caller.ts';
export { type EventOptions, eventResponse, sendEvents } from './events.ts';
export { expose } from './expose.ts';
export type { Limits, WebOptions } from './options.ts';
export type { Creation, Facts, Rules } from './rules.ts';
export { toNode } from './to-node.ts';
export { type Handler, web } from './web.ts';
