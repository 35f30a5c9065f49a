/**
 * Mistakes and outages for which a page gets only a generic error. Their causes go to `onError`.
 */
import * as v from 'valibot';
import { expect, onTestFinished, test } from 'vitest';
import { createMachine } from 'xstate';
import * as mini from 'zod/mini';
import { defineKind, entities } from '../../src/durable/index.ts';
import { expose, web } from '../../src/web/index.ts';
import { exposeOrders, orderKind } from './orders.ts';
import { framesOf, requestOf, statesIn, WebNodes } from './web-nodes.ts';

const never = () => new Promise<never>(() => {});

/** The kind takes sizes up to 10, and the rules take any number. */
async function padsOf(shop: WebNodes, isFree: () => Promise<boolean> = never) {
  type Claim = { type: 'claim'; name: string };
  const events = {} as { type: 'grow'; size: number } | { type: 'check' } | Claim;
  const kind = defineKind({
    name: 'pads',
    machine: createMachine({ types: { events }, on: { grow: {} } }),
    input: () => undefined,
    schema: v.variant('type', [
      v.object({ type: v.literal('grow'), size: v.pipe(v.number(), v.maxValue(10)) }),
      v.object({ type: v.literal('check') }),
      v.object({ type: v.literal('claim'), name: v.string() }),
    ]),
  });
  const pads = expose(entities(shop.sim.node('n1').cluster, kind), {
    read: () => true,
    view: () => null,
    events: {
      grow: v.object({ size: v.number() }),
      check: v.pipeAsync(v.object({}), v.checkAsync(never)),
      claim: mini.object({ name: mini.string().check(mini.refine(isFree)) }),
    },
    create: () => true,
  });
  const onError = (error: unknown, id: string) => shop.errors.push({ error, id });
  const api = web({ caller: () => ({ id: 'ann' }), kinds: { pads }, onError });
  onTestFinished(() => api.close());
  return async (event: object) => {
    const request = requestOf('ask', { kind: 'pads', key: 'p', once: 'a', event });
    return (await shop.settle(api(request))).json();
  };
}

test('a `caller` function that hangs is reported to `onError`, and the page gets `unavailable` with `delivered: no`', async () => {
  const shop = await WebNodes.open({ caller: never });
  const { error } = await shop.ask('ann', { type: 'pay' });
  expect(error).toEqual({ reason: 'unavailable', delivered: 'no', id: shop.errors[0]?.id });
  expect(String(shop.errors[0]?.error)).toContain('`caller` did not return within 10000 ms');
});

test('an async event schema that hangs is reported to `onError`, and the page gets `unavailable`', async () => {
  const shop = await WebNodes.open();
  const post = await padsOf(shop);
  const answer = await post({ type: 'check' });
  expect(answer).toMatchObject({ error: { reason: 'unavailable', delivered: 'no' } });
  expect(String(shop.errors[0]?.error)).toContain('A schema did not return');
});

test('an async check of zod/mini that rejects runs once, and is reported to `onError`', async () => {
  const shop = await WebNodes.open();
  let queries = 0;
  const post = await padsOf(shop, async () => {
    queries += 1;
    throw new Error('the database is down');
  });
  expect(await post({ type: 'claim', name: 'ann' })).toMatchObject({ error: { delivered: 'no' } });
  expect([String(shop.errors[0]?.error), queries]).toEqual(['Error: the database is down', 1]);
});

test('a caller’s `until` in seconds instead of milliseconds causes a 500, and an error that says so', async () => {
  const shop = await WebNodes.open({ caller: () => ({ id: 'ann', until: 1_800_000_000 }) });
  expect(await shop.ask('ann', { type: 'pay' })).toMatchObject({ status: 500 });
  expect(String(shop.errors[0]?.error)).toContain('`until` of a caller is in seconds');
});

test('an event that passes the schema of `expose` but not that of the kind is `invalid`, and is reported to `onError`', async () => {
  const shop = await WebNodes.open();
  const post = await padsOf(shop);
  const answer = await post({ type: 'grow', size: 11 });
  expect(answer).toEqual({ error: { reason: 'invalid', delivered: 'no', id: shop.errors[0]?.id } });
  expect(shop.errors).toMatchObject([{ error: { reason: 'invalid' } }]);
});

test('a cluster that is not running is reported, for a stream and for an event', async () => {
  const shop = await WebNodes.open();
  await shop.settle(shop.sim.node('n1').cluster.stop());
  const frames = await shop.watch({ user: 'ann' }, ['o-1', 'o-2']);
  await shop.sim.advance(21_000);
  expect(statesIn(frames)).toEqual([{ status: 'unavailable' }, { status: 'unavailable' }]);
  expect(shop.errors).toMatchObject([{ error: { reason: 'stopped' } }]);
  const { error } = await shop.ask('ann', { type: 'pay' });
  expect(error).toEqual({ reason: 'unavailable', delivered: 'no', id: shop.errors[1]?.id });
  expect(shop.errors).toHaveLength(2);
});

test('a stream shorter than `askMs` reports an entity without a state as unavailable', async () => {
  const shop = await WebNodes.open({ limits: { streamMs: 5_000 } });
  const client = shop.client('ann');
  const [shown, other] = [client.entity('orders', 'o-1'), client.entity('orders', 'o-2')];
  shown.subscribe(() => {});
  await shop.sim.advance(1_000);
  await shop.settle(shop.sim.node('n1').cluster.stop());
  other.subscribe(() => {});
  await shop.sim.advance(60_000);
  expect([shown.getSnapshot().stale, other.getSnapshot().status]).toEqual([true, 'unavailable']);
  expect(shop.errors[0]).toMatchObject({ error: { reason: 'stopped' } });
});

test('a stream that ends early because of the caller’s `until` reports an entity without a state as unavailable', async () => {
  const caller = () => ({ id: 'ann', until: shop.sim.clock.wallNow() + 5_000 });
  const shop: WebNodes = await WebNodes.open({ caller });
  await shop.settle(shop.sim.node('n1').cluster.stop());
  const shown = shop.client('ann').entity('orders', 'o-1');
  shown.subscribe(() => {});
  await shop.sim.advance(60_000);
  expect(shown.getSnapshot().status).toBe('unavailable');
  expect(shop.errors[0]).toMatchObject({ error: { reason: 'stopped' } });
});

test('an unavailable entity does not end its stream before the other entities are reported', async () => {
  const shop = await WebNodes.open({ nodes: 2 });
  const ordersOn = (node: string) => entities(shop.sim.node(node).cluster, orderKind);
  const broken = expose(ordersOn('n1'), { read: () => true, view: () => new Set() });
  const away = exposeOrders(ordersOn('n2'));
  await shop.settle(shop.sim.node('n2').cluster.stop());
  const onError = (error: unknown, id: string) => shop.errors.push({ error, id });
  const api = web({ caller: () => ({ id: 'ann' }), kinds: { broken, away }, onError });
  onTestFinished(() => api.close());
  const wanted = ['broken', 'away'].map((kind) => ({ kind, key: 'o-1' }));
  const frames = framesOf(await shop.settle(api(requestOf('watch', { entities: wanted }))));
  await shop.sim.advance(21_000);
  expect(statesIn(frames)).toEqual([{ status: 'unavailable' }, { status: 'unavailable' }]);
  expect(frames.at(-1)).toEqual({ type: 'bye' });
  expect(shop.errors.at(-1)).toMatchObject({ error: { reason: 'stopped' } });
});
