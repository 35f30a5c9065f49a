import { expect, test } from 'vitest';
import { start } from './deferred.fixtures.ts';

const upTo = (count: number) => Array.from({ length: count }, (_, n) => n);

test('a webhook that comes before the result of its step runs after it, with its `by`', async () => {
  const { sim, order, send, state, letters } = await start();
  await send('pay');
  await sim.settle(order.post({ type: 'settled' }, { by: 'bank' }));
  expect(await state()).toEqual(['charging', []]);
  expect(await state(20_000)).toEqual(['paid', []]);
  expect(await letters()).toEqual([]);
  const history = await sim.settle(order.history());
  expect(history.map(({ to, by }) => `${to} ${by}`)).toEqual([
    'held null',
    'charging null',
    'awaiting null',
    'paid bank',
  ]);
});

test('posts and sends keep their order through a crash, and run before a later event', async () => {
  const { sim, order, post, state, crash } = await start();
  await post({ type: 'note', n: 0 });
  await sim.advance(100);
  order.send({ type: 'note', n: 1 });
  await sim.advance(100);
  await post({ type: 'note', n: 2 });
  await crash();
  await sim.settle(Promise.all([order.ask({ type: 'go' }), order.ask({ type: 'note', n: 3 })]));
  expect(await state()).toEqual(['awaiting', [0, 1, 2, 3]]);
});

test("a deferred event does not take the root's transition, and runs when a timer leaves the deferring state", async () => {
  const { send, post, state } = await start();
  await send('wait');
  await post({ type: 'cancel' });
  expect(await state()).toEqual(['waiting', []]);
  expect(await state(1_000)).toEqual(['cancelled', []]);
});

test('a deferred event runs in a state that an invoked callback enters and leaves within one tick', async () => {
  const { send, post, state } = await start();
  await post({ type: 'note', n: 1 });
  await state();
  await send('flicker');
  expect(await state()).toEqual([{ flickering: 'shut' }, [1]]);
});

test.each(['post', 'send'] as const)(
  'the `once` key of a %s prevents duplicates both while its event is deferred and after it has run',
  async (how) => {
    const { sim, order, send, state, crash, letters } = await start();
    const note = async () => {
      void order[how]({ type: 'note', n: 1 }, { once: 'k' });
      await sim.advance(100);
    };
    await note();
    await note();
    await crash();
    await note();
    const other = order.ask({ type: 'note', n: 2 }, { once: 'k' });
    await expect(sim.settle(other)).rejects.toMatchObject({ reason: 'once_conflict' });
    await send('go');
    await note();
    expect([await state(), await letters()]).toEqual([['awaiting', [1]], []]);
  },
);

test('at most 100 events are deferred, and the next becomes a dead letter', async () => {
  const { sim, order, send, state, letters } = await start();
  await sim.settle(Promise.all(upTo(101).map((n) => order.post({ type: 'note', n }))));
  expect(await letters()).toEqual([[{ type: 'note', n: 100 }, 'too_many_deferred']]);
  await send('go');
  expect(await state()).toEqual(['awaiting', upTo(100)]);
});
