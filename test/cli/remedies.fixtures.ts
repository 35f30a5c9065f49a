import { expect } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities, memoryStore } from '../../src/durable/index.ts';
import { cron } from '../../src/machine.ts';
import { callProgram } from '../support/call-program.ts';
import { LocalNode } from '../support/local-node.ts';

export const machine = createMachine({
  initial: 'open',
  states: { open: { after: { 3600000: {} } } },
});
export const schedule = cron('0 3 29 2 *', 'UTC');

export async function start(store = memoryStore()) {
  const { cluster, id } = await LocalNode.start({ store, guestsMayManage: true });
  const cli = (line: string) => callProgram([...line.split(' '), '--seed', id]);
  return { store, cluster, cli, id };
}

export async function withSweep() {
  const node = await start();
  const sweep = entities(node.cluster, defineKind({ name: 'sweep', machine, schedule }));
  await sweep.started;
  await entities(node.cluster, { name: 'sweep.schedule' }).get('main').ask({ type: 'run' });
  await expect.poll(() => sweep.count()).toBe(1);
  return node;
}
