/** Nodes of release 1e0283a1 and of today's build find each other in a store, and share a kind. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { describeSqlite } from '../support/sqlite.ts';
import { type Build, folderOf, type StartedMember } from './member.ts';
import { expectAuditOfHistories, ordersAt } from './orders.ts';
import { describeRelease } from './release.ts';
import { describeStores, SECRET, type Site, sqliteSite } from './site.ts';

const OLD = '1e0283a1';
const PROBES = Array.from({ length: 16 }, (_, index) => `o-${index}`);

/** Resolves once both builds run entities, with the key of an order that each of them runs. */
async function startBoth(site: Site, first: Build) {
  const a = await site.startShop(first, 'a');
  const b = await site.startShop(first === OLD ? 'today' : OLD, 'b');
  const orders = ordersAt(a);
  await Promise.all(PROBES.map((key) => orders.create(key, key)));
  const owners = () => Promise.all(PROBES.map((key) => orders.ask(key, { type: 'whichBuild' })));
  let builds: unknown[] = [];
  const haveSettled = async () => {
    const before = builds.join();
    builds = await owners();
    return new Set(builds).size === 2 && builds.join() === before;
  };
  await expect.poll(haveSettled, { interval: 500 }).toBe(true);
  const keyOn = (build: Build) => String(PROBES[builds.indexOf(build)]);
  return { a, b, keys: [keyOn(OLD), keyOn('today')] };
}

/** The JSON lines that the command of this build prints. A failure of the command rejects. */
async function command(build: Build, seed: StartedMember, args: readonly string[]) {
  const { stdout } = await promisify(execFile)(
    process.execPath,
    [join(folderOf(build), 'dist/cli/main.js'), ...args, '--json', '--timeout=30'],
    { env: { ...process.env, CHARTMESH_SECRET: SECRET, CHARTMESH_SEEDS: seed.id } },
  );
  return stdout
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
}

describeRelease(OLD, 'entities in one cluster with release', () => {
  describeStores((openSite) => {
    test.each<Build>([OLD, 'today'])('%s starts first, and is killed later', async (first) => {
      const site = await openSite();
      const { a, b, keys } = await startBoth(site, first);
      const [viaA, viaB] = [ordersAt(a), ordersAt(b)];
      const logAt = (key: string) =>
        expect.poll(async () => (await viaB.snapshot(key))?.context.log);

      for (const key of keys) {
        const note = { type: 'note', text: 'asked' };
        expect([await viaA.ask(key, note, 'n'), await viaB.ask(key, note, 'n')]).toEqual([1, 1]);
        await expect(viaB.ask(key, { type: 'unknown' })).rejects.toMatchObject({
          reason: 'no_transition',
        });
        await viaA.ask(key, { type: 'pay' });
        await logAt(key).toEqual(['asked', 'charged']);
        await viaB.ask(key, { type: 'quote' });
        await logAt(key).toEqual(['asked', 'charged', '1 booked']);
        for (const via of [viaA, viaB]) await via.post(key, { type: 'note', text: 'posted' }, 'p');
        await logAt(key).toEqual(['asked', 'charged', '1 booked', 'posted']);
        await viaA.ask(key, { type: 'refund', failsOn: 'a' });
      }
      for (const key of keys) {
        for (const via of [viaA, viaB]) {
          expect(await via.keys({ where: { customer: key } })).toEqual([key]);
          const notes = (await via.history(key)).filter(({ event }) => event.type === 'note');
          expect(notes).toMatchObject([
            { event: { text: 'asked' } },
            { event: { text: 'posted' } },
          ]);
        }
      }
      await viaA.create('resting', 'ann');
      await viaB.ask('resting', { type: 'reserve' });
      for (const via of [viaA, viaB])
        expect(await via.keys({ in: 'reserved' })).toEqual(['resting']);

      // A refund on `a` keeps failing, until `b` takes its order over.
      await a.kill();
      await expect.poll(() => viaB.keys({ in: 'refunding' })).toEqual([]);
      for (const key of keys) {
        await logAt(key).toEqual(['asked', 'charged', '1 booked', 'posted', 'refunded']);
      }
      await expectAuditOfHistories(site, b);
    });
  });

  describeSqlite('the command of each build', () => {
    test('prints the fields that the release prints, whichever build runs the entity', async () => {
      const { a, keys } = await startBoth(sqliteSite(), OLD);
      for (const key of keys) {
        const ask = ['ask', `orders/${key}`, '{"type":"note","text":"typed"}', '--once', 'typed'];
        for (const args of [ask, ['snapshot', `orders/${key}`], ['history', `orders/${key}`]]) {
          expect(await command('today', a, args)).toMatchObject(await command(OLD, a, args));
        }
        expect((await ordersAt(a).snapshot(key))?.context.log).toEqual(['typed']);
        for (const build of [OLD, 'today'] as const) {
          const list = ['ls', 'entities', 'orders', '--where', `customer=${key}`];
          expect(await command(build, a, list)).toMatchObject([{ id: `orders/${key}` }]);
        }
      }
    });
  });
});
