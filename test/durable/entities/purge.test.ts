/** `forget` with `purge`, and unknown options of `send` and `forget`. */
import { expect, test } from 'vitest';
import { EntityNodes, list } from './entity-nodes.ts';
import { haltedWith } from './purge.fixtures.ts';

test('after `forget` without `purge`, the posts that were waiting run in a new entity with the same key', async () => {
  const site = await haltedWith(2);
  await site.outcome(site.of('lists').forget('a'));
  await site.sim.advance(3_000);
  expect(await site.context('lists', 'a')).toEqual({ seen: [0, 1] });
});

test('an entity whose request is purged gets an error', async () => {
  const site = await haltedWith(0);
  await site.outcome(site.get('askers', 'x').ask({ type: 'go' }));
  await site.sim.advance(1_000);
  await site.outcome(site.of('lists').forget('a', { purge: true }));
  await site.sim.advance(3_000);
  expect(await site.context('askers', 'x')).toEqual({ error: ['forgotten', 'no'] });
});

test('`send` with an unknown option becomes a dead letter, and does not run', async () => {
  const site = await EntityNodes.start(() => [{ name: 'lists', machine: list }]);
  const errors: unknown[] = [];
  site.sim.node('n1').cluster.actors.deadLetters$.subscribe(({ error }) => errors.push(error));
  const options = [{ tx: {} }, { onse: 'a' }, { once: 'a', by: undefined }, 3];
  for (const [n, each] of options.entries())
    site.get('lists', 'a').send({ type: 'add', n }, each as never);
  await site.sim.advance(1_000);
  expect(errors).toMatchObject([
    { message: expect.stringContaining('could not undo the event, so use post() instead') },
    { message: expect.stringContaining('did you mean "once"?') },
  ]);
  expect(await site.context('lists', 'a')).toEqual({ seen: [2, 3] });
});

test('`forget` refuses an unknown option, but not the index that `map` passes', async () => {
  const site = await haltedWith(0);
  const { forget } = site.of('lists');
  const exists = async () =>
    (await site.sim.settle(site.get('lists', 'a').snapshot())) !== undefined;
  await expect(forget('a', { purg: true } as never)).rejects.toThrow('did you mean "purge"?');
  expect(await exists()).toBe(true);
  await site.sim.settle(Promise.all(['b', 'a'].map(forget)));
  expect(await exists()).toBe(false);
});
