import { createMachine } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { openBank } from './bank.ts';

const machine = createMachine({ initial: 'open', states: { open: {} } });
const kind = defineKind({
  name: 'loans',
  machine,
  feeds: ['ledger'],
  index: { customer: () => 'c-17' },
});

export async function openLoans(count: number) {
  const bank = await openBank();
  const loans = entities(bank.cluster, kind);
  await bank.sim.settle(
    Promise.all(Array.from({ length: count }, (_, n) => loans.create(`l-${n}`))),
  );
  await bank.sim.advance(1_000);
  const slowDown = () => bank.sim.store.degrade({ latencyMs: { min: 500, max: 500 } });
  return { ...bank, slowDown };
}
