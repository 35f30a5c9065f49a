import type * as tls from 'node:tls';

/**
 * Loads `node:tls` at its first use, so that a node without TLS starts sooner. Unlike `import()`
 * this is synchronous, and unlike `require` it needs no support from a bundler.
 */
export function nodeTls(): typeof tls {
  return process.getBuiltinModule('node:tls');
}
