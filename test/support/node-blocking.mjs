// A node whose export blocks the event loop, before or after its first `await`. The first attempt
// blocks until the file `release` exists. Arguments: a folder, and the options below as JSON.
import { existsSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { Cluster } from 'chartmesh';
import { defineKind, entities, sqliteStore } from 'chartmesh/durable';
import { step } from 'chartmesh/machine';
import { setup } from 'xstate';

const MAX_BLOCK_MS = 60_000;
const LOOK_MS = 20;

const folder = process.argv[2];
const { port, leaseMs, awaitsFirst, creates } = JSON.parse(process.argv[3]);
const say = (line) => writeSync(1, `${line}\n`);

const renderSheet = step(
  async ({ attempt }) => {
    if (awaitsFirst) await setImmediate();
    say(`attempt ${attempt}`);
    const cell = new Int32Array(new SharedArrayBuffer(4));
    for (let waitedMs = 0; attempt === 1 && waitedMs < MAX_BLOCK_MS; waitedMs += LOOK_MS) {
      if (existsSync(join(folder, 'release'))) break;
      Atomics.wait(cell, 0, 0, LOOK_MS);
    }
  },
  { timeoutMs: 2 * MAX_BLOCK_MS },
);

const machine = setup({ actors: { renderSheet } }).createMachine({
  initial: 'working',
  states: {
    working: { invoke: { src: 'renderSheet', onDone: 'done' } },
    done: { entry: () => say('done') },
  },
});

Cluster.events$.subscribe(({ type, entity, error }) => {
  if (type === 'entity.troubled') say(`${error.code} ${entity}: ${error.message}`);
});
await Cluster.start({ store: sqliteStore(join(folder, 'exports.db')), port, leaseMs });
const exports = entities(Cluster, defineKind({ name: 'exports', machine }));
await exports.started;
say('started');
if (creates) await exports.create('sheet', undefined, { timeoutMs: 2 * MAX_BLOCK_MS });
