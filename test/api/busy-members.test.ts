import { expect, test } from 'vitest';
import { hang, simulated } from '../services/simulated.ts';

/** A group with `busy` members on n2 whose mailboxes are full, and a free member on `freeOn`. */
async function groupWith(busy: number, freeOn: number) {
  const world = await simulated(3, { limits: { maxMailbox: 1 } });
  const { on, sim } = world;
  const group = on(1).group('workers');
  on(2).behaviors.register('busy', hang);
  on(freeOn).behaviors.register('free', () => 'free');
  for (let count = 0; count < busy; count += 1) {
    const ref = await sim.settle(on(2).spawn('busy'));
    ref.send('work');
    await sim.settle(group.join(ref));
  }
  await sim.settle(group.join(await sim.settle(on(freeOn).spawn('free'))));
  return { ...world, group };
}

test.each([2, 3])(
  'a group passes an ask from busy members to a free one on n%i',
  async (freeOn) => {
    const { group, tally } = await groupWith(3, freeOn);
    expect(await tally(4, () => group.ask(1), 100)).toEqual({ free: 4 });
  },
);

test('an ask fails with `busy` after four busy members', async () => {
  const { group, tally } = await groupWith(7, 3);
  await tally(3, () => group.ask(1), 100);
  expect(await tally(4, () => group.ask(1), 100)).toEqual({ free: 2, busy: 2 });
});

test('an ask with a key stays with its busy member', async () => {
  const { group, tally } = await groupWith(1, 3);
  const counts = await tally(16, (index) => group.ask(1, { by: { key: `${index}` } }));
  expect(Object.keys(counts).sort()).toEqual(['busy', 'free']);
});

test('an ask fails with `busy` if the only other member is on a suspect node', async () => {
  const { eventsOn, group, outcome, sim } = await groupWith(1, 3);
  const suspicions = eventsOn(1, 'peer.suspect');
  sim.freeze('n3');
  await sim.until(() => suspicions.length > 0);
  expect(await outcome(group.ask(1))).toMatchObject({ reason: 'busy', delivered: 'no' });
});
