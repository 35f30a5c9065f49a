import { expect, test } from 'vitest';
import { assign, createMachine, sendTo, setup } from 'xstate';
import { ask, at, clerkOf, startClerk } from './ask-entity.fixtures.ts';

test('`askEntity` requests and `sendTo` messages arrive in the order of sending, also from the initial state', async () => {
  const noting = (n: string) => sendTo(at('desks', 'd'), { type: 'note', n });
  const invoke = (n: string) => ({ src: 'count', input: { key: 'd', payload: { n } } }) as const;
  const clerk = setup({ actors: { count: ask('desks', 'count') } }).createMachine({
    initial: 'first',
    states: {
      first: { entry: noting('a'), invoke: invoke('b'), on: { go: 'second' } },
      second: { entry: noting('c'), invoke: invoke('d'), after: { 0: 'third' } },
      third: { entry: noting('e') },
    },
  });
  const { site, tell } = await startClerk(() => clerk, 3);
  await tell('clerks/c', 'go');
  expect(await site.context('desks', 'd')).toMatchObject({ seen: 'a b c d e' });
  expect([site.told, site.letters]).toEqual([[], []]);
});

test.each([0, 1, 2, 4, 8, 16])(
  'an `askEntity` request runs once when all nodes die %i ms after it was made',
  async (ms) => {
    const { site, result } = await startClerk(() => clerkOf(ask('desks', 'count')), 2);
    await site.sim.settle(site.get('clerks', 'c').ask({ type: 'go' }));
    await site.sim.advance(ms);
    site.sim.kill(['n1', 'n2']);
    site.sim.start();
    await site.sim.advance(15_000);
    expect([await result(), await site.context('desks', 'd')]).toMatchObject(['1', { seen: '1' }]);
  },
);

test('a reply whose transition kills the process halts the caller', async () => {
  let isDying = false;
  const dies = () => {
    isDying = true;
    site.sim.store.cut();
    return true;
  };
  const clerk = setup({ actors: { count: ask('desks', 'count') } }).createMachine({
    invoke: { src: 'count', input: { key: 'd' }, onDone: { guard: dies } },
  });
  const { site } = await startClerk(() => clerk);
  site.begin('clerks', 'c');
  for (let left = 10; left > 0; left -= 1) {
    await site.sim.until(() => isDying, { withinMs: 5_000 }).catch(() => {});
    if (!isDying) break;
    isDying = false;
    site.sim.kill('n1', { power: false });
    site.sim.store.heal();
    site.sim.start('n1');
  }
  expect(site.told.at(-1)).toMatch(/^entity.halted clerks\/c: PoisonError/);
});

test('addresses can be kept in contexts and events, and an unstorable key is refused', async () => {
  const clerk = createMachine({
    context: { to: at('desks', 'first') },
    on: {
      move: { actions: assign({ to: ({ event }) => event.to }) },
      go: { actions: sendTo(({ context }) => context.to, { type: 'note', n: 1 }) },
    },
  });
  const { site, tell } = await startClerk(() => clerk, 2);
  await tell('clerks/c', 'go');
  await tell('clerks/c', 'move', { to: at('desks', 'second') });
  await site.crash('n1', 8_000);
  await site.crash('n2', 8_000);
  await tell('clerks/c', 'go');
  const seen = [await site.context('desks', 'first'), await site.context('desks', 'second')];
  expect(seen).toMatchObject([{ seen: '1' }, { seen: '1' }]);
  await tell('clerks/c', 'move', { to: at('desks', 'x'.repeat(2_000)) });
  await expect(tell('clerks/c', 'go')).rejects.toMatchObject({ reason: 'not_storable' });
});
