/**
 * Programs for 0.7.0 that cause one of today's new warnings. Each must have the same outcome on both
 * builds, because a warning may report a risk but must not change what the program does.
 */
import { expect, test } from 'vitest';
import { resultsOf } from './outputs.ts';
import { describeRelease } from './release.ts';

const OLD = '0.7.0';

/**
 * `kindOf` is the code of a function that returns the kind's options for a node's name. `run` starts
 * with n1 running, and declares `outcome`.
 */
const withEntities = (kindOf: string, run: string) => `
import { defineKind, entities } from 'chartmesh/durable';
import { limit, sequence } from 'chartmesh/machine';
import { createSimulation } from 'chartmesh/testing';
import { createMachine, enqueueActions } from 'xstate';
const [codes, on] = [new Set(), {}];
const kindOf = ${kindOf};
const onStart = ({ name, cluster }) => {
  on[name] = entities(cluster, defineKind({ name: 'jobs', ...kindOf(name) }));
  cluster.events$.subscribe(({ type, code }) => type === 'entity.troubled' && codes.add(code));
};
const sim = createSimulation({ seed: 1, nodes: 2, onStart });
sim.start('n1');
await sim.advance(3_000);
${run}
const result = { outcome, codes: [...codes] };
`;

/** Sends `go` to an entity that has this transition for it. The outcome is the entity's state. */
const transition = (go: string) =>
  withEntities(
    `() => ({
      machine: createMachine({
        initial: 'open',
        states: { open: { on: { go: ${go}, expire: 'expired' } }, expired: {}, paid: {} },
      }),
    })`,
    `const job = await sim.settle(on.n1.create('a'));
    await sim.settle(job.ask({ type: 'go' }));
    const outcome = (await sim.settle(job.snapshot())).value;`,
  );

const CHANGING_CHECKPOINT = withEntities(
  `() => {
    const copy = ({ attempt, progress, report }) => {
      report((progress ?? 0) + 1);
      if (attempt <= 25) throw new Error('busy');
      return progress;
    };
    return { machine: sequence().step('copy', copy, { minDelayMs: 500, maxDelayMs: 500 }).done(({ copy }) => copy) };
  }`,
  `const job = await sim.settle(on.n1.create('a'));
  await sim.advance(20_000);
  const outcome = (await sim.settle(job.result())).value;`,
);

/** n2 joins n1, and both run ten jobs. The arguments are expressions of `name`, the node's name. */
const deploy = (limitName: string, feeds: string) =>
  withEntities(
    `(name) => ({
      feeds: ${feeds},
      machine: sequence()
        .step('send', ({ input }) => input.n, { limit: limit(${limitName}, { concurrency: 1 }) })
        .done(({ send }) => send),
    })`,
    `sim.start('n2');
    await sim.advance(10_000);
    const outcome = [];
    for (let n = 0; n < 10; n += 1) {
      const job = await sim.settle(on.n2.create('j' + n, { n }));
      outcome.push((await sim.settle(job.result())).value);
    }`,
  );
const TEN_RESULTS = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9];

/** n1 is the only seed. `run` starts the nodes, and declares `outcome`. */
const withNodes = (run: string) => `
import { createSimulation } from 'chartmesh/testing';
const codes = [];
const sim = createSimulation({
  seed: 1,
  nodes: ['n1', 'n2', 'n3'].map((name) => ({ name, seeds: ['n1'] })),
  config: { clusterSecret: 'the secret of these simulated nodes' },
  ports: ({ name }) => ({ warn: (_, code) => codes.push(name + ' ' + code) }),
});
${run}
const result = { outcome, codes };
`;

const WRONG_SECRET = withNodes(`
sim.start('n1');
sim.start('n2', { config: { clusterSecret: 'the secret of another cluster' } });
await sim.advance(30_000);
sim.start('n3');
await sim.advance(5_000);
const outcome = sim.node('n1').cluster.getConnectedNodes().map(({ id }) => id.split('@')[0]);
`);

const LONE_PUBLISHER = withNodes(`
sim.start('n2');
await sim.advance(100);
const { cluster } = sim.node('n2');
cluster.topic('prices').publish(3);
await sim.settle(cluster.stop());
const outcome = cluster.getStatus();
`);

describeRelease(OLD, 'a program that causes a new warning, on today’s build and on release', () => {
  test.each([
    [
      'a guard that returns a promise counts as true',
      transition("{ guard: () => Promise.resolve(false), target: 'paid' }"),
      'paid',
      'NOT_DURABLE',
    ],
    [
      'a delay with an unknown name in `enqueueActions` fires at once',
      transition(
        "{ actions: enqueueActions(({ enqueue }) => enqueue.raise({ type: 'expire' }, { delay: 'windwo' })) }",
      ),
      'expired',
      'NOT_DURABLE',
    ],
    [
      'a step that fails 25 times with a new checkpoint each time is retried until it succeeds',
      CHANGING_CHECKPOINT,
      25,
      'CHECKPOINT_ALWAYS_CHANGES',
    ],
    [
      'jobs finish during a deploy that renames their limit',
      deploy("'smtp-' + name", '[]'),
      TEN_RESULTS,
      'LIMITS_DIFFER',
    ],
    [
      'jobs finish during a deploy that adds a feed',
      deploy("'smtp'", "name === 'n2' ? ['search'] : []"),
      TEN_RESULTS,
      'FEEDS_DIFFER',
    ],
    [
      'the only seed accepts a node after it has refused one with another secret',
      WRONG_SECRET,
      ['n3'],
      'n1 CHARTMESH_SECRET_MISMATCH',
    ],
    [
      'a script whose seed is down publishes a message and stops without an error',
      LONE_PUBLISHER,
      'stopped',
      'n2 CHARTMESH_ALONE',
    ],
  ])('%s', (_, program, outcome, code) => {
    expect(resultsOf(OLD, program)).toEqual([
      { outcome, codes: expect.not.arrayContaining([code]) },
      { outcome, codes: expect.arrayContaining([code]) },
    ]);
  });
});
