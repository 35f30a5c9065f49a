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

test('`send` with an unknown option throws, and its event does not run', async () => {
  const site = await EntityNodes.start(() => [{ name: 'lists', machine: list }]);
  const send = (n: number, options: unknown) =>
    site.get('lists', 'a').send({ type: 'add', n }, options as never);
  expect(() => send(0, { tx: {} })).toThrow('could not undo the event, so use post() instead');
  expect(() => send(1, { onse: 'a' })).toThrow('did you mean "once"?');
  send(2, { once: 'a', by: undefined });
  send(3, 3);
  await site.sim.advance(1_000);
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
