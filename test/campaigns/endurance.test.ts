import { test } from 'vitest';
import { expectGoals } from '../support/campaign.ts';

test('3,000 sessions are opened and closed without a leak', async () => {
  await expectGoals('endurance/cycles.mjs', ['--count', '3000', '--every', '500'], 240_000);
}, 300_000);

test('20,000 asks leak nothing, neither at the caller nor at the receiver', async () => {
  await expectGoals('endurance/asks.mjs', ['--count', '20000', '--every', '10000']);
});

test('after three virtual hours with faults, the nodes retain no more resources than before', async () => {
  await expectGoals('endurance/virtual.mjs', ['--seeds', '1..1', '--hours', '3']);
});
