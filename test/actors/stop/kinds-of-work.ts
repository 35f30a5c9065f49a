/** The kinds of work that a stop waits for, and the timeline of a stop with some of them. */
import { createMachine } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { sequence } from '../../../src/machine.ts';
import { rooms } from '../../../src/rooms/index.ts';
import { actorHandler, Client, meshTransport, message, Node } from '../../../src/sharding/index.ts';
import type { SimulatedNode, Simulation } from '../../../src/testing/index.ts';
import { outcomeOf, services, sleep } from '../../api/services.ts';

interface Site {
  readonly sim: Simulation;
  /** The node that stops. */
  readonly node: SimulatedNode;
  /** The other node, or the stopping one if it is alone. */
  readonly caller: SimulatedNode;
  note(what: string): void;
}

/** Prepares some work. The function that it resolves to starts the work, 20 ms before the stop. */
type Kind = (site: Site) => Promise<() => unknown>;

const PATIENT = { timeoutMs: 600_000 };
const SERVER = { init: () => 0, handleCall: () => [0, 0] as const, handleCast: () => 0 };

async function spawn({ sim, node, caller }: Site, name: string, behavior: never) {
  node.cluster.actors.behaviors.register(name, behavior);
  return sim.settle(caller.cluster.actors.spawn(name, { on: node.id }));
}

const call =
  (name: string, ms: number): Kind =>
  async ({ sim, node, caller, note }) => {
    await sim.settle(node.cluster.actors.serve(name, { run: () => sleep(node, ms) }));
    const service = caller.cluster.actors.service(name);
    return async () =>
      note(`${name} ${(await outcomeOf(service.ask('run', 0, PATIENT))) ?? 'answered'}`);
  };

/** A server behind a key, which takes 100 ms for each message. */
const keyed =
  (name: string, count: number): Kind =>
  async ({ sim, node, caller, note }) => {
    const server = {
      ...SERVER,
      handleCast: (_: unknown, handled: number) => sleep(node, 100).then(() => handled + 1),
      terminate: (_: unknown, handled: number) => note(`${name} closes after ${handled}`),
    };
    const transport = meshTransport(node.cluster, { name });
    const handler = actorHandler(() => server, { cacheSize: 9, clock: node.clock, onError() {} });
    const shards = new Node({ transport, numShards: 4, handler });
    shards.run().catch(() => {});
    await sim.settle(shards.started);
    const client = new Client({
      transport: caller === node ? transport : meshTransport(caller.cluster, { name }),
      numShards: 4,
    });
    return () => {
      for (let left = count; left > 0; left -= 1) client.key('a').notify(message('add'), {});
    };
  };

export const KINDS: Record<string, Kind> = {
  call: call('call', 6_000),
  hang: call('hang', 500_000),
  async handler(site) {
    const handle = () => sleep(site.node, 3_000).then(() => site.note('handler ends'));
    const ref = await spawn(site, 'handler', handle as never);
    return () => ref.send('go');
  },
  async burst(site) {
    let count = 0;
    const add = () => ++count === 300 && site.note('burst has arrived');
    const ref = await spawn(site, 'sink', add as never);
    site.sim.slowReceiver(site.node.name, 2_000_000);
    return () => {
      for (let left = 300; left > 0; left -= 1) ref.send('x'.repeat(10_000));
    };
  },
  async promise({ node, note }) {
    return () => node.cluster.waitUntil(sleep(node, 4_000).then(() => note('promise settles')));
  },
  async terminate(site) {
    const terminate = () => sleep(site.node, 400).then(() => site.note('terminate ends'));
    await spawn(site, 'buffer', { ...SERVER, terminate } as never);
    return () => {};
  },
  async room({ sim, node, note }) {
    const act = () => sleep(node, 2_500).then(() => note('action ends'));
    const machine = createMachine({ on: { act: { actions: act } } });
    const handles = sim.nodes.map(({ cluster }) => rooms(cluster, { name: 'games', machine }));
    await sim.advance(3_000);
    const keys = ['a', 'b', 'c', 'd'];
    const games = await sim.settle(Promise.all(keys.map((key) => handles[0]?.create(key))));
    return () => games.map((game) => game?.ask({ type: 'act' }).catch(() => {}));
  },
  async singleton({ sim, node, note }) {
    for (const each of sim.nodes.toSorted((other) => (other === node ? -1 : 1))) {
      const init = () => note(`singleton starts on ${each.name}`);
      const terminate = () => note(`singleton ends on ${each.name}`);
      each.cluster.actors.behaviors.register('desk', { ...SERVER, init, terminate } as never);
      await sim.settle(each.cluster.actors.singleton('desk'));
      await sim.advance(3_000);
    }
    return () => {};
  },
  async step({ sim, node, note }) {
    const handles = sim.nodes.map((each) => {
      const run = () => sleep(each, 3_500).then(() => each === node && note('step ends'));
      const kind = defineKind({ name: 'jobs', machine: sequence().step('run', run).done() });
      return entities(each.cluster, kind, { store: sim.store });
    });
    await sim.advance(5_000);
    // There are enough keys that each node gets one, however the shards are divided.
    return () => [...'abcdefghijkl'].map((key) => handles[0]?.create(key).catch(() => {}));
  },
  async stream({ sim, node, caller, note }) {
    async function* items() {
      for (const item of [1, 2]) yield sleep(node, 1_000).then(() => item);
    }
    await sim.settle(node.cluster.actors.serve('feed', { items }));
    const service = caller.cluster.actors.service('feed');
    const read = () => Array.fromAsync(service.stream('items', 0, PATIENT));
    return async () => note(`stream ${await outcomeOf(read())}`);
  },
  notifies: keyed('notifies', 15),
  flood: keyed('flood', 120),
};

/** Stops `n1` with the work, and returns what has happened, with the milliseconds since the stop. */
export async function timelineOf(kinds: readonly string[], nodes: number): Promise<string> {
  const { sim, warnings } = await services({ nodes, maxTraceLines: 1 });
  const [node, caller] = [sim.node('n1'), sim.node(`n${nodes}`)];
  const notes = new Set<string>();
  let since = Infinity;
  const note = (what: string) => {
    const ms = Math.round(sim.clock.now() - since);
    if (ms >= 0) notes.add(`${ms} ${what}`);
  };
  const starts = [];
  for (const kind of kinds) starts.push(await KINDS[kind]?.({ sim, node, caller, note }));
  await sim.advance(1_000);
  for (const start of starts) start?.();
  await sim.advance(20);
  since = sim.clock.now();
  let last: unknown;
  node.cluster.actor.subscribe(({ value }) => {
    const phase = typeof value === 'object' && 'stopping' in value ? value.stopping : value;
    if (phase !== last && ['handingOver', 'terminating', 'goodbye'].includes(`${phase}`))
      note(`${phase}`);
    last = phase;
  });
  await sim.settle(node.cluster.stop());
  note('stopped');
  sim.kill('n1');
  await sim.advance(100);
  const cutOff = warnings.map((text) => `warns ${text.match(/\((.*)\)/)?.[1]}`);
  return [...notes, ...cutOff].join('; ');
}
