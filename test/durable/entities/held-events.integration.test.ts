/**
 * During a rolling deploy, an event that only the new machine accepts waits until a new node owns
 * the entity.
 */
import { expect, onTestFinished, test, vi } from 'vitest';
import { assign, sendTo } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { HandOver } from '../../../src/durable/ownership/hand-over.ts';
import { entity, reply, step } from '../../../src/machine.ts';
import { deployOf, each } from './deploy.ts';
import { machineWith } from './kind-node.ts';

const log = (word?: string) => ({
  actions: assign(({ context, event }) => ({ log: [...context.log, word ?? event.type] })) as never,
});
const logs = (...words: string[]) => each({ context: { log: words } });

/**
 * The old and new machines log the event types in `old` and `next`. A step that takes `busyMs`
 * keeps their shards from moving.
 */
function deploy({
  old = ['ship'],
  next = ['ship', 'hold'],
  busyMs = 0,
  version = 1,
  defer = [] as string[],
}) {
  return deployOf((isNew, clock) => {
    const work = step(
      ({ signal }) =>
        new Promise<void>((resolve) => {
          const timer = clock.setTimeout(resolve, busyMs);
          signal.addEventListener('abort', () => clock.clearTimeout(timer));
        }),
      {
        timeoutMs: 1e6,
      },
    );
    const machine = machineWith(
      { work },
      {
        context: { log: [] },
        ...(busyMs > 0 && { invoke: { src: 'work', onDone: log('worked') } }),
        after: { 20000: log('deadline') },
        on: {
          ...Object.fromEntries((isNew ? next : old).map((type) => [type, log()])),
          who: { actions: reply(() => (isNew ? 'new' : 'old')) as never },
          relay: { actions: sendTo(({ event }) => entity('orders', event.to), { type: 'hold' }) },
        },
        initial: 'open',
        states: { open: { meta: { defer: isNew ? defer : [] } } },
      },
    );
    return defineKind({
      name: 'orders',
      machine,
      handOverMs: 10_000,
      ...(isNew && version > 1 && { version: 2, migrate: { 1: {} } }),
    });
  });
}

type Deploy = Awaited<ReturnType<typeof deploy>>;
const owners = async ({ ask }: Deploy, node = 'old2') =>
  [...new Set(await ask(node, 'who'))].sort();

async function shardsOf({ sim }: Deploy) {
  const session = await sim.settle(sim.store.open('default', sim.node('new1').clock));
  return sim.settle(session.shards());
}

test.for(['post', 'ask', 'message'] as const)(
  'a %s with an event that only the new machine accepts waits until the kind has moved to the new node',
  async (way) => {
    const site = await deploy({});
    await site.start('new1');
    if (way !== 'message') await site[way]('new1', 'hold');
    else await site.all((to) => site.on('new1').get('o-0').post({ type: 'relay', to }));
    await site.sim.advance(3_000);
    expect(await site.states('new1')).toMatchObject(logs('hold'));
    expect(site.warnings.sort()).toEqual(['old1 NEW_EVENT', 'old2 NEW_EVENT']);
    expect([await site.letters('new1'), await owners(site)]).toEqual([[], ['new']]);
  },
);

test('a single new event moves the kind away from all old nodes, even if the node that received it stops', async () => {
  const site = await deploy({});
  await site.start('new1');
  await site.sim.settle(
    site
      .on('new1')
      .get('o-5')
      .ask({ type: 'hold' } as never),
  );
  expect(site.warnings).toHaveLength(1);
  await site.stop(String(site.warnings[0]?.split(' ')[0]));
  await site.sim.advance(3_000);
  expect(new Set((await shardsOf(site)).map(({ life }) => life)).size).toBe(1);
});

test('an event type that no node lists explicitly is refused immediately, and the kind stays on the old nodes', async () => {
  const site = await deploy({ next: ['ship', 'hold', 'note.*'], busyMs: 8_000 });
  await site.start('new1');
  await site.sim.advance(1_000);
  const now = site.sim.clock.now();
  for (const type of ['hlod', 'note.added'])
    expect(await site.ask('new1', type)).toMatchObject(each({ reason: 'no_transition' }));
  expect(site.sim.clock.now() - now).toBeLessThan(150);
  await site.sim.advance(10_000);
  expect([await owners(site), site.warnings]).toEqual([expect.arrayContaining(['old']), []]);
});

test('a new event type runs on the old node if the old machine has a wildcard transition', async () => {
  const site = await deploy({ old: ['*'], next: ['*', 'hold'] });
  await site.start('new1');
  await site.ask('new1', 'hold');
  expect([await site.states('new1'), site.warnings]).toMatchObject([logs('hold'), []]);
});

test('an event type that the new machine names only in `meta.defer` also moves the kind to the new node', async () => {
  const site = await deploy({ next: ['ship', 'note.*'], defer: ['note.added'] });
  await site.start('new1');
  await site.post('new1', 'note.added');
  await site.sim.advance(3_000);
  expect([await site.letters('new1'), await owners(site)]).toEqual([[], ['new']]);
});

test.for([1, 2])(
  'while a new event waits for the new node, a running step finishes first, and later posts and timers keep their order (version %i)',
  async (version) => {
    const site = await deploy({ busyMs: 25_000, version });
    await site.start('new1');
    for (const type of ['hold', 'ship']) await site.post('new1', type);
    const [late] = await site.ask('new1', 'who');
    expect(late).toMatchObject({
      reason: 'timeout',
      cause: { message: expect.stringContaining('"hold" waits') },
    });
    await site.sim.advance(25_000);
    expect(await site.states('new1')).toMatchObject(logs('worked', 'hold', 'ship', 'deadline'));
  },
);

test.for([
  [0, 'new', 2_000],
  [25_000, 'old', 5_500],
] as const)(
  '`started` of a higher version resolves when the node has its shards, or after 5 s at the latest',
  async ([busyMs, owner, ms]) => {
    const site = await deploy({ version: 2, busyMs });
    const now = site.sim.clock.now();
    await site.start('new1');
    expect(site.sim.clock.now() - now).toBeLessThan(ms);
    expect(await owners(site, 'new1')).toEqual([owner]);
  },
);

test('a post with a new event still runs if a long attempt delays the move to the new node by over five minutes', async () => {
  const site = await deploy({ busyMs: 400_000 });
  await site.start('new1');
  await site.post('new1', 'hold');
  await site.sim.advance(405_000);
  expect(await site.letters('new1')).toEqual([]);
  expect(await site.states('new1')).toMatchObject(logs('worked', 'hold', 'deadline'));
});

test('a post with a new event becomes a dead letter after five minutes if the move to the new node fails', async () => {
  const site = await deploy({});
  const move = vi.spyOn(HandOver.prototype, 'send').mockImplementation(() => {});
  onTestFinished(() => move.mockRestore());
  await site.start('new1');
  await site.post('new1', 'hold');
  await site.sim.advance(295_000);
  expect(await site.letters('new1')).toEqual([]);
  await site.sim.advance(10_000);
  expect(await site.letters('new1')).toEqual(each('no_transition'));
});

test.for(['crash', 'stop'])(
  'after a %s of the only new node, new events wait until it has restarted',
  async (end) => {
    const site = await deploy({});
    await site.start('new1');
    await site.sim.advance(2_000);
    if (end === 'stop') await site.stop('new1');
    else site.sim.kill('new1', { power: false });
    await site.sim.advance(5_000);
    await site.post('old1', 'hold');
    await site.sim.advance(40_000);
    await site.start('new1');
    await site.sim.advance(5_000);
    expect(await site.states('new1')).toMatchObject(logs('hold', 'deadline'));
  },
);

test('after a rollback, the old nodes serve all shards, and the waiting new events become dead letters', async () => {
  const site = await deploy({ busyMs: 10_000 });
  await site.start('new1');
  for (const type of ['hold', 'ship']) await site.post('new1', type);
  await site.sim.advance(2_000);
  await site.stop('new1');
  await site.sim.advance(63_000);
  expect(await site.letters('old1')).toEqual(each('no_transition'));
  expect(await site.states('old1')).toMatchObject(logs('worked', 'ship', 'deadline'));
  const many = Array.from({ length: 100 }, (_, at) => site.on('old1').create(`n-${at}`, undefined));
  expect(await site.sim.settle(Promise.all(many))).toHaveLength(100);
});

test('an event type that a deploy has removed is refused immediately once the old nodes have stopped', async () => {
  const site = await deploy({ old: ['ship', 'hold'], next: ['ship'] });
  await site.start('new1');
  await site.sim.advance(2_000);
  await site.ask('old1', 'hold');
  await site.finish();
  expect(await site.ask('new1', 'hold')).toMatchObject(each({ reason: 'no_transition' }));
});

test('after an event is renamed, the kind moves to the new machine and never back, even if an old node restarts', async () => {
  const site = await deploy({ old: ['pause'], next: ['hold'] });
  await site.start('new1');
  await site.stop('old2');
  await site.start('old2');
  await site.sim.advance(2_000);
  await site.ask('new1', 'hold');
  await site.sim.advance(2_000);
  expect(await site.ask('old1', 'pause')).toMatchObject(each({ reason: 'no_transition' }));
  expect([await site.states('new1'), await owners(site)]).toMatchObject([logs('hold'), ['new']]);
});

test('a node that joins during a stop hands no shard back to the stopping node', async () => {
  const site = await deploy({ busyMs: 10_000 });
  const stopped = site.sim.node('old1').cluster.stop();
  await site.sim.advance(1_000);
  await site.start('new1');
  await site.sim.settle(stopped);
  const epochs = (await shardsOf(site)).map(({ epoch }) => epoch);
  expect(Math.max(...epochs)).toBeLessThanOrEqual(4);
});

test('an ask also waits for the new node if the old machine cannot read the entity', async () => {
  const site = await deployOf((isNew) => {
    const next = { open: { on: { hold: 'held' } }, held: { on: { release: 'open' } } };
    const states = isNew ? next : { open: {} };
    return defineKind({ name: 'orders', machine: machineWith({}, { initial: 'open', states }) });
  });
  await site.start('new1');
  await site.ask('new1', 'hold');
  await site.stop('new1');
  await site.sim.advance(1_000);
  await site.start('new1');
  expect(await site.ask('new1', 'release')).toEqual(each(undefined));
});
