/** Commands select the states of stored entities as programs do: after their migrations. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities, memoryStore, migrateAll } from '../../src/durable/index.ts';
import { MemorySession } from '../../src/durable/store/memory/memory-session.ts';
import { callProgram } from '../support/call-program.ts';
import { LocalNode } from '../support/local-node.ts';

/** A machine that starts in `first`, and goes to `second` on `next`. */
const machineWith = (first: string, second: string) =>
  createMachine({
    id: 'order',
    initial: first,
    states: { [first]: { id: `${first}Id`, on: { next: second } }, [second]: {} },
  });

/** Version 1 has stored `a` and `b` as `open`, and `c` as `paid`. Version 2 has created `d`. */
async function deploy([first, second]: readonly [string, string], migration: object) {
  const store = memoryStore();
  const node = await LocalNode.start({ nodeName: 'shop', store });
  const old = entities(
    node.cluster,
    defineKind({ name: 'orders', machine: machineWith('open', 'paid') }),
  );
  for (const key of ['a', 'b', 'c']) await old.create(key);
  await old.get('c').ask({ type: 'next' });
  await old.stop();
  const machine = machineWith(first, second);
  const kind = defineKind({ name: 'orders', machine, version: 2, migrate: { 1: migration } });
  const orders = entities(node.cluster, kind);
  await orders.create('d');
  const cli = (...args: readonly string[]) => callProgram([...args, '--seed', node.id]);
  const listed = async (state: string) => {
    const { stdout } = await cli('ls', 'entities', 'orders', '--state', state, '--json');
    return [...stdout.matchAll(/"id":"orders\/(\w)"/g)].map(([, key]) => key).join('');
  };
  const totals = async (): Promise<Record<string, { count: number }>> => {
    const lines = (await cli('ls', '--json')).stdout.trim().split('\n');
    const rows = lines.map((line) => JSON.parse(line));
    const own = rows.filter((row) => row.machine === 'entity:orders');
    return Object.fromEntries(own.map((row) => [row.state.replace(/^order\.|Id$/, ''), row]));
  };
  const migrate = () => migrateAll(kind, { store });
  return { cluster: node.cluster, orders, cli, listed, totals, migrate };
}

const byObject = { states: { open: 'unpaid' } };
const byFunction = ({ value, context }: { value: unknown; context: unknown }) => ({
  value: value === 'open' ? 'unpaid' : value,
  context,
});

test.each([
  ['an object', byObject],
  ['a function', byFunction],
])(
  '`--state` selects old records by their state after a migration that is given as %s, oldest first',
  { tags: 'slow' },
  async (_, migration) => {
    const { listed, cli } = await deploy(['unpaid', 'paid'], migration);
    for (const name of ['unpaid', 'unpaidId']) expect(await listed(name)).toBe('abd');
    expect(await listed('order.paid')).toBe('c');
    expect(await listed('open')).toBe('ab');
    expect(
      await cli('send', 'orders', 'next', '--state', 'unpaid', '--yes', '--strict'),
    ).toMatchObject({
      code: 0,
      stdout: '3 of 3 entities done\n',
    });
  },
);

test('after a migration that swaps two state names, `--state` selects the same entities as `list`', async () => {
  const { listed, orders } = await deploy(['paid', 'open'], {
    states: { open: 'paid', paid: 'open' },
  });
  for (const [state, keys] of Object.entries({ paid: 'abd', open: 'c' })) {
    expect(await listed(state)).toBe(keys);
    expect((await orders.list({ in: state })).map(({ key }) => key).join('')).toBe(keys);
  }
});

test("once all records are migrated, `--state` uses the store's index although the kind still has a migration function", async () => {
  const { listed, migrate } = await deploy(['unpaid', 'paid'], byFunction);
  await migrate();
  const find = vi.spyOn(MemorySession.prototype, 'find');
  onTestFinished(() => find.mockRestore());
  expect(await listed('paid')).toBe('c');
  expect(find.mock.calls).toMatchObject([[{ order: 'since', skippedStates: ['unpaid'] }]]);
});

test.each([
  ['a chain of renames', ['paid', 'settled'], { open: 'paid', paid: 'settled' }, [3, 1]],
  ['a swap', ['paid', 'open'], { open: 'paid', paid: 'open' }, [3, 1]],
  ['a new state with an old name', ['open', 'unpaid'], { open: 'unpaid', paid: 'unpaid' }, [1, 3]],
] as const)(
  'the counts of `ls` agree with `ls entities --state` after a migration with %s',
  { tags: 'slow' },
  async (_, names, states, counts) => {
    const { listed, orders, totals } = await deploy(names, { states });
    const rows = await totals();
    expect(Object.keys(rows)).toHaveLength(2);
    expect(names.map((name) => rows[name]?.count)).toEqual(counts);
    for (const name of names) {
      expect(await listed(name)).toHaveLength(await orders.count({ in: name }));
      expect(rows[name]?.count).toBe(await orders.count({ in: name }));
    }
  },
);

test('`--state` with the old name of a renamed state selects only unmigrated records, and warns', async () => {
  const { cli, listed } = await deploy(['unpaid', 'paid'], byObject);
  const list = (state: string) => cli('ls', 'entities', 'orders', '--state', state);
  expect(await listed('open')).toBe('ab');
  expect((await list('open')).stderr).toContain('machine of orders has no state "open"');
  expect((await list('unpaid')).stderr).toBe('');
  const { stderr } = await cli('send', 'orders', 'next', '--state', 'open', '--yes');
  expect(stderr.match(/has no state "open"/g)).toHaveLength(1);
});

test('`ls entities --state` across all kinds warns about each kind that has renamed that state', async () => {
  const { cli, cluster } = await deploy(['unpaid', 'paid'], byObject);
  const carts = defineKind({ name: 'carts', machine: machineWith('open', 'paid') });
  await entities(cluster, carts).create('a');
  const { stdout, stderr } = await cli('ls', 'entities', '--state', 'open');
  expect(stdout.match(/\w+\/\w/g)).toEqual(['carts/a', 'orders/a', 'orders/b']);
  expect(stderr.match(/\w+ has no state "open"/g)).toEqual(['orders has no state "open"']);
});

test('`--state` with the id of a machine without child states lists its entities without a warning', async () => {
  const { cluster, id } = await LocalNode.start({ nodeName: 'shop', store: memoryStore() });
  const kind = defineKind({ name: 'counters', machine: createMachine({ id: 'counter' }) });
  await entities(cluster, kind).create('a');
  const listed = await callProgram(['ls', 'entities', '--state', 'counter', '--seed', id]);
  expect(listed).toMatchObject({ stdout: expect.stringContaining('counters/a'), stderr: '' });
});

test.each([
  ['a', 'b'],
  ['b', 'a'],
])(
  'while node %s serves the old version of a kind and node %s the new one, commands use the new state names',
  { tags: 'slow' },
  async (oldName, newName) => {
    const store = memoryStore();
    const shared = { name: 'orders', index: { shop: () => 'north' } };
    const older = await LocalNode.start({ nodeName: oldName, store });
    const old = entities(
      older.cluster,
      defineKind({ ...shared, machine: machineWith('open', 'paid') }),
    );
    for (const key of ['a', 'b']) await old.create(key);
    const newer = await LocalNode.start({ nodeName: newName, store });
    const machine = machineWith('unpaid', 'paid');
    const kind = defineKind({ ...shared, machine, version: 2, migrate: { 1: byObject } });
    await entities(newer.cluster, kind).started;

    for (const { id } of [older, newer]) {
      const ls = (...args: readonly string[]) => callProgram(['ls', ...args, '--seed', id]);
      const unpaid = ['entities', 'orders', '--state', 'unpaid', '--strict'];
      const { code, stdout } = await ls(...unpaid);
      expect([code, stdout.match(/orders\/\w/g)]).toEqual([0, ['orders/a', 'orders/b']]);
      expect((await ls()).stdout).toMatch(/unpaid\w* +2 /);
      const searched = await ls(...unpaid, '--where', 'shop=north');
      expect(searched.code).toBe(1);
      expect(searched.stderr).toContain(`${older.id} may serve an older version of orders`);
    }
  },
);
