import { createMachine } from 'xstate';
import { defineKind, entities, memoryStore, migrateAll } from '../../src/durable/index.ts';
import { callProgram } from '../support/call-program.ts';
import { LocalNode } from '../support/local-node.ts';

/** A machine that starts in `first`, and goes to `second` on `next`. */
export const machineWith = (first: string, second: string) =>
  createMachine({
    id: 'order',
    initial: first,
    states: { [first]: { id: `${first}Id`, on: { next: second } }, [second]: {} },
  });

/** Version 1 has stored `a` and `b` as `open`, and `c` as `paid`. Version 2 has created `d`. */
export async function deploy([first, second]: readonly [string, string], migration: object) {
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

export const byObject = { states: { open: 'unpaid' } };
export const byFunction = ({ value, context }: { value: unknown; context: unknown }) => ({
  value: value === 'open' ? 'unpaid' : value,
  context,
});
