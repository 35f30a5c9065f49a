// The kind of new-events.mjs. Release N of its machine takes the events `scan1` to `scanN`.
import { assign, setup } from 'xstate';
import { defineKind } from '../../dist/durable/index.js';
import { step } from '../../dist/machine.js';

/** Attempts keep the shards on their nodes for a while, so that events have to wait. */
const track = step(() => new Promise((resolve) => setTimeout(resolve, 700)));
const note = assign({ log: ({ context, event }) => [...context.log, event.number] });

/** Release 2 also adds a state, and release 3 raises the version. */
export function parcelKind(release) {
  const scans = Array.from({ length: release }, (_, at) => [`scan${at + 1}`, { actions: 'note' }]);
  const machine = setup({ actors: { track }, actions: { note } }).createMachine({
    context: { log: [] },
    type: 'parallel',
    on: Object.fromEntries(scans),
    states: {
      tracking: {
        initial: 'calling',
        states: {
          calling: { invoke: { id: 'track', src: 'track', onDone: 'waiting' } },
          waiting: { after: { 300: 'calling' } },
        },
      },
      customs: {
        initial: 'open',
        states:
          release === 1
            ? { open: {} }
            : { open: { on: { scan2: { target: 'held', actions: 'note' } } }, held: {} },
      },
    },
  });
  return defineKind({
    name: 'parcels',
    machine,
    ...(release > 2 && { version: 2, migrate: { 1: {} } }),
  });
}
