import { expect, test } from 'vitest';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { cartKind, cartOptions } from '../../durable/feed/carts.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';

/**
 * Creates two carts, and then adds a feed to their kind. `options` are further changes to the kind
 * in the same deploy.
 */
async function shop(guestsMayManage: boolean, options = {}) {
  const node = await LocalNode.start({ store: memoryStore(), guestsMayManage });
  const old = entities(node.cluster, cartKind([]));
  for (const key of ['a', 'b']) await old.create(key);
  await old.stop();
  const carts = entities(
    node.cluster,
    defineKind({ ...cartOptions(), ...options, feeds: ['report'] }),
  );
  const keys: string[] = [];
  carts.feed('report', ({ key }) => void keys.push(key));
  await carts.started;
  const cli = (...args: readonly string[]) =>
    callProgram(['backfill', 'carts', ...args], { CHARTMESH_SEEDS: node.id });
  return { cli, keys };
}

test('`backfill` fills a feed once it is confirmed', async () => {
  const { cli, keys } = await shop(true);
  expect(await cli('report')).toMatchObject({ code: 2, stderr: expect.stringContaining('--yes') });
  expect((await cli('reprot', '--yes')).stderr).toContain('("report"), got "reprot"');
  expect(await cli('report', '--yes')).toMatchObject({ code: 0, stdout: '2 entries added\n' });
  await expect.poll(() => keys.sort()).toEqual(['a', 'b']);
  const { stdout } = await cli('report', '--yes', '--restart', '--json');
  expect(JSON.parse(stdout)).toEqual({
    kind: 'carts',
    feed: 'report',
    entries: 2,
    unreadable: 0,
    failures: [],
  });
});

test('`backfill` lists the entities that it cannot read, and fails', async () => {
  const context = () => {
    throw new Error('no such item');
  };
  const { cli } = await shop(true, { version: 2, migrate: { 1: { context } } });
  expect(await cli('report', '--yes')).toEqual({
    code: 1,
    stdout: expect.stringMatching(/^0 entries added\n {2}no entry for carts\/a: .*no such item/),
    stderr: expect.stringContaining('2 entities of carts could not be read'),
  });
});

test('`backfill` needs `guestsMayManage`', async () => {
  const { cli } = await shop(false);
  expect(await cli('report', '--yes')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('guestsMayManage'),
  });
});
