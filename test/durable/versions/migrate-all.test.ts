/** `migrateAll` beside a running node, and the migrations that loading shares with it. */
import { describe, expect, onTestFinished, test } from 'vitest';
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
import { fieldsOf } from '../../../src/fields.ts';
import { askEntity, reply, step } from '../../../src/machine.ts';
import { Deploy, kindOf, linesOf } from './deploy.ts';

function deployed(): Deploy {
  const deploy = new Deploy();
  onTestFinished(() => deploy.sim.dispose());
  return deploy;
}

const upTo = (count: number) => Array.from({ length: count }, (_, n) => `k${n}`);

const counterOf = (field: string, open: object = {}, implementations: object = {}) =>
  createMachine(
    {
      context: { [field]: 0 },
      initial: 'open',
      on: {
        add: {
          actions: assign(({ context }) => ({ [field]: Number(fieldsOf(context)[field]) + 1 })),
        },
        look: { actions: reply(({ context }) => context) },
        break: '.breaking',
      },
      states: {
        open,
        late: {},
        breaking: { after: { 10: { target: 'open', guard: () => JSON.parse('') } } },
      },
    },
    implementations,
  );

const FIRST = kindOf('counters', counterOf('n'));
const SECOND = kindOf('counters', counterOf('count'), {
  1: { context: ({ n }: { n: number }) => ({ count: n }) },
});

/** Creates `count` counters of version 1, each with the value 1. */
async function counters(count: number): Promise<Deploy> {
  const deploy = deployed();
  await deploy.serve(FIRST);
  await deploy.sim.settle(Promise.all(upTo(count).map((k) => deploy.tell('counters', k, ['add']))));
  await deploy.sim.advance(2_000);
  return deploy;
}

async function rowsOf({ sim }: Deploy) {
  const session = await sim.store.open('default', sim.clock);
  return sim.settle(session.list({ kind: 'counters', limit: 1_000 }));
}

describe('migrateAll', () => {
  test('loses no event of a node that writes the same entities', { tags: 'slow' }, async () => {
    const deploy = await counters(30);
    await deploy.serve(SECOND);
    const { sim } = deploy;
    sim.store.degrade({ latencyMs: { min: 1, max: 20 } });
    // Some events come before the read of the migration, some before its write, and some after.
    const adding = upTo(30).map(async (key, at) => {
      await new Promise<void>((resolve) => void sim.clock.setTimeout(resolve, at / 3));
      await deploy.tell('counters', key, ['add', 'add']);
    });
    const report = await deploy.migrate(SECOND);
    await sim.settle(Promise.all(adding));
    expect(report).toMatchObject({ ok: true, total: 30, outdated: 30 });
    expect(report.migrated).toBeGreaterThan(0);
    for (const key of upTo(30)) {
      expect((await deploy.state('counters', key)).context).toEqual({ count: 3 });
    }
    expect(await deploy.check(SECOND)).toMatchObject({ outdated: 0 });
  });

  test('may be aborted, and resumes when it is run again', { tags: 'slow' }, async () => {
    const deploy = await counters(250);
    const before = await rowsOf(deploy);
    deploy.kill();
    const stop = new AbortController();
    const stopped = deploy.migrate(SECOND, { signal: stop.signal, onProgress: () => stop.abort() });
    await expect(stopped).rejects.toMatchObject({ reason: 'cancelled' });
    expect(await deploy.migrate(SECOND)).toMatchObject({ total: 250, outdated: 50, migrated: 50 });
    expect(await deploy.migrate(SECOND)).toMatchObject({ total: 250, outdated: 0, migrated: 0 });
    expect(await rowsOf(deploy)).toEqual(before.map((row) => ({ ...row, version: 2 })));
    // No migration is needed any more.
    await deploy.serve(kindOf('counters', counterOf('count'), {}));
    expect((await deploy.state('counters', 'k249')).context).toEqual({ count: 1 });
  });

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

  test('starts new delays and steps of sleeping entities, without a call to them', {
    tags: 'slow',
  }, async () => {
    const deploy = await counters(2);
    const attempts: number[] = [];
    const audit = step(async ({ attempt }) => void attempts.push(attempt));
    const open = { after: { patience: 'late' }, invoke: { src: 'audit' } };
    const machine = counterOf('n', open, { delays: { patience: 20_000 }, actors: { audit } });
    const start = { delays: ['patience'], actors: ['audit'] };
    const kind = kindOf('counters', machine, { 1: { start } });
    await deploy.serve(kind);
    await deploy.migrate(kind);
    await deploy.sim.advance(19_900);
    expect(attempts).toEqual([1, 1]);
    expect(await rowsOf(deploy)).toMatchObject([{ state: 'open' }, { state: 'open' }]);
    await deploy.sim.advance(200);
    expect(await rowsOf(deploy)).toMatchObject([{ state: 'late' }, { state: 'late' }]);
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

  test('upgrade through several versions, and downgrade', { tags: 'slow' }, async () => {
    const inputs: unknown[] = [];
    const machineOf = (state: string, src: string) =>
      createMachine(
        { initial: state, on: { look: {} }, states: { [state]: { invoke: { src, input: 1 } } } },
        { actors: { [src]: fromPromise(({ input }) => new Promise(() => inputs.push(input))) } },
      );
    const deploy = deployed();
    await deploy.serve(kindOf('jobs', machineOf('a', 'x')));
    await deploy.sim.settle(deploy.tell('jobs', 'j', ['look']));
    const up = {
      1: { states: { a: 'b' }, actors: { x: 'y' }, inputs: { y: (n: number) => n + 10 } },
      2: { states: { b: 'c' }, actors: { y: 'z' }, inputs: { z: (n: number) => n * 2 } },
    };
    await deploy.serve(kindOf('jobs', machineOf('c', 'z'), up, 3));
    expect(linesOf(await deploy.check(kindOf('jobs', machineOf('b', 'y'), {}, 2)))).toEqual([
      'no_migration 3: j',
    ]);
    const down = { 3: { states: { c: 'b' }, actors: { z: 'y' } } };
    await deploy.serve(kindOf('jobs', machineOf('b', 'y'), down, 2));
    expect(inputs).toEqual([1, 22, 22]);
    expect(await deploy.state('jobs', 'j')).toMatchObject({ value: 'b' });
  });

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

  test('without `defineKind`, a removed delay is dropped and reported once', {
    tags: 'slow',
  }, async () => {
    const name = 'counters';
    const deploy = deployed();
    const waiting = counterOf(
      'n',
      { after: { patience: 'late' } },
      { delays: { patience: 60_000 } },
    );
    await deploy.serve({ name, machine: waiting });
    await deploy.sim.settle(deploy.tell(name, 'k', ['add']));
    for (let loads = 0; loads < 2; loads += 1) {
      await deploy.serve({ name, machine: counterOf('n') });
      // This loads the entity, and has no reason of its own for a write.
      await deploy.outcome(deploy.of(name).retry('k'));
    }
    expect(deploy.told).toEqual([
      expect.stringMatching(/^entity.troubled counters\/k: .*no delay 'patience'.* is dropped/),
    ]);
    expect(await rowsOf(deploy)).toMatchObject([{ state: 'open', due: null }]);
  });

  test('without `defineKind`, a migration may be an object, too', async () => {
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
