/** Actions that come too early, the budget of choices, and what a search reports when it passes. */
import { describe, expect, test } from 'vitest';
import type { Play } from '../../../src/testing/index.ts';
import { order, orders, pays, type World } from './verdicts.fixtures.ts';

const NONE = { faults: 0 };

describe('a `will` action whose event is refused in the run without faults', () => {
  test.each(['ask', 'post', 'send'] as const)(
    'is listed in `refused` and tried again later, if it uses %s',
    async (how) => {
      const result = await order((play) => play.will('Ann pays', pays(play, how)), NONE);
      expect(result).toMatchObject({
        refused: ['Ann pays'],
        unreached: ['orders.cancelled'],
        deadLetters: how === 'ask' ? [] : ['orders/o: pay (no_transition)'],
      });
    },
  );
});

describe('the option `when` of a scenario action', () => {
  const payingIn = (value: string) => (play: Play<World>) =>
    play.will('Ann pays', pays(play), { when: ({ state }) => state(orders, 'o')?.value === value });

  test('delays the action until the condition is true', async () => {
    expect(await order(payingIn('open'), NONE)).toMatchObject({
      runs: 1,
      refused: [],
      unreached: ['orders.cancelled'],
    });
  });

  test('fails the search if it is false in every run', async () => {
    await expect(order(payingIn('opne'), NONE)).rejects.toMatchObject({
      reason: 'scenario_failed',
      message: '"Ann pays" never happens: its `when` is false in every run',
    });
  });

  test.each([
    [{ when: async () => true }, 'The `when` of "Ann pays" returned Promise'],
    [{ wehn: () => true }, 'is unknown'],
  ])('is refused if it is async or misspelt (%#)', async (options, text) => {
    const search = order((play) => play.will('Ann pays', pays(play), options as never), NONE);
    await expect(search).rejects.toThrow(text);
  });
});

describe('the choices that `may` and `maybe` make', () => {
  test.each([0, 1, 2])(
    'number at most %i in a run if `choices` has that value',
    async (choices) => {
      let most = 0;
      const count = ({ maybe }: Play<World>) => {
        most = Math.max(most, ['a', 'b', 'c'].filter((name) => maybe(name)).length);
      };
      await order(count, { faults: 0, choices });
      expect(most).toBe(choices);
    },
  );
});
