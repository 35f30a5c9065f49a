/**
 * The public surface of `chartmesh/machine`: what the definition of a machine needs. Nothing here
 * imports Node.js, so a service and a browser can share one machine.
 */
export type { ReplyTo } from './actors/association/reply-to.ts';
export { reply } from './actors/refs/reply.ts';
