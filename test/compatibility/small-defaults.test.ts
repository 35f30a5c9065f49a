/** Programs of 0.6.0 that are nearest to the changes in counts, unnamed children and inspection. */
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { folderOf } from './member.ts';
import { describeRelease } from './release.ts';

const OLD = '7119e738';
const START = `
import { defineKind, entities } from 'chartmesh/durable';
import { rooms } from 'chartmesh/sharding';
import { createSimulation } from 'chartmesh/testing';
import { createMachine, fromPromise, setup, spawnChild } from 'xstate';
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

describeRelease(OLD, 'a program of release', () => {
  test.each([
    ['counts with and without a worker', COUNT, [1, 1]],
    ['notifies players from children without ids', UNNAMED_CHILDREN, ['ann', 'bob']],
    ['logs all inspection events as JSON', INSPECTOR, true],
  ])('that %s has the same result today', (_, program, expected) => {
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
