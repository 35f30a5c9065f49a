import { expect } from 'vitest';
import { type AnyKind, defineKind } from '../../../src/durable/index.ts';
import { sequence } from '../../../src/machine.ts';
import { KindNode } from './kind-node.ts';

export const LATER = { wait: false, ifExists: 'replaceFinished' };
export type Refund = (args: { input: { order: string } }) => Promise<string>;
const once = (refund: Refund) =>
  sequence<{ order: string }>().step('refund', refund, { atMostOnce: true }).done();

/** The refund of the order `a` halts, by default because its first call gets no response. */
export async function halted(build: (refund: Refund) => AnyKind['machine'] = once, isLost = true) {
  const calls: string[] = [];
  const machine = build(async ({ input }) => {
    if (calls.push(input.order) === 1 && isLost) throw new Error('socket hang up');
    return 'refunded';
  });
  const kind = defineKind({ name: 'refunds', machine });
  const site = await KindNode.start([kind]);
  const refunds = () => site.of(kind);
  const add = (order: string, length = 1) =>
    site.run(Promise.all(Array.from({ length }, () => refunds().create('r', { order }, LATER))));
  await add('a');
  expect((await site.snapshot(kind, 'r')).halted).toEqual(expect.any(String));
  const resolve = () => refunds().resolve('r', 'refund', { output: 'found' });
  return { site, kind, calls, refunds, add, resolve };
}
