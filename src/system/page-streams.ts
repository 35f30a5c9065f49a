/**
 * Counts the event streams that the web handlers of this process have open, so that a shutdown can
 * recognize them. Node.js does not reveal the headers that a server passes to `writeHead`.
 */

/** The count is global, because the handler and the node may be in two copies of the package. */
const COUNT = Symbol.for('chartmesh.pageStreams');

export function openPageStreams(): number {
  return Reflect.get(globalThis, COUNT) ?? 0;
}

/** Pass 1 when a stream opens, and -1 when it ends. */
export function countPageStream(change: 1 | -1): void {
  Reflect.set(globalThis, COUNT, openPageStreams() + change);
}
