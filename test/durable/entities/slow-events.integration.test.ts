import { expect, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { LocalNode } from '../../support/local-node.ts';

test('an event that blocks the event loop for half a second is stored before the next event runs', async () => {
  const log: string[] = [];
  const machine = createMachine({
    types: { events: {} as { type: 'work'; ms: number } },
    on: {
      work: {
        actions: [
          assign(({ event }) => {
            log.push(`computed ${event.ms}`);
            Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, event.ms);
            return {};
          }),
          ({ event }) => void log.push(`stored ${event.ms}`),
        ],
      },
    },
  });
  const { cluster } = await LocalNode.start({ store: memoryStore() });
  const job = await entities(cluster, defineKind({ name: 'jobs', machine })).create('j');
  await Promise.all([0, 520, 1].map((ms) => job.ask({ type: 'work', ms })));
  expect(log.slice(-3)).toEqual(['stored 520', 'computed 1', 'stored 1']);
});
