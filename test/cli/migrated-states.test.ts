/** Commands select the states of stored entities as programs do: after their migrations. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities, memoryStore } from '../../src/durable/index.ts';
import { MemorySession } from '../../src/durable/store/memory/memory-session.ts';
import { callProgram } from '../support/call-program.ts';
import { LocalNode } from '../support/local-node.ts';
import { byFunction, byObject, deploy, machineWith } from './migrated-states.fixtures.ts';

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
