/** Checks each route against each security rule. A route without a row here does not compile. */

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { createMachine } from 'xstate';
import type { ConsoleRight, ConsoleUser } from '../../src/console/index.ts';
import type { Plan } from '../../src/console/protocol/actions.ts';
import type { Place } from '../../src/console/protocol/place.ts';
import { RIGHTS } from '../../src/console/protocol/views.ts';
import { ROUTES } from '../../src/console/routes.ts';
import { defineKind, defineQueue, entities, limits, queue } from '../../src/durable/index.ts';
import { cron, sequence } from '../../src/machine.ts';
import { until } from '../support/until.ts';
import { ADMIN, consoleOf, type Sent } from './client.ts';
import { openMailRoom } from './mail-room.ts';
import { openTeaShop, SECRETS, type TeaShop } from './tea-shop.ts';

interface Row {
  readonly right: ConsoleRight | null;
  /** Requests that succeed, on entities that have secrets. It may create what they need. */
  requests(): Promise<readonly Sent[]> | readonly Sent[];
}

let shop: TeaShop;
let blockedCharge = '';
let serial = 0;

const [orders, charges] = [{ machine: 'entity:orders' }, { machine: 'entity:charges' }];
const hookKind = defineKind({
  name: 'hooks',
  machine: sequence()
    .step('call', () => Promise.reject(new Error('503')), {
      minDelayMs: 3_600_000,
      maxDelayMs: 3_600_000,
    })
    .done(),
});
const pings = defineQueue({ name: 'pings', run() {} });
const reads = (...places: readonly Place[]): Row => ({
  right: null,
  requests: () => places.map((place) => ({ place })),
});

/** An action on a new halted charge, whose error quotes secrets. */
function onCharge(right: ConsoleRight, bodyFor: (key: string) => Promise<object> | object): Row {
  const requests = async () => {
    serial += 1;
    const key = `c-${serial}`;
    await shop.haltCharges([key], 'leaks');
    return [{ place: { ...charges, key }, body: await bodyFor(key) }];
  };
  return { right, requests };
}

function onOrder(right: ConsoleRight, bodyFor: (key: string) => Promise<object> | object): Row {
  const requests = async () => {
    serial += 1;
    const key = `o-${serial}`;
    await shop.place(key);
    return [{ place: { ...orders, key }, body: await bodyFor(key) }];
  };
  return { right, requests };
}

/** An action on a new job whose step is in a backoff. */
function onBackoff(bodyFor: (key: string) => object): Row {
  const requests = async () => {
    serial += 1;
    const key = `h-${serial}`;
    const hook = await entities(shop.cluster, hookKind).create(key);
    await until(async () => (await hook.snapshot())?.steps?.[0]?.status === 'paused');
    return [{ place: { machine: 'entity:hooks', key }, body: bodyFor(key) }];
  };
  return { right: 'retry', requests };
}

/** The limit is paused by another user, so that both a pause and a resume change it. */
const onLimit: Row = {
  right: 'pause',
  requests: async () => {
    await limits(shop.cluster).pause('mail', { by: 'eve' });
    return [{ body: { limit: 'mail' } }];
  },
};

const batch = (key: string) => ({ after: null, keys: [key] });
const event = { event: { type: 'cancel' }, once: 'k' };
const changes = { changes: { cardToken: 'tok_other' } };
const letter = async (key: string) => {
  await shop.misdeliver(key);
  return batch((await shop.orders.deadLetters({ key }))[0]?.id ?? '');
};

const CLUSTER_WIDE = ['cluster', 'services', 'groups'];

const TABLE: Readonly<Record<keyof typeof ROUTES, Row>> = {
  overview: reads({}),
  machine: reads(orders, { ...orders, field: 'customer', value: 'grace' }, charges, {
    ...charges,
    status: 'halted',
  }),
  instance: {
    right: null,
    requests: () => [
      { place: { ...orders, key: 'blocked' } },
      { place: { ...orders, key: 'paid' } },
      { place: { ...charges, key: blockedCharge } },
    ],
  },
  search: reads({ q: 'grace' }, { q: 'blocked' }, { q: 'leaky' }),
  'dead-letters': reads({}, orders),
  feeds: reads({}),
  limits: reads({}),
  cluster: reads({}),
  services: reads({}),
  groups: reads({}),
  chart: reads({ machine: 'node:cluster' }),
  history: reads({ ...orders, key: 'blocked' }, { ...orders, key: 'paid' }),
  keys: reads({ ...charges, status: 'halted' }),
  'letter-ids': reads(orders),
  fates: { right: null, requests: () => [{ place: charges, body: { keys: ['leaky'] } }] },
  reveal: { right: 'reveal', requests: () => [{ place: { ...orders, key: 'blocked' } }] },
  control: {
    right: 'send',
    requests: async () => {
      await queue(shop.cluster, { name: 'pings' }).pause('acme');
      const place = { machine: 'entity:pings.queue', key: 'acme' };
      return [{ place, body: { control: { type: 'resume' } } }];
    },
  },
  retry: onCharge('retry', () => ({})),
  resolve: onCharge('resolve', async (key) => {
    const idempotencyKey = (await shop.charges.get(key).snapshot())?.steps?.[0]?.key;
    return { step: 'capture', idempotencyKey, output: { isPaid: true } };
  }),
  'repair-plan': onCharge('repair', () => changes),
  repair: onCharge('repair', async (key) => {
    const place = { ...charges, key };
    const plan = await consoleOf(shop.cluster).api<Plan>('repair-plan', place, { body: changes });
    return { ...changes, inputs: {}, newKeys: [], stamp: plan.stamp };
  }),
  send: onOrder('send', () => event),
  forget: onOrder('forget', () => ({})),
  'retry-many': onCharge('retry', batch),
  'run-now': onBackoff(() => ({})),
  'run-now-many': onBackoff(batch),
  // The halted charge refuses the event, and the reply quotes its error.
  'send-many': onCharge('send', (key) => ({ ...batch(key), ...event })),
  'forget-many': onOrder('forget', batch),
  resend: onOrder('deadLetters', letter),
  discard: onOrder('deadLetters', letter),
  schedule: {
    right: 'send',
    requests: () => [
      { place: { machine: 'entity:reports' }, body: { event: { type: 'run' }, once: 'k' } },
    ],
  },
  pause: onLimit,
  resume: onLimit,
};

beforeAll(async () => {
  shop = await openTeaShop();
  await openMailRoom(shop.cluster);
  const reports = {
    name: 'reports',
    machine: createMachine({}),
    schedule: cron('0 3 29 2 *', 'UTC'),
  };
  await entities(shop.cluster, defineKind(reports)).started;
  await entities(shop.cluster, hookKind).started;
  await queue(shop.cluster, pings).started;
  blockedCharge = await shop.block('blocked', { provider: 'leaks' });
  await (await shop.place('paid')).ask({ type: 'pay' });
  await shop.reaches('paid', 'shipping');
  await shop.haltCharges(['leaky'], 'leaks');
  await shop.misdeliver('blocked', 'shipments/s-9');
});
afterAll(() => shop.cluster.stop());

test('the table of security tests covers every route of the console', () => {
  expect(Object.keys(TABLE).sort()).toEqual(Object.keys(ROUTES).sort());
});

describe.each(Object.entries(TABLE))(
  'the console route `%s`',
  (route, { right, requests: prepare }) => {
    let requests: readonly Sent[] = [];
    beforeAll(async () => {
      requests = await prepare();
    });

    /** Sends the route's requests with changes, and checks that they change nothing. */
    async function refusals(changed: (sent: Sent) => Sent) {
      const { send } = consoleOf(shop.cluster);
      const stored = async ({ place: { machine, key } = {} }: Sent) => {
        if (key?.startsWith('h-')) return entities(shop.cluster, hookKind).get(key).snapshot();
        const kind = machine === charges.machine ? shop.charges : shop.orders;
        if (!key) return (await limits(shop.cluster).list()).map(({ paused }) => paused);
        return [(await kind.get(key).snapshot())?.revision, await kind.deadLetters({ key })];
      };
      const replies = new Set<string>();
      for (const sent of requests) {
        const before = await stored(sent);
        const response = await send(`/api/${route}`, changed(sent));
        replies.add(`${response.status} ${await response.text()}`);
        expect(await stored(sent)).toEqual(before);
      }
      return [...replies];
    }
    const only = (status: number, message: string) => [
      `${status} ${JSON.stringify({ error: { message } })}`,
    ];

    test('answers 401, and changes nothing, without a signed-in user', async () => {
      expect(await refusals((sent) => ({ ...sent, user: null }))).toEqual(
        only(401, 'sign in to use the console'),
      );
    });

    test.each(['cross-site', 'same-site'])('refuses a %s request', async (site) => {
      const headers = { 'sec-fetch-site': site };
      expect(await refusals((sent) => ({ ...sent, headers }))).toEqual(
        only(403, 'requests from another site are refused'),
      );
    });

    test("refuses the methods and content types that another site's form or link could send without Sec-Fetch-Site", async () => {
      const isAction = requests[0]?.body !== undefined;
      const otherMethod = await refusals((sent) => ({ ...sent, body: isAction ? undefined : {} }));
      expect(otherMethod).toEqual(only(405, 'the request is malformed'));
      const headers = { 'content-type': 'text/plain' };
      expect(await refusals((sent) => ({ ...sent, body: sent.body ?? {}, headers }))).toEqual(
        only(isAction ? 415 : 405, 'the request is malformed'),
      );
    });

    if (right !== null) {
      test(`needs the right ${right}, and no other right replaces it`, async () => {
        const user = { id: 'bob', may: RIGHTS.filter((each) => each !== right) };
        expect(await refusals((sent) => ({ ...sent, user }))).toEqual(
          only(403, `you do not have the right "${right}"`),
        );
      });
    }

    test('gives the same refusal for a kind that the user may not see as for one that does not exist', async () => {
      const user = { ...ADMIN, kinds: ['shipments'] };
      const message = `you may not see ${CLUSTER_WIDE.includes(route) ? 'the cluster' : 'this kind'}`;
      for (const machine of ['entity:orders', 'entity:orders/inner', 'entity:none', 'node:peer']) {
        const aimed = (sent: Sent) => ({ ...sent, user, place: { ...sent.place, machine } });
        expect(await refusals(aimed), machine).toEqual(only(403, message));
      }
    });

    // An action takes effect here, so these tests come last, and each prepares its own entity.
    test('mentions no kind that the user may not see', async () => {
      const { send } = consoleOf(shop.cluster);
      for (const sent of await prepare()) {
        const kind = sent.place?.machine === charges.machine ? 'charges' : 'orders';
        const response = await send(`/api/${route}`, {
          ...sent,
          user: { ...ADMIN, kinds: [kind] },
        });
        const others = ['orders', 'charges', 'shipments', 'newsletters', 'resets'].filter(
          (each) => each !== kind,
        );
        expect(await response.text()).not.toMatch(new RegExp(others.join('|')));
      }
    });

    test(`works with ${right ?? 'no'} right, and shows secrets only with reveal`, async () => {
      const { send, logged } = consoleOf(shop.cluster);
      const user: ConsoleUser = { id: 'cy', may: right === null ? [] : [right] };
      for (const sent of await prepare()) {
        const response = await send(`/api/${route}`, { ...sent, user });
        const text = await response.text();
        expect([response.status, /"(failure|noEffect)":"/.test(text)], text).toEqual([200, false]);
        const leaked = SECRETS.filter((secret) => (text + JSON.stringify(logged)).includes(secret));
        expect(leaked).toEqual(route === 'reveal' ? ['hunter2-secret', 'gate-4711'] : []);
        expect(response.headers.get('cache-control')).toBe('no-store');
      }
      const record = { type: 'console.action', user: 'cy', action: route, outcome: 'done' };
      expect(logged).toMatchObject(right === null ? [] : [record]);
    });
  },
);

test.each([
  '/',
  '/entities/orders/blocked',
  '/cluster',
  '/assets/script',
  '/assets/style',
  '/none',
])('the console path %s answers 401 without a signed-in user', async (path) => {
  const response = await consoleOf(shop.cluster).send(path, { user: null });
  expect([response.status, await response.text()]).toEqual([401, 'sign in to use the console\n']);
});

test('a retry with an event also needs the right to send', async () => {
  const sent = { body: event, user: { id: 'bob', may: ['retry'] } } as const;
  expect(await consoleOf(shop.cluster).api('retry', { ...charges, key: 'leaky' }, sent)).toEqual({
    error: { message: 'you do not have the right "send"' },
  });
});

test('the error of a failed action is redacted, with the secretNames of the nodes', async () => {
  const { api, logged } = consoleOf(shop.cluster);
  const message = expect.stringContaining('401 for [hidden], gateCode=[hidden]');
  const reply = await api('send', { ...charges, key: 'leaky' }, { body: event });
  expect(reply).toMatchObject({ error: { message } });
  expect(logged).toMatchObject([
    { action: 'send', key: 'leaky', outcome: 'failed', error: message },
  ]);
});
