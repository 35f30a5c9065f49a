import { describe, expect, onTestFinished, test } from 'vitest';
import { expose, web } from '../../src/web/index.ts';
import { SETUPS, serve } from './engines.ts';
import { boardKind, open } from './expose.fixtures.ts';
import { through } from './node-bridge.ts';
import { callerOf, framesOf, requestOf, statesIn, WebNodes } from './web-nodes.ts';

describe.each(SETUPS)('a web handler for %s, called through %s:', (engine, path) => {
  async function boards(rules: object) {
    const shop = await WebNodes.open();
    const handle = serve(engine, shop.sim.node('n1').cluster, boardKind);
    const errors: string[] = [];
    const api = through(
      path,
      web({
        caller: callerOf,
        kinds: { boards: expose(handle, { ...open, ...rules }) },
        onError: (error) => errors.push(String(error)),
      }),
    );
    onTestFinished(() => api.close());
    await shop.settle(handle.get('b').ask({ type: 'sign', by: 'eve' }));
    let events = 0;
    const post = async (action: string, key: string, user = 'ann') => {
      const body = { kind: 'boards', key, event: { type: 'sign' }, once: `${events++}` };
      return (await api(requestOf(action, body, { user }))).status;
    };
    const watch = async (...keys: string[]) => {
      const wanted = keys.map((key) => ({ kind: 'boards', key }));
      const frames = framesOf(await api(requestOf('watch', { entities: wanted, poll: true })));
      await shop.sim.advance(500);
      return statesIn(frames).map(({ status }) => status);
    };
    return { shop, errors, post, watch };
  }

  test.each([
    ['counts the fields', (context: object) => Object.keys(context).length < 2],
    ['asks for absent ones', (context: object) => !('ann' in context || 'bob' in context)],
    [
      'asks for own ones',
      (context: object) => !['ann', 'bob'].some((n) => Object.hasOwn(context, n)),
    ],
  ])(
    'of two concurrent events, only one runs if the first changes the context that `send` has inspected (the rule %s)',
    async (_, isFree) => {
      const { shop, post } = await boards({
        send: (facts: { context: object }) => isFree(facts.context),
      });
      const both = Promise.all([post('ask', 'b'), post('ask', 'b', 'bob')]);
      expect((await shop.settle(both)).sort()).toEqual([200, 403]);
    },
  );

  test('a `view` that fails makes only its entity unavailable, and is reported at most once a second', async () => {
    const view = ({ key }: { key: string }) => ({ n: key === 'fine' ? 1 : 1n });
    const { shop, post, watch, errors } = await boards({ view, create: () => true });
    await shop.settle(post('ask', 'fine'));
    await shop.settle(post('ask', 'c'));
    expect((await watch('b', 'fine', 'c')).sort()).toEqual([
      'active',
      'unavailable',
      'unavailable',
    ]);
    expect(errors).toEqual([expect.stringContaining('BigInt')]);
  });

  test('a failing `answers` function is reported as a failure with the event delivered', async () => {
    const shop = await WebNodes.open();
    const handle = serve(engine, shop.sim.node('n1').cluster, boardKind);
    const exposed = expose(handle, { ...open, create: () => true, answers: { sign: () => 1n } });
    const api = through(
      path,
      web({ caller: callerOf, kinds: { boards: exposed }, onError: () => {} }),
    );
    const body = { kind: 'boards', key: 'b', event: { type: 'sign' }, once: 'a' };
    const response = await shop.settle(api(requestOf('ask', body)));
    expect(await response.json()).toMatchObject({ error: { reason: 'failed', delivered: 'yes' } });
  });
});
