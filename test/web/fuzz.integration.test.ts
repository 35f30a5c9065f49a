/** Requests with random parts, derived from valid ones. Set `SEED` to try others. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { SETUPS } from './engines.ts';
import { SECRET } from './orders.ts';
import { requestOf, WebNodes } from './web-nodes.ts';

const seed = Number(process.env.SEED ?? 1);

const word = fc.constantFrom(
  ...['', '\0', '\ud800', '\n\ndata: {}', 'x'.repeat(2_000), '*', 'xstate.init', 'xstate.stop'],
  ...['__proto__', 'constructor', 'toString', 'toJSON', 'then', 'type', 'by', 'replyTo', 'owner'],
);
const text = fc.oneof(word, fc.string({ unit: 'binary', maxLength: 8 }));
const junk = fc.anything({ key: text, maxDepth: 3, maxKeys: 3, values: [text, fc.jsonValue()] });
const mostly = (...valid: readonly unknown[]) =>
  fc.oneof({ arbitrary: fc.constantFrom(...valid), weight: 10 }, word, junk);

const target = { kind: mostly('orders'), key: mostly('o-1', 'o-2', 'o-2', 'o-2', 'o-3') };
const event = fc.record({
  type: mostly('add', 'note', 'note', 'ship', 'review'),
  cents: mostly(1, -1, 1e300),
  text: fc.oneof(text, junk),
  by: mostly('ann'),
  replyTo: junk,
  more: junk,
});
const body = fc.record({
  ...target,
  event: fc.oneof({ arbitrary: event, weight: 10 }, junk),
  once: fc.oneof({ arbitrary: fc.uuid(), weight: 10 }, word, junk),
  as: mostly(undefined, 'eve'),
  data: fc.oneof(fc.record({ cents: mostly(0), owner: mostly('ann') }), junk),
  entities: fc.oneof({ arbitrary: fc.array(fc.record(target), { maxLength: 3 }), weight: 5 }, junk),
  poll: fc.constant(true),
});
const json = body.map((value) => Buffer.from(JSON.stringify(value)));
const damaged = fc.tuple(json, fc.nat(), fc.nat(255), fc.boolean()).map(([bytes, n, byte, cut]) => {
  const at = n % bytes.length;
  return cut ? bytes.subarray(0, at) : bytes.fill(byte, at, at + 1);
});
const requests = fc.tuple(
  fc.constantFrom('ask', 'ask', 'ask', 'create', 'watch', 'constructor'),
  fc.oneof({ arbitrary: json, weight: 8 }, damaged, fc.uint8Array(), fc.json()),
);

describe.each(SETUPS)('a web handler for %s, called through %s:', (engine, path) => {
  test("no input crashes the handler, leaks a secret, or changes another user's order", async () => {
    const shop = await WebNodes.open({ engine, path, limits: { requestBurst: 10_000 } });
    await shop.tell({ type: 'note', text: 'private' });
    await shop.settle(shop.orders().create('o-2', { owner: 'eve', cents: 0 }));
    const before = await shop.stored();
    const statuses = new Set<number>();
    for (const [action, bytes] of await fc.sample(requests, { seed, numRuns: 1_000 })) {
      const response = await shop.settle(shop.api()(requestOf(action, bytes, { user: 'eve' })));
      const answer = await shop.settle(response.text());
      const input = `${action} ${Buffer.from(bytes).toString().slice(0, 2_000)}`;
      statuses.add(response.status);
      expect(shop.errors, input).toEqual([]);
      expect(answer, input).not.toMatch(new RegExp(`${SECRET}|private`));
      for (const line of answer.split('\n\n').filter(Boolean))
        JSON.parse(line.replace(/^data:/, ''));
    }
    expect([...statuses].filter((status) => status !== 413).sort()).toEqual([
      200, 400, 403, 404, 409, 422,
    ]);
    expect(await shop.stored()).toEqual(before);
    expect(await shop.stored('o-2')).toMatchObject({ owner: 'eve', intrusions: 0 });
    expect(Object.keys(Object.prototype)).toEqual([]);
  });
});
