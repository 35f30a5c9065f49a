/** How often the console counts, and what it says while the store is slow. */
import { expect, test, vi } from 'vitest';
import { createMachine } from 'xstate';
import type {
  FeedsView,
  LettersView,
  Live,
  Overview,
  SearchView,
} from '../../../src/console/protocol/views.ts';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { MemorySession } from '../../../src/durable/store/memory/memory-session.ts';
import { openBank } from './bank.ts';

const machine = createMachine({ initial: 'open', states: { open: {} } });
const kind = defineKind({
  name: 'loans',
  machine,
  feeds: ['ledger'],
  index: { customer: () => 'c-17' },
});

async function openLoans(count: number) {
  const bank = await openBank();
  const loans = entities(bank.cluster, kind);
  await bank.sim.settle(
    Promise.all(Array.from({ length: count }, (_, n) => loans.create(`l-${n}`))),
  );
  await bank.sim.advance(1_000);
  const slowDown = () => bank.sim.store.degrade({ latencyMs: { min: 500, max: 500 } });
  return { ...bank, slowDown };
}

test('before a slow store has answered, the console shows counts as unknown rather than zero', async () => {
  const { sim, ops, slowDown } = await openLoans(3);
  slowDown();
  const live = <T>(route: string, place = {}) => ops.api<Live<T>>(route, place);
  const [overview, ...lists] = await sim.settle(
    Promise.all([
      live<Overview>('overview'),
      live<FeedsView>('feeds'),
      live<LettersView>('dead-letters'),
      live<SearchView>('search', { q: 'c-17' }),
    ]),
  );
  expect(overview.frame).toMatchObject({
    deadLetters: null,
    feeds: null,
    machines: [{ count: null }],
  });
  expect(overview.view?.machines).toMatchObject([{ total: null }]);
  for (const { view } of lists)
    expect(view?.failures).toContain('the store of loans has not answered');
});

test('while the store is slow, the console shows the last counts and says how old they are', async () => {
  const { sim, view, slowDown } = await openLoans(3);
  await view('overview');
  slowDown();
  await sim.advance(10_000);
  expect(await view<FeedsView>('feeds')).toMatchObject({
    feeds: [{ name: 'ledger' }],
    failures: ['the store of loans does not answer in time, so its counts are 12 s old'],
  });
  expect((await view<Overview>('overview')).machines).toMatchObject([{ total: 3 }]);
  sim.store.degrade({});
  await sim.advance(60_000);
  expect((await view<FeedsView>('feeds')).failures).toEqual([]);
});

test('an overview that is polled every second counts a kind with 1,000 entities only every five seconds', {
  tags: 'slow',
}, async () => {
  const { sim, view } = await openLoans(1_000);
  const count = vi.spyOn(MemorySession.prototype, 'count');
  for (let second = 0; second < 30; second += 1) {
    await sim.advance(400);
    await view('overview');
  }
  expect(count).toHaveBeenCalledTimes(6);
  count.mockRestore();
});
