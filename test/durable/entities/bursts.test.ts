/** Writes, memory and link buffers stay bounded however many events arrive together. */
import { expect, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { EntityNodes } from './entity-nodes.ts';

test('an entity whose caller has given up frees its slot for one that is waiting', async () => {
  const machine = createMachine({
    on: { look: {}, keep: { actions: assign(({ event }) => ({ asker: event.replyTo })) } },
  });
  const site = await EntityNodes.start(() => [
    { name: 'desks', machine, maxAwake: 1, idleMs: 3_600_000 },
  ]);
  const kept = site
    .get('desks', 'a')
    .ask({ type: 'keep' }, { timeoutMs: 2_000 })
    .catch(() => {});
  await site.sim.advance(100);
  const ask = (timeoutMs: number) =>
    site.outcome(site.get('desks', 'b').ask({ type: 'look' }, { timeoutMs }));
  expect(await ask(1_000)).toMatchObject({
    cause: { message: 'all slots of `maxAwake` are taken' },
  });
  expect([await ask(5_000), await kept]).toEqual([undefined, undefined]);
});
