import { expect, test } from 'vitest';
import { createActor, createMachine, setup } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { sequence, startEntity } from '../../../src/machine.ts';
import { explore } from '../../../src/testing/index.ts';
import { KindNode } from '../entities/kind-node.ts';

const mails = defineKind({
  name: 'mails',
  machine: createMachine({ context: ({ input }) => ({ input }) }),
});
const machine = setup({ types: { events: {} as { type: 'start'; starts: object } } }).createMachine(
  {
    on: { start: { actions: startEntity('mails', ({ event }) => event.starts) } },
  },
);
const orders = defineKind({ name: 'orders', machine, requireNames: true, input: () => undefined });

async function started() {
  const site = await KindNode.start([orders, mails]);
  const keys = async () =>
    (await site.sim.settle<{ key: string }[]>(site.of(mails).list())).map(({ key }) => key).sort();
  return { site, keys, start: (starts: unknown) => site.ask(orders, 'o', 'start', { starts }) };
}

test('each `startEntity` without a key creates a new entity, also after a crash', async () => {
  const { site, keys, start } = await started();
  await start([{ input: 1 }, { input: 1 }]);
  await site.crash();
  for (const starts of [[], {}]) await start(starts);
  expect(await keys()).toEqual(
    [1, 2, 3].map((number) => expect.stringMatching(`^o\\..{8}\\.${number}$`)),
  );
});

test('`startEntity` for an existing key does nothing with the same input, and becomes a dead letter with a different one', async () => {
  const { site, start } = await started();
  await site.create(mails, 'm', 1);
  await start([
    { key: 'm', input: 1 },
    { key: 'm', input: 2 },
  ]);
  expect(await site.letters()).toEqual(['mails/m exists']);
  expect(await site.snapshot(orders, 'o')).not.toHaveProperty('halted');
});

test.for([{ key: '' }, { key: 7 }, { key: 'a\0' }, { to: 'ada' }, { ifExists: 'replace' }, null])(
  'an invalid `startEntity` argument %j fails the whole event, and starts no entity',
  async (wrong) => {
    const { keys, start } = await started();
    expect(await start([{}, wrong])).toMatchObject({
      reason: 'threw',
      cause: { message: expect.stringContaining('startEntity("mails")') },
    });
    expect(await keys()).toEqual([]);
  },
);

test('a sequence starts entities with `start`, and finishes without waiting for them', async () => {
  const parts = sequence<{ to: string[] }>().start('tell', mails, ({ to }) =>
    to.map((key) => ({ key, input: key })),
  );
  const jobs = defineKind({ name: 'jobs', machine: parts.done() });
  const site = await KindNode.start([jobs, mails]);
  await site.create(jobs, 'j', { to: ['ada'] });
  expect([
    (await site.snapshot(jobs, 'j')).value,
    (await site.snapshot(mails, 'ada')).context,
  ]).toEqual(['done', { input: 'ada' }]);
});

test('in plain XState, a `startEntity` action does not fail the machine', () => {
  const actor = createActor(machine).start();
  actor.send({ type: 'start', starts: {} });
  expect(actor.getSnapshot().status).toBe('active');
});

test.for([
  ['keep', 'finished', 1],
  ['replaceFinished', 'running', 1],
  ['replaceFinished', 'finished', 2],
] as const)(
  "`startEntity` with `ifExists: '%s'` and the input 2 leaves a %s entity with the input %i",
  async ([ifExists, phase, n]) => {
    const machine = sequence<{ n: number }>().sleep('rest', 60_000).done();
    const jobs = defineKind({ name: 'mails', machine });
    const site = await KindNode.start([orders, jobs]);
    await site.create(jobs, 'm', { n: 1 });
    if (phase === 'finished') await site.sim.advance(61_000);
    await site.ask(orders, 'o', 'start', { starts: { key: 'm', input: { n: 2 }, ifExists } });
    expect((await site.snapshot(jobs, 'm')).context).toMatchObject({ input: { n } });
    expect(await site.letters()).toEqual([]);
  },
);

test("`explore` runs the entity that a sequence starts with `ifExists: 'replaceFinished'`", async () => {
  const job = sequence<{ n: number }>().step('run', ({ input }) => input.n);
  const jobs = defineKind({ name: 'jobs', machine: job.done() });
  const chain = sequence()
    .start('first', jobs, () => ({ key: 'j', input: { n: 1 } }))
    .sleep('rest', 3_600_000)
    .start('second', jobs, () => ({ key: 'j', input: { n: 2 }, ifExists: 'replaceFinished' }));
  const chains = defineKind({ name: 'chains', machine: chain.done() });
  const results = new Set();
  await explore(
    {
      kinds: [chains, jobs],
      steps: { run: ({ input }) => input.n },
      start: ({ of }) => of(chains).create('c'),
      atEnd: { noted: ({ state }) => results.add(state(jobs, 'j')?.context.results.run).size > 0 },
    },
    { faults: 0 },
  );
  expect([...results]).toEqual([2]);
});
