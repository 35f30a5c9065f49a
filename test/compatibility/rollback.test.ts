/** Each build finishes the work that another has left in the store when it crashed. */
import { expect, test } from 'vitest';
import { LAST_RELEASE } from '../../harness/release.mjs';
import type { Build, StartedMember } from './member.ts';
import { describeStores, type MixedCluster } from './mixed-cluster.ts';
import { expectAuditOfHistories, ordersAt } from './orders.ts';
import { describeLastRelease, describeUpgrades } from './release.ts';

const ROLES = ['asking', 'done', 'halted', 'long', 'paused', 'queued', 'running', 'short'];

/** Creates an order `NAME-ROLE` for each role, and crashes while all their work is unfinished. */
async function leaveWork(site: MixedCluster, member: StartedMember, name: string) {
  const orders = ordersAt(member);
  const send = (role: string, type: string) =>
    orders.ask(`${name}-${role}`, { type, failsOn: name });
  const stepOf = async (role: string) => (await orders.snapshot(`${name}-${role}`))?.steps?.[0];
  await member.run(({ shop }) => Promise.all([shop.feed.stop(), shop.accounts.stop()]));
  await Promise.all(ROLES.map((role) => orders.create(`${name}-${role}`, name)));

  await send('running', 'pay');
  await expect.poll(() => stepOf('running')).toMatchObject({ status: 'running' });
  await send('queued', 'pay');
  await expect.poll(() => stepOf('queued')).toMatchObject({ status: 'queued', attempt: 0 });
  await send('paused', 'refund');
  await expect.poll(() => stepOf('paused')).toMatchObject({ status: 'paused' });
  await send('asking', 'quote');
  await send('done', 'close');
  await orders.post(`${name}-long`, { type: 'unknown' }, 'refused');
  await expect.poll(() => deadLetters(member, `${name}-long`)).toEqual(['no_transition']);
  await orders.ask(`${name}-long`, { type: 'note', text: 'first' }, 'note');
  await send('long', 'reserve');
  await send('halted', 'check');
  await expect.poll(() => orders.keys({ status: 'halted' })).toEqual([`${name}-halted`]);
  for (const text of ['a', 'b']) await orders.post(`${name}-halted`, { type: 'note', text }, text);

  const steps = await Promise.all(['paused', 'queued', 'running'].map(stepOf));
  const history = await orders.history(`${name}-long`);
  // The process ends before it can answer.
  send('short', 'remind').catch(() => {});
  await member.ended();
  const rows = await rowsOf(site, name);
  expect(rows.map(({ state }) => state)).toEqual([
    ...['quoting', 'closed', 'checking', 'reserved'],
    ...['refunding', 'paying', 'paying', 'reminding'],
  ]);
  expect(await site.query('select 1 from chartmesh_inbox')).not.toEqual([]);
  return { name, stepKeys: steps.map((step) => step?.key), history, reserved: rows[3] };
}

async function expectWorkToFinish(
  site: MixedCluster,
  member: StartedMember,
  { name, stepKeys, history, reserved }: Awaited<ReturnType<typeof leaveWork>>,
) {
  const orders = ordersAt(member);
  const logOf = async (role: string) => (await orders.snapshot(`${name}-${role}`))?.context.log;
  const where = { customer: name };

  // No call wakes these entities: the test only reads the table.
  await expect
    .poll(async () => (await rowsOf(site, name)).map(({ state }) => state))
    .toEqual(['open', 'closed', 'checking', 'reserved', 'open', 'open', 'open', 'open']);
  expect(await Promise.all(['asking', 'paused', 'queued', 'running', 'short'].map(logOf))).toEqual([
    ['1 booked'],
    ['refunded'],
    ['charged'],
    ['charged'],
    ['reminded'],
  ]);
  const keysOf = (role: string) => [
    ...new Set(site.effects().flatMap(({ what, key }) => (what === `${name}-${role}` ? key : []))),
  ];
  expect(['paused', 'queued', 'running'].flatMap(keysOf)).toEqual(stepKeys);

  expect(await orders.history(`${name}-long`)).toEqual(history);
  expect(await deadLetters(member, `${name}-long`)).toEqual(['no_transition']);
  expect(await orders.ask(`${name}-long`, { type: 'note', text: 'first' }, 'note')).toBe(1);
  expect(await orders.ask(`${name}-long`, { type: 'note', text: 'second' })).toBe(2);
  expect((await rowsOf(site, name))[3]).toEqual(reserved);

  expect(await orders.keys({ where })).toEqual(ROLES.map((role) => `${name}-${role}`));
  expect(await orders.keys({ where, in: 'reserved' })).toEqual([`${name}-long`]);
  expect(await orders.keys({ where, status: 'done' })).toEqual([`${name}-done`]);
  expect(await orders.keys({ status: 'halted' })).toEqual([`${name}-halted`]);

  await orders.post(`${name}-halted`, { type: 'note', text: 'a' }, 'a');
  await member.run(({ shop }, key) => shop.orders.retry(key), `${name}-halted`);
  await expect.poll(() => logOf('halted')).toEqual(['checked', 'a', 'b']);
  await expectAuditOfHistories(site, member);
}

async function rowsOf(site: MixedCluster, name: string) {
  return (await site.list('orders')).filter(({ key }) => String(key).startsWith(`${name}-`));
}

function deadLetters(member: StartedMember, key: string) {
  return member.run(
    async ({ shop }, id) =>
      (await shop.orders.deadLetters({ key: id })).map(({ reason }) => reason),
    key,
  );
}

describeUpgrades('steps, delays, histories and dead letters', '0.1.0-c', (release) => {
  describeStores((openCluster) => {
    test('the work that the release has left is finished', async () => {
      const site = await openCluster();
      const old = await site.startShop(release, 'first');
      const work = await leaveWork(site, old, 'first');
      await expectWorkToFinish(site, await site.startShop('today', 'upgrade', old), work);
    });
  });
});

describeLastRelease('the data of release', () => {
  describeStores((openCluster) => {
    test('survives an upgrade, a rollback and another upgrade', async () => {
      const site = await openCluster();
      let member = await site.startShop(LAST_RELEASE, 'first');
      const deploys: readonly (readonly [leaver: string, next: Build, name: string])[] = [
        ['first', 'today', 'upgrade'],
        ['upgrade', LAST_RELEASE, 'rollback'],
        ['rollback', 'today', 'last'],
      ];
      for (const [leaver, build, name] of deploys) {
        const work = await leaveWork(site, member, leaver);
        member = await site.startShop(build, name, member);
        await expectWorkToFinish(site, member, work);
      }
    }, 300_000);
  });
});
