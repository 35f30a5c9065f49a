/** The views say what is true, name who acted, and keep hidden values hidden. */
import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { openBank } from './bank.ts';

const IBAN = 'DE89370400440532013000';
const LOAN = { machine: 'entity:loans', key: 'l-1' };

test('the console hides a secret context value in an error that a guard throws for an event', async () => {
  const { sim, cluster, ops, view } = await openBank();
  const refuse = ({ context }: { context: { iban: string } }): boolean => {
    throw new Error(`account ${context.iban} is closed`);
  };
  const machine = createMachine({ context: { iban: IBAN }, on: { pay: { guard: refuse } } });
  const loan = await sim.settle(
    entities(cluster, defineKind({ name: 'loans', machine })).create('l-1'),
  );
  await sim.settle(loan.post({ type: 'pay' }));
  const body = { event: { type: 'pay' }, once: 'a', after: null, keys: ['l-1'] };
  const replies = [
    await view('dead-letters'),
    await sim.settle(ops.api('send', LOAN, { body })),
    await sim.settle(
      ops.api('send-many', { machine: LOAN.machine }, { body: { ...body, once: 'b' } }),
    ),
  ];
  for (const reply of replies)
    expect(JSON.stringify(reply)).toContain('account [hidden] is closed');
});
