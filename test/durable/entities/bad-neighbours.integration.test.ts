import { expect, test } from 'vitest';
import { machine } from './bad-neighbours.fixtures.ts';
import { Service } from './service.ts';

test('an event with `once` runs although the one before it cannot be stored', async () => {
  const service = await Service.start({
    kinds: () => [{ name: 'counters', machine }],
    // The store looks for an earlier answer while the write of the other events fails.
    fate: (statement) => ({ delayMs: statement === 'read' ? 100 : 50, replyMs: 1 }),
  });
  const { simulation } = service;
  const counter = service.of<typeof machine>('counters').get('a');
  expect(await simulation.settle(counter.ask({ type: 'add' }))).toBe(1);

  const first = counter.ask({ type: 'add' });
  await simulation.advance(10);
  const bad = counter.ask({ type: 'spoil' }).catch((error) => error);
  await simulation.advance(10);
  const last = counter.ask({ type: 'add' }, { once: 'last' }).catch((error) => error);
  expect(await simulation.settle(first)).toBe(2);
  expect(await simulation.settle(bad)).toMatchObject({ reason: 'not_storable', delivered: 'no' });
  expect(await simulation.settle(last)).toBe(3);
});

test.each([
  ['after a bad event', true],
  ['at the first failure', false],
])(
  'a pending ask fails with `halted`, not `not_storable`, when a timer leads to an unstorable state (%s)',
  async (_, isSpoiled) => {
    const service = await Service.start({ kinds: () => [{ name: 'counters', machine }] });
    const { simulation } = service;
    const counter = service.of<typeof machine>('counters').get('a');
    const question = counter.ask({ type: 'keep' }, { timeoutMs: 60_000 }).catch((error) => error);
    await simulation.advance(100);
    if (isSpoiled) await simulation.settle(counter.ask({ type: 'spoil' }).catch(() => {}));
    await simulation.advance(25_000);
    await expect(simulation.settle(counter.ask({ type: 'add' }))).rejects.toMatchObject({
      reason: 'halted',
    });
    expect(await simulation.settle(question)).toMatchObject({ reason: 'halted' });
  },
);
