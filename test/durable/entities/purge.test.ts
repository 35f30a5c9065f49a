/** `forget` with `purge`, and options that a call ignores. */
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

test('an option that `send` or `forget` ignores is reported once', async () => {
  const site = await EntityNodes.start(() => [{ name: 'lists', machine: list }]);
  const warnings: string[] = [];
  site.sim.node('n1').cluster.events$.subscribe((event) => {
    if (event.type === 'warning') warnings.push(`${event.code}: ${event.message}`);
  });
  for (const n of [1, 2]) {
    const options = { once: `add-${n}`, tx: {}, by: undefined };
    site.get('lists', 'a').send({ type: 'add', n }, options);
  }
  await site.outcome(site.of('lists').forget('b', { purg: true } as never));
  expect(warnings).toEqual([
    'CHARTMESH_IGNORED_OPTION: send() ignores the option "tx"; the event runs even if the transaction is rolled back: use post() instead',
    'CHARTMESH_IGNORED_OPTION: forget() ignores the option "purg"; did you mean "purge"?',
  ]);
  await site.sim.advance(1_000);
  expect(await site.context('lists', 'a')).toEqual({ seen: [1, 2] });
});
