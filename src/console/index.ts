// The public surface of `chartmesh/console`.
export { InvalidConsoleOptionError } from '../errors/console.ts';
export type { ConsoleUser } from './access/user.ts';
export { type ConsoleHandler, consoleHandler } from './handler.ts';
export type { ConsoleOptions } from './options.ts';
export type { ConsoleRight } from './protocol/views.ts';
export type { ConsoleCluster } from './views/world.ts';
