// A worker of the benchmark. It has one kind of empty jobs for each limit.
import pg from 'pg';
import { defineKind, entities } from '../../dist/durable/index.js';
import { limit, sequence } from '../../dist/machine.js';
import { runCommands } from '../durable/commands.mjs';
import { LocalCluster, postgresStore, systemPorts } from '../support/build.mjs';

const handles = {};
let calls = 0;

runCommands({
  async start(config, postgres, limits) {
    const cluster = new LocalCluster({ ...systemPorts(), allowPortZero: true });
    await cluster.start({ ...config, store: postgresStore(new pg.Pool(postgres)) });
    for (const [name, options] of Object.entries(limits)) {
      const machine = sequence()
        .step('work', () => void calls++, { limit: limit(name, options) })
        .done();
      handles[name] = entities(cluster, defineKind({ name, machine }));
    }
    await Promise.all(Object.values(handles).map(({ started }) => started));
  },
  async add(name, prefix, length) {
    await Promise.all(Array.from({ length }, (_, n) => handles[name].create(`${prefix}-${n}`, {})));
  },
  calls: () => calls,
  cpuMs() {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1_000;
  },
});
