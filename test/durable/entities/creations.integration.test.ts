/** Creations through the inbox, and `ifExists: 'replaceFinished'`. */

import { describe, expect, onTestFinished, test } from 'vitest';
import { assign, createMachine, setup } from 'xstate';
import {
  type CreateOptions,
  defineKind,
  type EntityStore,
  entities,
  postgresStore,
  sqliteStore,
} from '../../../src/durable/index.ts';
import { openDatabase } from '../../../src/durable/store/sqlite/driver.ts';
import { reply, runEntity } from '../../../src/machine.ts';
import { LocalNode } from '../../support/local-node.ts';
import { describePostgres } from '../../support/postgres-server.ts';
import { newFile } from '../../support/sqlite.ts';
import { usePostgres } from '../store/postgres/lab.ts';
import { EntityNodes } from './entity-nodes.ts';
import { KindNode } from './kind-node.ts';

const REPLACE = { ifExists: 'replaceFinished' };

const machine = createMachine({
  context: ({ input }) => ({ input, seen: 0 }),
  initial: 'open',
  states: {
    open: {
      always: { guard: ({ context }) => context.input === 'brief', target: 'closed' },
      on: {
        see: { actions: assign({ seen: ({ context }) => context.seen + 1 }) },
        look: { actions: reply(({ context }) => context.input) },
        close: 'closed',
      },
    },
    closed: { type: 'final' },
  },
  output: ({ context }) => context.input,
});
const jobs = defineKind({ name: 'jobs', machine, history: { keepMs: 1e9 } });

interface Database {
  readonly store: EntityStore;
  readonly tx: CreateOptions['tx'];
  run(sql: string): unknown;
}

function testRealStore(open: () => Promise<Database>): void {
  async function served(options: object = {}) {
    const { store, tx, run } = await open();
    const { cluster } = await LocalNode.start({ nodeName: 'a', store });
    const kind = defineKind({ name: 'jobs', machine, history: { keepMs: 1e9 }, ...options });
    const handle = entities(cluster, kind);
    await handle.started;
    const committed = async (key: string) => {
      await run('begin');
      const job = await handle.create(key, 'mine', { tx });
      await run('commit');
      return job;
    };
    return { cluster, handle, committed };
  }

  test('an entity created in a transaction exists for `ask`, `snapshot`, `send`, `create` and `forget` as soon as it is committed', async () => {
    const { cluster, handle, committed } = await served();
    expect(await (await committed('ask')).ask({ type: 'look' })).toBe('mine');
    expect(await (await committed('snapshot')).snapshot()).toMatchObject({ value: 'open' });

    const sent = await committed('send');
    sent.send({ type: 'close' });
    expect(await sent.result()).toBe('mine');

    await committed('create');
    await expect(handle.create('create', 'other')).rejects.toMatchObject({ reason: 'exists' });

    const forgotten = await committed('forget');
    await handle.forget('forget');
    expect(await forgotten.snapshot()).toBe(undefined);
    expect(await handle.deadLetters()).toEqual([]);
    await cluster.stop();
  });

  test('a committed creation takes precedence over the implicit creation by a first event', async () => {
    const { cluster, committed } = await served({ input: () => 'implicit' });
    expect(await (await committed('j')).ask({ type: 'look' })).toBe('mine');
    await cluster.stop();
  });

  test('a replaced entity loses its history, and its feed loses nothing', async () => {
    const { cluster, handle } = await served({ feeds: ['audit'] });
    const job = await handle.create('j', 'old');
    await job.ask({ type: 'close' }, { once: 'x' });
    await handle.create('j', 'new', { ifExists: 'replaceFinished' });
    expect(await job.history()).toMatchObject([{ to: 'open' }]);
    const fed: string[] = [];
    const events: object[] = [];
    handle.feed('audit', ({ event, context }) => {
      fed.push(`${context.input} ${event.type}`);
      events.push(event);
    });
    await expect
      .poll(() => fed)
      .toEqual(['old xstate.init', 'old close', 'old chartmesh.forget', 'new xstate.init']);
    expect(events[2]).toEqual({ type: 'chartmesh.forget', isExpired: false, isReplaced: true });
    await cluster.stop();
  });
}

describe('creations in a SQLite store', () =>
  testRealStore(async () => {
    const file = newFile();
    const tx = openDatabase(file);
    onTestFinished(() => void tx.close());
    return { store: sqliteStore(file), tx, run: (sql) => tx.exec(sql) };
  }));

describePostgres('creations in a PostgreSQL store', () => {
  const lab = usePostgres();
  testRealStore(async () => {
    const database = await lab.database();
    const tx = await lab.client(database);
    return { store: postgresStore(lab.pool(database)), tx, run: (sql) => tx.query(sql) };
  });
});

test('create with `wait: false` leaves a conflict as a dead letter', async () => {
  const site = await KindNode.start([jobs]);
  await site.create(jobs, 'j', 'first', { wait: false });
  expect(await site.create(jobs, 'j', 'second', { wait: false })).toMatchObject({ key: 'j' });
  expect((await site.snapshot(jobs, 'j')).context.input).toBe('first');
  expect(await site.letters()).toEqual(['jobs/j exists']);
});

describe.each([true, false])("ifExists: 'replaceFinished' with wait: %s", (wait) => {
  const options = { ...REPLACE, wait };

  test('creates a missing entity, keeps a running one and replaces a finished one', async () => {
    const site = await KindNode.start([jobs]);
    const inputAfter = async (input: string) => {
      await site.create(jobs, 'j', input, options);
      return (await site.snapshot(jobs, 'j')).context.input;
    };
    expect([await inputAfter('a'), await inputAfter('b')]).toEqual(['a', 'a']);
    await site.ask(jobs, 'j', 'close');
    expect(await inputAfter('c')).toBe('c');
    expect(await site.run(site.of(jobs).get('j').history())).toMatchObject([{ to: 'open' }]);
    expect(await site.letters()).toEqual([]);
  });

  test('replaces once if the reply of a write is lost', async () => {
    let starts = 0;
    const entry = () => void starts++;
    const kind = defineKind({
      name: 'jobs',
      machine: createMachine({ ...(machine.config as object), entry }),
    });
    const site = await KindNode.start([kind]);
    await site.create(kind, 'j', 'brief');
    site.sim.store.loseReply('n1');
    await site.create(kind, 'j', 'brief', options);
    await site.sim.advance(20_000);
    expect(starts).toBe(2);
  });
});

test('a parent gets the output of its child, even if the child is replaced immediately after it finishes', async () => {
  const run = runEntity('jobs', { cancel: null });
  const parent = setup({ actors: { run } }).createMachine({
    context: {},
    invoke: {
      src: 'run',
      input: { key: 'j', input: 'old' },
      onDone: { actions: assign({ got: ({ event }) => event.output }) },
    },
  });
  const parents = defineKind({ name: 'parents', machine: parent });
  const site = await KindNode.start([parents, jobs]);
  await site.create(parents, 'p');
  const handle = site.of(jobs);
  await site.run(
    Promise.all([handle.get('j').ask({ type: 'close' }), handle.create('j', 'new', REPLACE)]),
  );
  expect((await site.snapshot(parents, 'p')).context).toEqual({ got: 'old' });
  const replaced = await site.snapshot(jobs, 'j');
  expect([replaced.context.input, replaced.parent]).toEqual(['new', undefined]);
});

test('a resent `replaceFinished` creation does not run again, even if another caller has replaced the entity meanwhile', async () => {
  const starts: unknown[] = [];
  const counted = createMachine({
    context: ({ input }) => ({ input }),
    entry: ({ context }) => void starts.push(context.input),
    initial: 'open',
    states: { open: { always: 'closed' }, closed: { type: 'final' } },
  });
  const site = await EntityNodes.start(
    ({ name }) => (name === 'n1' ? [{ name: 'jobs', machine: counted }] : []),
    2,
  );
  const { sim } = site;
  const create = (node: string, input: string) =>
    entities<typeof jobs>(sim.node(node).cluster, { name: 'jobs' }).create('j', input, {
      ifExists: 'replaceFinished',
      timeoutMs: 60_000,
    });
  await sim.settle(create('n2', 'old'));
  // The reply is lost, so the request is sent again once the link is back.
  sim.cut('n1', 'n2', { oneWay: true });
  const first = create('n2', 'first');
  await sim.until(() => starts.includes('first'));
  await sim.settle(create('n1', 'second'));
  await sim.advance(30_000);
  sim.heal();
  expect(await site.outcome(first)).toMatchObject({ key: 'j' });
  expect(starts).toEqual(['old', 'first', 'second']);
});
