/**
 * `backfill` on simulated nodes. test/processes/entities/backfill.test.ts tests it with real
 * databases.
 */
import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { shop, WITH_FEED } from './backfill.fixtures.ts';
import { cartOptions, SNAPSHOT } from './carts.ts';

test('`backfill` writes one entry with the state of each stored entity, and none for a deleted one', async () => {
  const { sim, carts, run, deploy, seen } = await shop(['a', 'b', 'c']);
  await run(carts().get('a').ask({ type: 'add' }));
  await run(carts().get('b').ask({ type: 'close' }));
  await run(carts().forget('c'));
  await deploy(WITH_FEED);
  const [a, b] = await sim.settle(carts().list());
  expect(await run(carts().backfill('report'))).toEqual({
    entries: 2,
    unreadable: 0,
    failures: [],
  });
  const fixed = { seq: 0, by: null, event: { type: SNAPSHOT }, version: 1, emitted: [] };
  expect(seen.sort((x, y) => x.key.localeCompare(y.key))).toEqual([
    { ...fixed, key: 'a', at: a?.since, from: 'open', to: 'open', context: { n: 1 } },
    { ...fixed, key: 'b', at: b?.since, from: 'closed', to: 'closed', context: { n: 0 } },
  ]);
});

test('`backfill` changes neither the history, nor the age, nor the timers of an entity', async () => {
  const { sim, carts, run, deploy, seen } = await shop(['a']);
  await deploy(
    defineKind({ ...cartOptions(), feeds: ['report'], history: { keepMs: 86_400_000 } }),
  );
  await run(carts().get('a').ask({ type: 'add' }));
  const read = () => sim.settle(Promise.all([carts().list(), carts().get('a').history()]));
  const before = await read();
  await run(carts().backfill('report'));
  expect(await read()).toEqual(before);
  await run(carts().get('a').ask({ type: 'add' }));
  expect(seen.map(({ seq, event }) => `${seq} ${event.type}`)).toEqual([
    '1 add',
    `1 ${SNAPSHOT}`,
    '2 add',
  ]);
});

test('`backfill` migrates an old record, and reports one whose migration throws', async () => {
  const { carts, run, deploy, seen, troubled } = await shop(['a', 'b']);
  await run(carts().get('b').ask({ type: 'add' }));
  const machine = createMachine({
    context: { items: 0 },
    initial: 'filling',
    states: { filling: {} },
  });
  const context = ({ n }: { n: number }) => {
    if (n > 0) throw new Error('no such item');
    return { items: n };
  };
  const migrate = {
    1: { states: { open: 'filling' }, delays: { 3600000: null }, context },
  } as const;
  await deploy(defineKind({ name: 'carts', machine, version: 2, migrate, feeds: ['report'] }));
  expect(await run(carts().backfill('report'))).toEqual({
    entries: 1,
    unreadable: 1,
    failures: [{ key: 'b', error: expect.stringContaining('no such item') }],
  });
  expect(seen).toMatchObject([{ key: 'a', version: 2, to: 'filling', context: { items: 0 } }]);
  expect(troubled).toEqual(['carts', 'carts/b']);
});

test('`backfill` refuses invalid arguments immediately', async () => {
  const { carts, run, deploy } = await shop([]);
  await deploy(WITH_FEED);
  const messageOf = async (feed: string, options?: object) =>
    String(await run(carts().backfill(feed, options)));
  expect(await messageOf('reprot')).toContain(`the \`feeds\` of 'carts' ("report"), got "reprot"`);
  expect(await messageOf('report', { restart: 'yes' })).toContain('restart must be true or false');
  expect(await messageOf('report', { onProgress: 1 })).toContain('onProgress must be a function');
  expect(await messageOf('report', { resume: true })).toContain('resume');
});
