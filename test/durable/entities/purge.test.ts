/** `forget` with `purge`, and options that a call ignores. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { assign, createMachine } from 'xstate';
import { MemoryTables } from '../../../src/durable/store/memory/memory-tables.ts';
import { askEntity } from '../../../src/machine.ts';
import { bug, EntityNodes, list } from './entity-nodes.ts';

const asker = createMachine({
  context: { error: null as unknown },
  invoke: {
    src: askEntity('lists', 'look'),
    input: { key: 'a', payload: {} },
    onError: {
      actions: assign({
        error: ({ event }) => ['reason', 'delivered'].map((name) => Object(event.error)[name]),
      }),
    },
  },
  on: { go: {} },
});

/** The list `a` is halted, and this many posts wait for it. */
async function haltedWith(posts: number): Promise<EntityNodes> {
  const site = await EntityNodes.start(() => [
    { name: 'lists', machine: list },
    { name: 'askers', machine: asker },
  ]);
  const ref = site.get('lists', 'a');
  bug.isThere = true;
  onTestFinished(() => void Object.assign(bug, { isThere: false }));
  await site.outcome(ref.ask({ type: 'break' }));
  await site.sim.advance(1_000);
  await site.outcome(
    Promise.all(Array.from({ length: posts }, (_, n) => ref.post({ type: 'add', n }))),
  );
  return site;
}

test('after `forget` without `purge`, the posts that were waiting run in a new entity with the same key', async () => {
  const site = await haltedWith(2);
  await site.outcome(site.of('lists').forget('a'));
  await site.sim.advance(3_000);
  expect(await site.context('lists', 'a')).toEqual({ seen: [0, 1] });
});

test.each([2, 300])(
  '`forget` with `purge` drops %i waiting posts, but not a later post',
  { tags: 'slow' },
  async (posts) => {
    const site = await haltedWith(posts);
    expect(await site.outcome(site.of('lists').forget('a', { purge: true }))).toBeUndefined();
    await site.sim.advance(3_000);
    expect([await site.context('lists', 'a'), await site.deadRows('lists')]).toEqual([
      undefined,
      [],
    ]);
    await site.outcome(site.get('lists', 'a').post({ type: 'add', n: 'later' }));
    await site.sim.advance(3_000);
    expect(await site.context('lists', 'a')).toEqual({ seen: ['later'] });
  },
);

test('`purge` continues after a failed write', { tags: 'slow' }, async () => {
  const site = await haltedWith(300);
  const { write } = MemoryTables.prototype;
  const pages: number[] = [];
  const spy = vi.spyOn(MemoryTables.prototype, 'write');
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(function (this: MemoryTables, request) {
    const isSecond = request.ran?.length && pages.push(request.ran.length) === 2;
    return !isSecond && write.call(this, request);
  });
  expect(await site.outcome(site.of('lists').forget('a', { purge: true }))).toBeUndefined();
  await site.sim.advance(3_000);
  expect([pages, await site.context('lists', 'a')]).toEqual([[256, 44, 44], undefined]);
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
