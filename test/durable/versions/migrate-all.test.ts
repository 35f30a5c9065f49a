/** `migrateAll` beside a running node, and the migrations that loading shares with it. */
import { describe, expect, test } from 'vitest';
import {
  assign,
  createActor,
  createMachine,
  enqueueActions,
  fromPromise,
  fromTransition,
  type MachineContext,
  spawnChild,
} from 'xstate';
import { check, entities, memoryStore, migrateAll } from '../../../src/durable/index.ts';
import { askEntity, reply } from '../../../src/machine.ts';
import { kindOf, linesOf } from './deploy.ts';
import { counterOf, counters, deployed, FIRST, rowsOf, SECOND } from './migrate-all.fixtures.ts';

describe('migrateAll', () => {
  test.each([
    ['an older', FIRST, SECOND, 'serves version 1, not 2'],
    ['a newer', SECOND, FIRST, 'serves version 2, not 1'],
  ])('refuses while a node serves %s version', async (_, served, given, cause) => {
    const deploy = await counters(1);
    await deploy.serve(served);
    await expect(deploy.migrate(given)).rejects.toMatchObject({
      reason: 'outdated',
      message: expect.stringMatching(`^The migration of counters failed: \\S+@\\S+ ${cause}$`),
      cause: { message: expect.stringContaining(cause) },
    });
    expect(await rowsOf(deploy)).toMatchObject([{ version: 1 }]);
  });

  test('refuses a node of another version that stalls within its lease', async () => {
    const deploy = await counters(1);
    const { sim } = deploy;
    sim.kill('n1');
    sim.start('n1', { config: { leaseMs: 20_000 } });
    await sim.advance(1_000);
    sim.freeze('n1');
    sim.clock.setTimeout(() => sim.thaw(), 8_000);
    await expect(deploy.migrate(SECOND)).rejects.toMatchObject({ reason: 'outdated' });
  });

  test('starts a new child machine and a new `askEntity`, whose work a node later runs once', async () => {
    const deploy = deployed();
    let greetings = 0;
    const clerk = createMachine(
      {
        entry: 'greet',
        initial: 'busy',
        states: { busy: { after: { 20: 'off' } }, off: { type: 'final' } },
      },
      { actions: { greet: () => (greetings += 1) } },
    );
    const add = { src: 'add', input: { key: 'k', payload: {} } };
    const open = { invoke: [{ src: 'clerk', onDone: 'late' }, add] };
    const machine = counterOf('n', open, { actors: { clerk, add: askEntity('counters', 'add') } });
    const desks = kindOf('desks', machine, { 1: { start: { actors: ['clerk', 'add'] } } });
    await deploy.serve(FIRST, kindOf('desks', counterOf('n')));
    await deploy.sim.settle(deploy.tell('desks', 'd', ['add']));
    deploy.kill();
    expect(await deploy.migrate(desks)).toMatchObject({ migrated: 1, findings: [] });
    expect(greetings).toBe(0);
    await deploy.serve(FIRST, desks);
    expect(greetings).toBe(1);
    expect(await deploy.state('desks', 'd')).toMatchObject({ value: 'late' });
    expect((await deploy.state('counters', 'k')).context).toEqual({ n: 1 });
  });

  test('leaves a halted entity halted, and an incompatible one untouched', async () => {
    const deploy = await counters(2);
    await deploy.sim.settle(deploy.tell('counters', 'k0', ['break']));
    await deploy.sim.settle(deploy.tell('counters', 'k1', ['add']));
    await deploy.sim.advance(100);
    deploy.kill();
    const context = (old: { n: number }) => (old.n === 2 ? JSON.parse('') : old);
    const report = await deploy.migrate(kindOf('counters', counterOf('n'), { 1: { context } }));
    expect(linesOf(report)).toEqual(['threw 1: k1']);
    expect(await rowsOf(deploy)).toMatchObject([
      { key: 'k1', version: 1, halted: null },
      { key: 'k0', version: 2, halted: expect.stringContaining('JSON'), due: null },
    ]);
  });

  test('keeps references to children, to other entities and to actors of nodes', async () => {
    const machineOf = (id: string) =>
      createMachine(
        {
          context: { child: null, others: [] },
          invoke: { src: 'tally', id },
          on: {
            meet: {
              actions: assign(({ event, self }) => ({
                child: self.getSnapshot().children[id],
                others: event.others,
              })),
            },
            greet: {
              actions: enqueueActions(({ enqueue, context }) => {
                for (const to of [context.child, ...context.others])
                  enqueue.sendTo(to, { type: 'add' });
              }),
            },
            look: { actions: reply(({ context }) => context.child.getSnapshot().context) },
          },
          types: { context: {} as MachineContext },
        },
        { actors: { tally: fromTransition((n: number) => n + 1, 0) } },
      );
    const deploy = deployed();
    const { sim } = deploy;
    await deploy.serve(FIRST, kindOf('hosts', machineOf('old')));
    const got: unknown[] = [];
    const listener = createActor(fromTransition((_, event) => got.push(event), 0)).start();
    const others = [deploy.of('counters').get('k'), sim.node('n1').cluster.actors.expose(listener)];
    await sim.settle(deploy.of('hosts').get('h').ask({ type: 'meet', others }));
    await sim.settle(deploy.of('hosts').stop());
    const second = kindOf('hosts', machineOf('new'), { 1: {} });
    expect(await deploy.migrate(second)).toMatchObject({ migrated: 1, findings: [] });
    const host = entities(sim.node('n1').cluster, second).get('h');
    await sim.settle(host.ask({ type: 'greet' }));
    await sim.advance(500);
    expect(await sim.settle(host.ask({ type: 'look' }))).toBe(1);
    expect((await deploy.state('counters', 'k')).context).toEqual({ n: 1 });
    expect(got).toEqual([{ type: 'add' }]);
  });
});

describe('migrations', () => {
  const never = fromPromise(() => new Promise(() => {}));

  test('a spawned child is not mistaken for a new invocation of its actor', async () => {
    const machineOf = (invoke: { src: string }[]) =>
      createMachine(
        { entry: spawnChild('job', { id: 'mine' }), on: { look: {} }, invoke },
        { actors: { job: never } },
      );
    const deploy = deployed();
    await deploy.serve(kindOf('jobs', machineOf([])));
    await deploy.sim.settle(deploy.tell('jobs', 'j', ['look']));
    expect(linesOf(await deploy.check(kindOf('jobs', machineOf([]))))).toEqual([]);
    expect(linesOf(await deploy.check(kindOf('jobs', machineOf([{ src: 'job' }]))))).toEqual([
      'not_started job: j',
    ]);
  });

  test('may be an object with a function for the context', async () => {
    const deploy = await counters(1);
    const migrate = { 1: { context: ({ n }: { n: number }) => ({ count: n }) } };
    await deploy.serve({ name: 'counters', machine: counterOf('count'), version: 2, migrate });
    await deploy.sim.settle(deploy.tell('counters', 'k0', ['add']));
    expect((await deploy.state('counters', 'k0')).context).toEqual({ count: 2 });
  });

  test.each([
    [{ state: {} }, 'migrate[1] has the unknown part "state"; did you mean "states"?'],
    [{ reschedule: 'next' }, 'migrate[1].reschedule must be a list of names of delays'],
    [{ states: { a: null } }, 'migrate[1].states.a must be the new path of the state'],
    [{ states: new Map() }, 'migrate[1].states must be a plain object'],
    [{ context: {} }, 'migrate[1].context must be a function'],
    [{ start: { delays: 'a' } }, 'migrate[1].start.delays must be a list of names'],
    [{ children: { a: { delays: { b: 5 } } } }, 'migrate[1].children.a.delays.b must be'],
  ])('refuse the invalid shape %j', (migration: object, message) => {
    expect(() => kindOf('a', counterOf('n'), { 1: migration })).toThrow(message);
  });
});

test('a late `stop` of an old handle does not stop the next version of the kind', async () => {
  const deploy = await counters(1);
  const { cluster } = deploy.sim.node('n1');
  const old = entities(cluster, FIRST);
  await deploy.sim.settle(old.stop());
  const next = entities(cluster, SECOND);
  await deploy.sim.settle(old.stop());
  expect(await deploy.outcome(next.get('k0').ask({ type: 'look' }))).toEqual({ count: 1 });
});

describe('check', () => {
  test('counts all entities, names ten, and writes nothing', async () => {
    const deploy = await counters(12);
    const before = deploy.sim.store.lastWriteAtMs;
    const report = await deploy.check(kindOf('counters', counterOf('n'), {}));
    expect(report).toMatchObject({ ok: false, total: 12, outdated: 12, migrated: 0 });
    expect(report.findings).toMatchObject([
      { count: 12, text: '12 have no migration from version 1 to 2', keys: { length: 10 } },
    ]);
    expect(deploy.sim.store.lastWriteAtMs).toBe(before);
  });

  test.each([check, migrateAll])('%o refuses wrong arguments', async (scan) => {
    const store = memoryStore();
    const call = (...args: unknown[]): Promise<unknown> => Reflect.apply(scan, undefined, args);
    await expect(call({ name: 'a' }, { store })).rejects.toThrow('must come from defineKind()');
    await expect(call(FIRST)).rejects.toThrow('store must be postgresStore(pool)');
    await expect(call(FIRST, { store, cluster: 'a' })).rejects.toThrow('unknown option "cluster"');
  });
});
