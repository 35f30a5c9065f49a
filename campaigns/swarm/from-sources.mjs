// What package.mjs loads, but from the sources. It is bundled with a planted bug.
export * as xstate from 'xstate';
export { connect } from '../../src/client/index.ts';
export { consoleHandler } from '../../src/console/index.ts';
export { check, debounced, defineKind, entities, limits } from '../../src/durable/index.ts';
export * from '../../src/machine.ts';
export { rooms } from '../../src/rooms/index.ts';
export { createSimulation, seededRandom } from '../../src/testing/index.ts';
export { expose, web } from '../../src/web/index.ts';

export const lacks = [];
