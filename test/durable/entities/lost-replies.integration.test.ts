import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { EntityNodes, upTo } from './entity-nodes.ts';

test('none of 12,000 refused sends runs after a later event when their replies are lost', async () => {
  const machine = createMachine({
    initial: 'safe',
    states: { safe: { on: { arm: 'armed' } }, armed: { on: { fire: 'fired' } }, fired: {} },
  });
  const site = await EntityNodes.start(
    ({ name }) => (name === 'n2' ? [{ name: 'guns', machine }] : []),
    2,
  );
  const gun = site.get('guns', 'a');
  for (const _ of upTo(12_000)) gun.send({ type: 'fire' });
  gun.send({ type: 'arm' });
  site.sim.slowReceiver('n1', 2_000);
  await site.sim.advance(1_000);
  site.sim.resetLinks('n1', 'n2');
  site.sim.restore();
  await site.sim.advance(12_000);
  expect(await site.sim.settle(gun.snapshot())).toMatchObject({ value: 'armed' });
});
