import { expect, test } from 'vitest';
import { defineKind, entities, memoryStore } from '../../src/durable/index.ts';
import { callProgram } from '../support/call-program.ts';
import { LocalNode } from '../support/local-node.ts';
import { byFunction, byObject, deploy, machineWith } from './migrated-states.fixtures.ts';

test.each([
  ['an object', byObject],
  ['a function', byFunction],
])(
  '`--state` selects old records by their state after a migration that is given as %s, oldest first',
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

test.each([
  ['a chain of renames', ['paid', 'settled'], { open: 'paid', paid: 'settled' }, [3, 1]],
  ['a swap', ['paid', 'open'], { open: 'paid', paid: 'open' }, [3, 1]],
  ['a new state with an old name', ['open', 'unpaid'], { open: 'unpaid', paid: 'unpaid' }, [1, 3]],
] as const)(
  'the counts of `ls` agree with `ls entities --state` after a migration with %s',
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

test.each([
  ['a', 'b'],
  ['b', 'a'],
])(
  'while node %s serves the old version of a kind and node %s the new one, commands use the new state names',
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
