/** Different rules for `expose`, on a kind whose entities are created by their first event. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { entities } from '../../src/durable/index.ts';
import { expose, web } from '../../src/web/index.ts';
import { SETUPS, serve } from './engines.ts';
import { boardKind, open } from './expose.fixtures.ts';
import { through } from './node-bridge.ts';
import { orderKind } from './orders.ts';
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

  test('without the rules `send` and `create`, events and creations are refused', async () => {
    const { shop, post } = await boards({});
    const all = Promise.all([post('ask', 'b'), post('ask', 'new'), post('create', 'new')]);
    expect(await shop.settle(all)).toEqual([403, 404, 403]);
  });

  test('a rule that returns a truthy value other than `true` denies access', async () => {
    const { shop, post } = await boards({ send: () => 'yes' });
    expect(await shop.settle(post('ask', 'b'))).toBe(403);
  });

  test('a rule that returns a promise is a server error', async () => {
    const { shop, post, errors } = await boards({ send: async () => false });
    expect(await shop.settle(post('ask', 'b'))).toBe(500);
    expect(errors).toEqual([expect.stringContaining('`send` must not return a promise')]);
  });

  test('of two concurrent first events for a key, `create` authorizes only one, and the other needs `send`', async () => {
    const { shop, post } = await boards({ create: () => true });
    const both = Promise.all([post('ask', 'new'), post('ask', 'new', 'bob')]);
    expect((await shop.settle(both)).sort()).toEqual([200, 403]);
  });

  test.each([
    [{ read: undefined }, '`read` must be a function'],
    [{ sent: () => true }, '"sent" is not a rule'],
    [{ events: { 'xstate.init': null } }, 'the event "xstate.init" cannot be exposed'],
    [{ events: { 'order.*': null } }, 'the event "order.*" cannot be exposed'],
    [{ events: { pay: true } }, '`events.pay` must be a Standard Schema'],
    [{ answers: { add: () => 1 } }, '`answers` has "add", and `events` not'],
    [{ delays: [900_000] }, '`delays` must be an array of strings'],
    [{ create: () => true }, 'no event creates an entity of "orders"'],
    [{ create: { schema: null, input: () => 1 } }, '`create.allow` must be a function'],
  ])('`expose` refuses the invalid rules %o', async (rules, text) => {
    const shop = await WebNodes.open();
    const handle = entities(shop.sim.node('n1').cluster, orderKind);
    expect(() => Reflect.apply(expose, null, [handle, { ...open, ...rules }])).toThrow(text);
  });

  test('`expose` needs a kind with its machine, and `web` needs valid options', async () => {
    const shop = await WebNodes.open();
    const closed = { read: () => false, view: () => ({}) };
    expect(() => expose(shop.orders(), closed)).toThrow('needs the machine of "orders"');
    expect(() => Reflect.apply(expose, null, [orderKind, closed])).toThrow(
      'the result of entities',
    );
    const kinds = { orders: expose(entities(shop.sim.node('n1').cluster, orderKind), closed) };
    const wrong = [
      [{ kinds: {} }, 'at least one'],
      [{ kinds: { orders: closed } }, 'must be a result of expose()'],
      [{ origins: ['*'] }, 'an origin must be like'],
      [{ origins: ['null'] }, 'an origin must be like'],
      [{ origins: ['https://shop.test/'] }, 'an origin must be like'],
      [{ limits: { bodyByte: 1 } }, '"bodyByte" is not a limit'],
      [{ limits: { streams: Number.NaN } }, 'limits.streams must be a whole number above 0'],
    ] as const;
    for (const [options, text] of wrong) {
      expect(() => Reflect.apply(web, null, [{ caller: callerOf, kinds, ...options }])).toThrow(
        text,
      );
    }
  });

  async function webFor(origin: string) {
    const shop = await WebNodes.open();
    const handle = serve(engine, shop.sim.node('n1').cluster, boardKind);
    return web({ caller: callerOf, kinds: { boards: expose(handle, open) }, origins: [origin] });
  }

  test.each([
    ['https://Shop.test', 'as browsers send it: "https://shop.test"'],
    ['https://shop.test:443', 'as browsers send it: "https://shop.test"'],
    ['http://shop.test:80', 'as browsers send it: "http://shop.test"'],
    ['https://shop.test?page=1', 'as browsers send it: "https://shop.test"'],
    ['https://bücher.test', 'as browsers send it: "https://xn--bcher-kva.test"'],
    ['https://shop.test:port', 'an origin must be like'],
  ])(
    '`web` refuses the origin %s, because no browser sends it in that form',
    async (origin, text) => {
      await expect(webFor(origin)).rejects.toMatchObject({
        code: 'INVALID_WEB_OPTION',
        message: expect.stringContaining(text),
      });
    },
  );

  test.each(['https://shop.test:80', 'http://[::1]:5173', 'capacitor://localhost'])(
    '`web` accepts the listed origin %s',
    async (origin) => {
      const api = await webFor(origin);
      const preflight = { method: 'OPTIONS', headers: { origin } };
      expect((await api(new Request('http://shop.test/ask', preflight))).status).toBe(204);
    },
  );
});
