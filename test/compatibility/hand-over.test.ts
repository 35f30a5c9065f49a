/**
 * Programs that work on 0.5.0 must keep working. These are the ones most likely to be broken by the
 * waits and warnings that `handOver` has today.
 */
import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { releaseFolder } from '../../harness/release.mjs';
import { describeRelease } from './release.ts';

const OLD = '0.5.0';
const PRELUDE = `
import { cron, reply, startEntity } from 'chartmesh/machine';
import { actorHandler, Client, meshTransport, message, Node, withTtl } from 'chartmesh/sharding';
import { createSimulation } from 'chartmesh/testing';
import { assign, createMachine } from 'xstate';

const count = assign({ n: ({ context }) => context.n + 1 });
const on = {
  add: { actions: [count, reply(({ context }) => context.n)] },
  bad: { actions: assign(() => JSON.parse('')) },
};
const counter = (more) =>
  createMachine({ id: 'c', context: { n: 0 }, on, ...more }, { delays: { next: cron('0 0 1 7 *', 'UTC') } });
const sim = createSimulation({ nodes: 4, config, network: { latencyMs: { min: 5, max: 5 } } });
sim.start();
await sim.waitForConvergence();
const partsOf = ({ cluster, clock }) => ({ transport: meshTransport(cluster), numShards: 16, clock });
const client = new Client(partsOf(sim.node('n1')));
const keys = Array.from({ length: 20 }, (_, at) => 'k' + at);

async function serve(names, machine = counter(), handOver = true) {
  for (const node of names.map((name) => sim.node(name))) {
    const handler = actorHandler(() => machine, { clock: node.clock, handOver });
    new Node({ ...partsOf(node), handler }).run().catch(() => {});
    await sim.advance(500);
  }
}
async function askAll(type, options = {}) {
  const ask = (key) => client.key(key).request(message(type), {}, options).catch(({ code }) => code);
  return [...new Set(await sim.settle(Promise.all(keys.map(ask))))];
}
async function secondsToStop(name) {
  const began = sim.clock.now();
  await sim.settle(sim.node(name).cluster.stop());
  return Math.round((sim.clock.now() - began) / 1000);
}
`;

const afterCrash = (options: string) => `
  await serve(['n2', 'n3']);
  sim.kill('n2');
  await sim.advance(50);
  return askAll('add', ${options});`;

const besideStall = (handOver: boolean) => `
  await serve(['n2', 'n3'], counter(), ${handOver});
  await askAll('add');
  sim.freeze('n3');
  return secondsToStop('n2');`;

const PROGRAMS: readonly [name: string, body: string, result: unknown, config?: object][] = [
  ['answer within a short timeout after a crash', afterCrash('{ timeoutMs: 300 }'), [1]],
  ['answer within a short TTL after a crash', afterCrash('withTtl(300)'), [1]],
  ...['n2', 'n4'].map((name): [string, string, unknown] => [
    `apply 30,000 notifications after a crash of ${name}, and a stop`,
    `await serve(['n2', 'n3']);
    sim.kill('${name}');
    await sim.advance(50);
    if ('${name}' !== 'n2') await secondsToStop('n2');
    for (let at = 1; at <= 1500; at += 1) {
      for (const key of keys) client.key(key).notify(message('add'), {});
      if (at % 25 === 0) await sim.advance(25);
    }
    return askAll('add');`,
    [1501],
  ]),
  [
    'answer after a crash although the last node stops soon',
    `sim.clock.setTimeout(() => sim.node('n3').cluster.stop(), 1550); ${afterCrash('{}')}`,
    [1],
  ],
  [
    'answer for new keys while a node is frozen in its stop',
    `await serve(['n2', 'n3']);
    sim.node('n2').cluster.stop();
    await sim.advance(7);
    sim.freeze('n2');
    return askAll('add', { timeoutMs: 2500 });`,
    [1],
  ],
  [
    'answer for new keys while a node joins beside a frozen one',
    `await serve(['n3']);
    const node = sim.node('n2');
    const handler = actorHandler(() => counter(), { clock: node.clock, handOver: true });
    const joining = new Node({ ...partsOf(node), handler });
    sim.freeze('n3');
    joining.run().catch(() => {});
    await sim.advance(2500);
    sim.clock.setTimeout(() => sim.thaw(), 4000);
    return askAll('add');`,
    [1],
  ],
  [
    'move the states of a short stop that follows a crash',
    `await serve(['n2', 'n3']);
    await askAll('add');
    sim.kill('n4');
    await sim.advance(50);
    return [await secondsToStop('n2'), await askAll('add', { timeoutMs: 300 })];`,
    [0, [2]],
    { leaveTimeoutMs: 500 },
  ],
  [
    'stop a healthy node at once',
    `await serve(['n2', 'n3']);
    await askAll('add');
    return [await secondsToStop('n2'), await askAll('add')];`,
    [0, [2]],
  ],
  ['keep leaveTimeoutMs beside a stalled node', besideStall(true), 2, { leaveTimeoutMs: 1_000 }],
  ['stop as soon without handOver', besideStall(false), 4],
  [
    'keep a state with a cron, and start neither an added delay nor an entity',
    `const base = { entry: startEntity('parcels', () => ({})), after: { next: { actions: count } } };
    await serve(['n2'], counter(base));
    await askAll('add');
    await serve(['n3'], counter({ ...base, after: { ...base.after, 100: { actions: count } } }));
    await secondsToStop('n2');
    await sim.advance(1000);
    return askAll('add');`,
    [2],
  ],
  [
    'restart a machine and a singleton that have thrown, and fail a spawned actor',
    `await serve(['n2']);
    const { actors } = sim.node('n2').cluster;
    actors.behaviors.register('c', counter());
    const clerk = await sim.settle(actors.singleton('c'));
    const ask = (ref, type) => sim.settle(ref.ask({ type }).catch(({ reason }) => reason));
    const spawned = await sim.settle(actors.spawn('c'));
    const failed = [await askAll('bad'), await ask(clerk, 'bad'), await ask(spawned, 'bad')];
    return [...failed, await askAll('add'), await ask(clerk, 'add')];`,
    [['ACTOR_ENDED'], 'failed', 'failed', [1], 1],
  ],
];

describeRelease(OLD, 'keyed actors with `handOver`, on release', () => {
  test.for(PROGRAMS)(
    'and on today’s build, give the same result when they must %s',
    ([, body, result, config = {}]) => {
      const program = `const config = ${JSON.stringify(config)}; ${PRELUDE}
      console.log(JSON.stringify(await (async () => { ${body} })()));`;
      for (const cwd of [releaseFolder(OLD), '.']) {
        const args = ['--input-type=module', '--eval', program];
        const run = spawnSync(process.execPath, args, { cwd, encoding: 'utf8' });
        const expected = [0, `${JSON.stringify(result)}\n`];
        expect.soft([run.status, run.stdout], `${cwd}: ${run.stderr}`).toEqual(expected);
      }
    },
  );
});
