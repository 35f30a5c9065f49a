/** What the handler accepts and what it reveals. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { ClusterNotStartedError } from '../../src/errors.ts';
import { WEB_LIMITS } from '../../src/limits/web.ts';
import { SETUPS } from './engines.ts';
import { SECRET } from './orders.ts';
import { ADD, refusal } from './web.fixtures.ts';
import { requestOf, WebNodes } from './web-nodes.ts';

describe.each(SETUPS)('a web handler for %s, called through %s:', (engine, path) => {
  describe('an event', () => {
    test('is answered with the part of its reply that `answers` exposes, and with the caller’s view', async () => {
      const shop = await WebNodes.open({ engine, path });
      const outcome = await shop.ask('ann', { type: 'add', cents: 420 });
      expect(outcome).toEqual({
        status: 200,
        caller: 'ann',
        answer: 420,
        state: {
          status: 'active',
          life: expect.any(String),
          revision: expect.any(Number),
          value: 'open',
          context: { cents: 420, note: '' },
          tags: ['editable'],
          can: ['pay', 'crash', 'add', 'transfer', 'note'],
          delays: { payWithin: expect.closeTo(shop.sim.clock.wallNow() + 900_000, -4) },
        },
      });
    });

    test('reaches the machine with the caller’s id in `by`, whatever `by` the client has sent', async () => {
      const shop = await WebNodes.open({ engine, path });
      await shop.ask('ann', { type: 'note', text: 'hi', by: 'clerk' });
      expect(await shop.stored()).toMatchObject({ note: 'ann: hi' });
    });

    test('with a number in `by` is refused, since the caller would replace it', async () => {
      const shop = await WebNodes.open({ engine, path });
      const reply = await shop.ask('ann', { type: 'note', text: 'hi', by: 5 });
      expect(JSON.stringify(reply)).toContain('The field `by` is kept for the caller');
      expect(await shop.stored()).not.toMatchObject({ note: 'ann: hi' });
    });

    test.each(['review', 'xstate.after.payWithin.(machine).open', 'constructor', '*'])(
      'of the type %s, which is not listed in `events`, is refused',
      async (type) => {
        const shop = await WebNodes.open({ engine, path });
        expect(await shop.ask('ann', { type })).toMatchObject(refusal(422, 'invalid'));
      },
    );

    test('that its schema refuses gets the validation issues, and nothing else from the schema', async () => {
      const shop = await WebNodes.open({ engine, path });
      const { error } = await shop.ask('ann', { type: 'add', cents: -1 });
      const issues = [{ message: 'Invalid value: Expected >=0 but received -1', path: ['cents'] }];
      expect(error).toEqual({ reason: 'invalid', delivered: 'no', issues });
    });

    test('is refused by a guard, by the rule `send`, and by a finished entity', async () => {
      const shop = await WebNodes.open({ engine, path });
      expect(await shop.ask('ann', { type: 'pay' })).toMatchObject({
        error: { reason: 'refused' },
      });
      await shop.ask('ann', { type: 'add', cents: 1 });
      await shop.ask('ann', { type: 'pay' });
      expect(await shop.ask('ann', { type: 'ship' })).toEqual(refusal(403, 'forbidden'));
      const shipped = await shop.ask('clerk', { type: 'ship' });
      expect(shipped).toMatchObject({ state: { status: 'done', can: [], delays: {} } });
      const late = await shop.ask('clerk', { type: 'ship' });
      expect(late).toEqual(refusal(409, 'refused'));
      expect(JSON.stringify([shipped, late])).not.toContain(SECRET);
    });

    test('of an unauthorized caller gets the same response as one for an unknown key or kind', async () => {
      const shop = await WebNodes.open({ engine, path });
      for (const more of [{}, { key: 'o-2' }, { kind: 'invoices' }, { kind: '__proto__' }]) {
        expect(await shop.ask('bob', { type: 'pay' }, more)).toEqual(refusal(404, 'missing'));
      }
      expect(await shop.stored('o-2')).toBeUndefined();
    });

    test('that throws gives the client an id, and the log the error under that id', async () => {
      const shop = await WebNodes.open({ engine, path });
      const { error } = await shop.ask('ann', { type: 'crash' });
      expect(error).toEqual({ reason: 'failed', delivered: 'no', id: shop.errors[0]?.id });
      expect(shop.errors).toMatchObject([{ error: { reason: 'threw' } }]);
    });

    // Rooms have no store.
    if (engine === 'entities') {
      test('is unavailable during a store outage', async () => {
        const shop = await WebNodes.open({ engine, path });
        shop.sim.store.cut('n1');
        expect(await shop.ask('ann', ADD.event)).toEqual(refusal(503, 'unavailable'));
        expect(shop.errors).toEqual([]);
        shop.sim.restore();
      });
    }

    test('that was queued under another user’s login is refused with `other_caller`', async () => {
      const shop = await WebNodes.open({ engine, path });
      expect(await shop.ask('ann', ADD.event, { as: 'bob' })).toEqual(refusal(409, 'other_caller'));
    });
  });

  describe('`once`', () => {
    test('is scoped to its caller', async () => {
      const shop = await WebNodes.open({ engine, path });
      await shop.ask('ann', ADD.event, { once: 'a' });
      expect(await shop.ask('bob', ADD.event, { once: 'a' })).toEqual(refusal(404, 'missing'));
      await shop.tell({ type: 'transfer', to: 'bob' });
      expect(await shop.ask('bob', ADD.event, { once: 'a' })).toMatchObject({ answer: 10 });
    });

    // A room's `ask` has no option `once`.
    if (engine === 'entities') {
      test('is stored with a hash of its caller, since it outlasts `forget`', async () => {
        const shop = await WebNodes.open({ engine, path });
        await shop.ask('ann', ADD.event, { once: 'a' });
        const once = 'web:SZFeDX1LQC4wF9AQvBwOg8rGx5fWwW5mNA_jJoaTpqE:a';
        const repeated = shop.orders().get('o-1').ask({ type: 'pay' }, { once });
        await expect(shop.settle(repeated)).rejects.toMatchObject({ reason: 'once_conflict' });
      });
    }

    test('makes a retry succeed even if the event has revoked its caller’s read access', async () => {
      const shop = await WebNodes.open({ engine, path });
      const giveAway = () => shop.ask('ann', { type: 'transfer', to: 'bob' }, { once: 'a' });
      const success = { status: 200, caller: 'ann', state: { status: 'missing' } };
      expect([await giveAway(), await giveAway()]).toEqual([success, success]);
    });

    // After `forget`, a room no longer remembers which requests it has processed.
    if (engine === 'entities') {
      test('keeps an event from running again after the entity was forgotten and created anew', async () => {
        const shop = await WebNodes.open({ engine, path });
        await shop.answerTo(requestOf('ask', ADD));
        await shop.settle(shop.orders().forget('o-1'));
        await shop.settle(shop.orders().create('o-1', { owner: 'ann', cents: 0 }));
        await shop.answerTo(requestOf('ask', ADD));
        expect(await shop.stored()).toMatchObject({ cents: 0 });
      });
    }
  });

  describe('a creation', () => {
    const create = (shop: WebNodes, user: string, key: string, data: unknown) =>
      shop.answerTo(requestOf('create', { kind: 'orders', key, data }, { user }));

    test('takes its input from the rule, and may be retried', async () => {
      const shop = await WebNodes.open({ engine, path });
      const created = { status: 200, state: { value: 'open', context: { cents: 7 } } };
      expect(await create(shop, 'bob', 'o-2', { cents: 7, owner: 'ann' })).toMatchObject(created);
      expect(await create(shop, 'bob', 'o-2', { cents: 7 })).toMatchObject(created);
      expect(await shop.stored('o-2')).toMatchObject({ owner: 'bob' });
    });

    // Rooms have no history.
    if (engine === 'entities') {
      test('records its caller in the history, and so does each event', async () => {
        const shop = await WebNodes.open({ engine, path });
        await create(shop, 'bob', 'o-2', { cents: 7 });
        await shop.ask('bob', { type: 'pay' }, { key: 'o-2' });
        await shop.ask('clerk', { type: 'ship' }, { key: 'o-2' });
        const history = await shop.settle(shop.orders().get('o-2').history());
        expect(history.map(({ by }) => by)).toEqual(['bob', 'bob', 'clerk']);
      });
    }

    test('is refused if the key is taken, the data fails the schema, or `allow` denies it', async () => {
      const shop = await WebNodes.open({ engine, path });
      expect(await create(shop, 'bob', 'o-1', { cents: 0 })).toEqual(refusal(409, 'exists'));
      expect(await create(shop, 'bob', 'o-2', {})).toMatchObject(refusal(422, 'invalid'));
      expect(await create(shop, 'bob', 'x', { cents: 0 })).toEqual(refusal(403, 'forbidden'));
      expect([await shop.stored('o-2'), await shop.stored('x')]).toEqual([undefined, undefined]);
    });
  });

  describe('a cross-origin request', () => {
    const from = (site: string, origin: string) => ({
      user: 'ann',
      'sec-fetch-site': site,
      origin,
    });

    test.each(['cross-site', 'same-site', 'none'])(
      'from an unlisted origin is refused when `sec-fetch-site` is %s',
      async (site) => {
        const shop = await WebNodes.open({ engine, path, origins: ['https://app.test'] });
        const response = await shop.api()(requestOf('ask', ADD, from(site, 'https://other.test')));
        expect([response.status, await response.json()]).toEqual([
          403,
          { error: { reason: 'cross_origin', delivered: 'no' } },
        ]);
        expect(response.headers.has('access-control-allow-origin')).toBe(false);
      },
    );

    test.each(['text/plain', 'text/plain; application/json', 'application/json-seq', ''])(
      'is refused with the content type "%s", even without a `sec-fetch-site` header',
      async (type) => {
        const shop = await WebNodes.open({ engine, path });
        const request = requestOf('ask', ADD, { user: 'ann', 'content-type': type });
        expect(await shop.answerTo(request)).toEqual(refusal(415, 'bad_request'));
      },
    );

    test('is accepted from a listed origin, like a same-origin or non-browser request', async () => {
      const shop = await WebNodes.open({ engine, path, origins: ['https://app.test'] });
      const listed = from('cross-site', 'https://app.test');
      for (const headers of [listed, from('same-origin', 'https://shop.test'), { user: 'ann' }]) {
        const response = await shop.settle(shop.api()(requestOf('ask', ADD, headers)));
        expect([response.status, response.headers.get('access-control-allow-origin')]).toEqual([
          200,
          headers === listed ? 'https://app.test' : null,
        ]);
      }
    });

    test('gets a successful preflight only from a listed origin, and GET is never allowed', async () => {
      const shop = await WebNodes.open({ engine, path, origins: ['https://app.test'] });
      const statusOf = async (method: string, origin: string) => {
        const headers = { origin, user: 'ann' };
        return (await shop.api()(new Request('http://shop.test/ask', { method, headers }))).status;
      };
      expect(await statusOf('OPTIONS', 'https://app.test')).toBe(204);
      expect(await statusOf('OPTIONS', 'https://other.test')).toBe(405);
      expect(await statusOf('GET', 'https://app.test')).toBe(405);
    });
  });

  describe('a caller', () => {
    test('is required, with a login that has not expired', async () => {
      const shop = await WebNodes.open({ engine, path });
      for (const headers of [{}, { user: 'ann', until: '0' }]) {
        const outcome = await shop.answerTo(requestOf('ask', ADD, headers));
        expect(outcome).toEqual(refusal(401, 'unauthenticated'));
      }
    });

    test.each([
      [{ user: 'a'.repeat(257) }, 'the id of a caller must be a string of 1 to 256 bytes'],
      [{ user: 'ann', until: 'tomorrow' }, '`until` of a caller must be milliseconds since 1970'],
    ])('with an invalid `id` or `until` causes a 500', async (headers, reason) => {
      const shop = await WebNodes.open({ engine, path });
      expect(await shop.answerTo(requestOf('ask', ADD, headers))).toMatchObject({ status: 500 });
      expect(shop.errors).toMatchObject([{ error: { reason } }]);
    });

    test('gets its initial state for a server-rendered page from `api.read`', async () => {
      const shop = await WebNodes.open({ engine, path });
      const read = (headers: Record<string, string>) =>
        shop.settle(
          shop.api().read(new Request('http://shop.test/', { headers }), 'orders', 'o-1'),
        );
      const first = await read({ user: 'ann' });
      expect(first).toMatchObject({ caller: 'ann', state: { context: { cents: 0 } } });
      const missing = { kind: 'orders', key: 'o-1', state: { status: 'missing' } };
      expect(await read({ user: 'bob' })).toEqual({ ...missing, caller: 'bob' });
      expect(await read({})).toEqual(missing);
    });
  });

  describe('the limit', () => {
    const note = (more: unknown) => ({ ...ADD, event: { type: 'note', text: '', more } });
    const streamed = (body: ReadableStream, until = '') =>
      new Request(requestOf('ask', '', { user: 'ann', until }), { body, duplex: 'half' });

    test('on bytes lets the largest body pass, and refuses one byte more', async () => {
      const shop = await WebNodes.open({ engine, path });
      const sized = (bytes: number) => requestOf('ask', JSON.stringify(ADD).padEnd(bytes));
      expect(await shop.answerTo(sized(65_536))).toMatchObject({ status: 200 });
      expect(await shop.answerTo(sized(65_537))).toEqual(refusal(413, 'too_large'));
    });

    test('on bytes stops the reading of an endless body', async () => {
      const shop = await WebNodes.open({ engine, path });
      let chunks = 0;
      const endless = streamed(
        new ReadableStream({
          pull(controller) {
            chunks += 1;
            controller.enqueue(new Uint8Array(16_384).fill(32));
          },
        }),
      );
      expect(await shop.answerTo(endless)).toEqual(refusal(413, 'too_large'));
      expect(chunks).toBeLessThan(8);
    });

    test('on time refuses a body that never ends', async () => {
      const shop = await WebNodes.open({ engine, path });
      const began = shop.sim.clock.now();
      expect(await shop.answerTo(streamed(new ReadableStream()))).toEqual(refusal(408, 'timeout'));
      expect(shop.sim.clock.now() - began).toBe(10_000);
    });

    test('on the lifetime of a login applies to a body that arrives after it expires', async () => {
      const shop = await WebNodes.open({ engine, path });
      const { clock } = shop.sim;
      const { readable, writable } = new TransformStream();
      clock.setTimeout(() => void new Response(JSON.stringify(ADD)).body?.pipeTo(writable), 2_000);
      const late = streamed(readable, `${clock.wallNow() + 1_000}`);
      expect(await shop.answerTo(late)).toEqual(refusal(401, 'unauthenticated'));
    });

    test('on nesting lets 32 levels pass, and refuses more', async () => {
      const shop = await WebNodes.open({ engine, path });
      const nested = (levels: number) => {
        const arrays = '['.repeat(levels - 2) + ']'.repeat(levels - 2);
        return shop.answerTo(requestOf('ask', JSON.stringify(note(null)).replace('null', arrays)));
      };
      expect(await nested(32)).toMatchObject({ status: 200 });
      expect(await nested(33)).toEqual(refusal(413, 'too_large'));
      expect(await nested(30_000)).toEqual(refusal(413, 'too_large'));
    });

    test.each(['1e999', '{"__proto__":{"owner":"bob"}}'])('on values refuses %s', async (value) => {
      const shop = await WebNodes.open({ engine, path });
      const body = JSON.stringify(note(null)).replace('null', value);
      expect(await shop.answerTo(requestOf('ask', body))).toEqual(refusal(400, 'bad_request'));
    });

    test('on the request rate answers 429 to one caller without affecting others, and admits that caller again later', async () => {
      const shop = await WebNodes.open({ engine, path });
      const passing = async (user: string, count: number) => {
        const request = () => shop.api()(requestOf('watch', {}, { user }));
        const responses = await Promise.all(Array.from({ length: count }, request));
        return responses.filter(({ status }) => status !== 429).length;
      };
      expect(await passing('ann', 210)).toBe(WEB_LIMITS.requestBurst);
      expect(await shop.ask('ann', ADD.event)).toEqual(refusal(429, 'too_many_requests'));
      expect(await passing('bob', 1)).toBe(1);
      await shop.sim.advance(1_000);
      expect(await passing('ann', 60)).toBe(WEB_LIMITS.requestsPerSecond);
    });
  });

  test.each([
    ['no `onError`', undefined],
    ['an `onError` that throws', () => Promise.reject(new Error('no log'))],
  ])('with %s an error is logged as a one-line warning', async (_, onError) => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    onTestFinished(() => warn.mockRestore());
    const caller = () => Promise.reject(new Error('first\nsecond'));
    const shop = await WebNodes.open(
      Object.assign({ engine, path, caller }, { onError: onError as never }),
    );
    expect(await shop.ask('ann', ADD.event)).toMatchObject(refusal(500, 'failed'));
    const line = /^A web request failed \(\w{16}\): ".*first\\n *second.*"$/;
    expect(warn.mock.calls).toEqual([
      [expect.stringMatching(line), { code: 'CHARTMESH_WEB_FAILED' }],
    ]);
  });

  test('an error of this package is logged with its code and hint, and without a stack', async () => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    onTestFinished(() => warn.mockRestore());
    const caller = () => Promise.reject(new ClusterNotStartedError());
    const shop = await WebNodes.open(
      Object.assign({ engine, path, caller }, { onError: undefined as never }),
    );
    await shop.ask('ann', ADD.event);
    expect(warn.mock.calls[0]?.[0]).toMatch(
      /: "CLUSTER_NOT_STARTED: [^\\]+\. Call Cluster\.start\(\) and await it first\."$/,
    );
  });

  test.each(['list', 'count'])(
    'a browser gets a 404 for `%s`, so it cannot pass internal filters',
    async (call) => {
      const shop = await WebNodes.open({ engine, path });
      const request = requestOf(call, { kind: 'orders', internal: { countUpTo: 1 } });
      expect(await shop.answerTo(request)).toEqual(refusal(404, 'missing'));
    },
  );
});
