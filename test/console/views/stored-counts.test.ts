/** How often the console counts, and what it says while the store is slow. */
import { expect, test } from 'vitest';
import type {
  FeedsView,
  LettersView,
  Live,
  Overview,
  SearchView,
} from '../../../src/console/protocol/views.ts';
import { openLoans } from './stored-counts.fixtures.ts';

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
