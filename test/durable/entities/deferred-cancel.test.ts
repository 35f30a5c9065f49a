import { expect, test } from 'vitest';
import { defineKind } from '../../../src/durable/index.ts';
import { hasNoAttempt, step } from '../../../src/machine.ts';
import { KindNode, machineWith } from './kind-node.ts';

test.for([
  ['reserve', { value: 'cancelled', calls: ['reserve'] }],
  ['charge', { value: 'paid', calls: ['reserve', 'charge'] }],
] as const)(
  'a cancel during the first attempt of %s waits for it, and starts no other step',
  async ([slow, expected]) => {
    const calls: string[] = [];
    let finish = () => {};
    const call = step<void, string>(async ({ input }) => {
      calls.push(input);
      if (input !== slow) return;
      await new Promise<void>((resolve) => {
        finish = resolve;
      });
    });
    const calling = (id: string, onDone: string) => ({
      invoke: { id, src: 'call', input: id, onDone },
      on: { cancel: { guard: hasNoAttempt(id), target: 'cancelled' } },
      meta: { defer: ['cancel'] },
    });
    const states = {
      reserving: calling('reserve', 'charging'),
      charging: calling('charge', 'paid'),
      paid: { on: { cancel: {} } },
      cancelled: {},
    };
    const orders = defineKind({
      name: 'orders',
      machine: machineWith({ call }, { initial: 'reserving', states }),
    });
    const site = await KindNode.start([orders]);
    await site.create(orders, 'o');
    await site.run(site.of(orders).get('o').post({ type: 'cancel' }));
    finish();
    await site.sim.advance(1_000);
    expect({ value: (await site.snapshot(orders, 'o')).value, calls }).toEqual(expected);
  },
);
