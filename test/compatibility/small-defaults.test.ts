/**
 * The programs for 0.6.0 that are most likely to be broken by the later changes in counts, rooms,
 * inspection and the console.
 */
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { folderOf } from './member.ts';
import { describeRelease } from './release.ts';

const OLD = '0.6.0';
const START = `
import { consoleHandler } from 'chartmesh/console';
import { defineKind, entities } from 'chartmesh/durable';
import { rooms } from 'chartmesh/sharding';
import { createSimulation } from 'chartmesh/testing';
import { assign, createMachine, fromPromise, setup, spawnChild } from 'xstate';
const inspected = [];
const sim = createSimulation({ nodes: 2, config: { inspect: (event) => inspected.push(event) } });
sim.start();
await sim.waitForConvergence();
const [a, b] = sim.nodes.map(({ cluster }) => cluster);
const kind = defineKind({ name: 'tickets', machine: createMachine({ initial: 'open', states: { open: {} } }) });
`;

const COUNT = `
await sim.settle(entities(b, kind).create('t'));
const tickets = entities(a, { name: 'tickets' }, { store: sim.store });
const result = [await sim.settle(tickets.count({ in: 'open' }))];
await sim.settle(b.stop());
result.push(await sim.settle(tickets.count({})));
`;

const UNNAMED_CHILDREN = `
const result = [];
const notify = fromPromise(async ({ input, signal }) => {
  await new Promise((done) => sim.clock.setTimeout(done, 100));
  if (!signal.aborted) result.push(input);
});
const machine = setup({ actors: { notify } }).createMachine({
  initial: 'playing',
  states: {
    playing: { on: { tell: { actions: spawnChild('notify', { input: ({ event }) => event.to }) }, end: 'over' } },
    over: { type: 'final' },
  },
});
const room = await sim.settle(rooms(a, { name: 'games', machine }).create('g'));
for (const to of ['ann', 'bob']) await sim.settle(room.ask({ type: 'tell', to }));
await sim.advance(200);
await sim.settle(room.ask({ type: 'end' }));
`;

const INSPECTOR = `
await sim.settle(entities(b, kind).create('t'));
const logged = inspected.map((event) => JSON.parse(JSON.stringify(event)));
const result = logged.some(({ snapshot }) => snapshot?.value?.connected === 'alive');
`;

const SPAWNED_LOGIC = `
const bot = createMachine({ initial: 'idle', states: { idle: { on: { go: 'busy' } }, busy: {} } });
const machine = setup({ actors: { bot } }).createMachine({
  on: {
    add: { actions: [assign({ first: ({ spawn }) => spawn(bot) }), spawnChild('bot')] },
    go: { actions: ({ self }) => {
      for (const child of Object.values(self.getSnapshot().children)) {
        child.send({ type: 'go' });
        result.push(child.getSnapshot().value);
      }
    } },
  },
});
const result = [];
const room = await sim.settle(rooms(a, { name: 'games', machine }).create('g'));
for (const type of ['add', 'go']) await sim.settle(room.ask({ type }));
`;

const FOUND_BY_LOGIC = `
const bot = createMachine({});
const machine = setup({ actors: { bot } }).createMachine({
  on: {
    add: { actions: assign({ first: ({ spawn }) => spawn(bot) }) },
    look: { actions: ({ context }) => result.push(context.first.src === bot) },
  },
});
const result = [];
const room = await sim.settle(rooms(a, { name: 'games', machine }).create('g'));
for (const type of ['add', 'look']) await sim.settle(room.ask({ type }));
`;

const CONSOLE = `
const handler = consoleHandler(a, { basePath: '/ops', user: (_, kinds) => ({ id: 'ann', may: [], kinds }) });
const overview = async (kinds) => {
  const request = new Request('http://localhost/ops/api/overview', { headers: { 'sec-fetch-site': 'same-origin' } });
  return (await (await sim.settle(handler(request, kinds))).json()).view;
};
`;

const EMPTY_OVERVIEW = `${CONSOLE}
const { problems, machines } = await overview();
const result = [{ problems, machines }, await overview(['tickets'])];
`;
const EMPTY = { problems: [], machines: [] };

/**
 * Reads the overview of six kinds, which is more than the console counts concurrently. Each count
 * takes `countMs`.
 */
const overviewOfKinds = (countMs: number) => `${CONSOLE}
const changed = (target, changes) => new Proxy(target, {
  get: (_, name) => changes[name] ?? target[name]?.bind?.(target) ?? target[name],
});
const store = changed(sim.store, {
  async open(...args) {
    const session = await sim.store.open(...args);
    const wait = () => new Promise((done) => sim.clock.setTimeout(done, ${countMs}));
    return changed(session, { count: (...query) => wait().then(() => session.count(...query)) });
  },
});
for (const name of 'abcdef')
  await sim.settle(entities(b, defineKind({ name, machine: kind.machine }), { store }).create('t'));
const { problems, machines } = await overview();
const result = [problems.length > 0, machines.map(({ total }) => total)];
`;

describeRelease(OLD, 'a program of release', () => {
  test.each([
    ['counts with and without a worker', COUNT, [1, 1]],
    ['notifies players from children without ids', UNNAMED_CHILDREN, ['ann', 'bob']],
    ['logs all inspection events as JSON', INSPECTOR, true],
    ['sends to all children of a room', SPAWNED_LOGIC, ['busy', 'busy']],
    ['recognises a child by its logic', FOUND_BY_LOGIC, [true]],
    ['reads an empty overview, also as a user of one kind', EMPTY_OVERVIEW, [EMPTY, EMPTY]],
    ['reads all counts from its first overview', overviewOfKinds(50), [false, Array(6).fill(1)]],
    ['finds a silent store in the overview', overviewOfKinds(600_000), [true, Array(6).fill(null)]],
  ])('that %s has the same result on today’s build', (_, program, expected) => {
    const args = [
      '--input-type=module',
      '-e',
      `${START}${program}console.log(JSON.stringify(result));`,
    ];
    const results = ([OLD, 'today'] as const).map((build) =>
      JSON.parse(
        execFileSync(process.execPath, args, {
          cwd: folderOf(build),
          encoding: 'utf8',
          timeout: 60_000,
        }),
      ),
    );
    expect(results).toEqual([expected, expected]);
  });
});
