/** A proxy holds a request up until the page has given up on it, and has sent another event. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind } from '../../src/durable/index.ts';
import { LiveKind } from '../../src/durable/live.ts';
import { EntityError } from '../../src/errors/durable.ts';
import { createSimulation } from '../../src/testing/index.ts';
import { expose, web } from '../../src/web/index.ts';
import { ENGINES, type Engine, serve } from '../web/engines.ts';
import { callerOf, requestOf, WebNodes } from '../web/web-nodes.ts';

const note = (text: string) => ({ type: 'note', text }) as const;

async function afterTimeout(engine: Engine, options: { once?: string } = {}) {
  const shop = await WebNodes.open({ engine, nodes: 2 });
  const requests: Request[] = [];
  const client = shop.client('ann', {
    fetch(url, init) {
      if (requests.push(new Request(url, { ...init, signal: null })) > 1)
        return shop.fetch(url, init);
      return new Promise((_, reject) => init.signal?.addEventListener('abort', reject));
    },
  });
  const order = () => client.entity('orders', 'o-1');
  const first = order().ask(note('first'), { timeoutMs: 1_000, ...options });
  await expect(shop.settle(first)).rejects.toMatchObject({ reason: 'timeout', delivered: 'maybe' });
  return {
    shop,
    client,
    requests,
    ask: (text: string) => shop.settle(order().ask(note(text))),
    release: () => shop.answerTo(requests[0] as Request),
  };
}

describe.each(ENGINES)('an event for %s that has timed out', (engine) => {
  test('is refused if it arrives after the next event', async () => {
    const { shop, ask, release } = await afterTimeout(engine);
    await ask('second');
    expect(await release()).toMatchObject({ error: { reason: 'once_conflict' } });
    expect((await shop.stored())?.note).toBe('ann: second');
  });

  test('does not hinder the next event if it has run before it', async () => {
    const { shop, ask, release } = await afterTimeout(engine);
    expect(await release()).toMatchObject({ status: 200 });
    await ask('second');
    expect([(await shop.stored())?.note, shop.errors]).toEqual(['ann: second', []]);
  });

  test('still runs if it has a `once` of the application', async () => {
    const { ask, release } = await afterTimeout(engine, { once: 'mine' });
    await ask('second');
    expect(await release()).toMatchObject({ status: 200 });
  });

  test('is still revoked after an event for another key has succeeded', async () => {
    const { shop, client, ask, release } = await afterTimeout(engine);
    await shop.settle(shop.orders().create('o-2', { owner: 'ann', cents: 0 }));
    await shop.settle(client.entity('orders', 'o-2').ask(note('other')));
    await ask('second');
    expect(await release()).toMatchObject({ error: { reason: 'once_conflict' } });
  });

  test('is named only until a later event has succeeded', async () => {
    const { ask, requests } = await afterTimeout(engine);
    await ask('second');
    await ask('third');
    const bodies = await Promise.all(requests.map((request) => request.text()));
    expect(bodies.map((body) => body.includes('abandoned'))).toEqual([false, true, false]);
  });

  test('is refused if it arrives after the event that has created its receiver', async () => {
    const sim = createSimulation({ seed: 1, nodes: 1 });
    onTestFinished(() => sim.dispose());
    sim.start();
    await sim.waitForConvergence();
    const machine = createMachine({ types: { events: {} as { type: 'flip' } }, on: { flip: {} } });
    const served = serve(
      engine,
      sim.node('n1').cluster,
      defineKind({ name: 'lamps', machine, input: () => undefined }),
    );
    const yes = () => true;
    const lamps = expose(served, {
      events: { flip: null },
      create: yes,
      read: yes,
      send: yes,
      view: () => ({}),
    });
    const api = web({ caller: callerOf, kinds: { lamps } });
    onTestFinished(() => api.close());
    const statusOf = async (more: object) => {
      const body = { kind: 'lamps', key: 'a', event: { type: 'flip' }, ...more };
      return (await sim.settle(api(requestOf('ask', body)))).status;
    };
    expect(await statusOf({ once: 'second', abandoned: ['first'] })).toBe(200);
    expect([await statusOf({ once: 'first' }), await statusOf({ once: 'third' })]).toEqual([
      409, 200,
    ]);
  });

  test('is not revoked by a request that the rules deny', async () => {
    const shop = await WebNodes.open({ engine });
    const denied = await shop.ask('ann', { type: 'ship' }, { abandoned: ['a'] });
    const late = await shop.ask('ann', note('first'), { once: 'a' });
    expect([denied.status, late.status]).toEqual([403, 200]);
  });
});

test('an entity still refuses an abandoned event after its nodes have crashed', async () => {
  const { shop, ask, release } = await afterTimeout('entities');
  await ask('second');
  shop.crash('n1');
  shop.crash('n2');
  await shop.sim.advance(60_000);
  expect(await release()).toMatchObject({ error: { reason: 'once_conflict' } });
});

test('if a revocation times out, the next event waits until it has been repeated', async () => {
  const { ask, release } = await afterTimeout('entities');
  const spy = vi.spyOn(LiveKind.prototype, 'ask');
  onTestFinished(() => spy.mockRestore());
  spy.mockRejectedValueOnce(new EntityError('orders/o-1', 'timeout', 'maybe'));
  await ask('second');
  expect(await release()).toMatchObject({ error: { reason: 'once_conflict' } });
});
