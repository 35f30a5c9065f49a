import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import type { LimitsView, Overview } from '../../src/console/protocol/views.ts';
import { visibleError, visibleLimits } from '../../src/console/views/limits.ts';
import { limits } from '../../src/durable/index.ts';
import { until } from '../support/until.ts';
import { ADMIN, consoleOf } from './client.ts';
import { openMailRoom } from './mail-room.ts';
import { openTeaShop, type TeaShop } from './tea-shop.ts';

let shop: TeaShop;
let room: Awaited<ReturnType<typeof openMailRoom>>;
beforeAll(async () => {
  shop = await openTeaShop();
  room = await openMailRoom(shop.cluster);
});
afterEach(async () => {
  for (const name of ['mail', 'sms']) await limits(shop.cluster).resume(name);
});
afterAll(() => shop.cluster.stop());

const seeing = (...kinds: string[]) => ({ ...ADMIN, kinds });
const listed = async (user = ADMIN) =>
  (await consoleOf(shop.cluster).view<LimitsView>('limits', {}, user)).limits;
const problems = async (user = ADMIN) =>
  (await consoleOf(shop.cluster).view<Overview>('overview', {}, user)).problems;

test('a limit that is paused in the console holds back its steps, and is listed as a problem until it is resumed', async () => {
  const { api, logged } = consoleOf(shop.cluster);
  expect(await api('pause', {}, { body: { limit: 'mail' } })).toEqual({});
  const newsletter = await room.newsletters.create('n');
  await until(async () => (await listed())[0]?.queued === 1, { everyMs: 50 });
  expect(await listed()).toMatchObject([
    { name: 'mail', kinds: ['newsletters', 'resets'], paused: { until: null, by: 'ada' } },
    { name: 'sms', kinds: ['resets'], paused: null },
  ]);
  expect(await problems()).toMatchObject([
    {
      title: 'the limit mail is paused until resumed, by ada; waiting steps: 1',
      detail: 'It applies to newsletters, resets. To end the pause, resume the limit.',
      place: { view: 'limits' },
    },
  ]);
  expect(await problems(seeing('orders'))).toEqual([]);
  await api('resume', {}, { body: { limit: 'mail' } });
  await newsletter.result();
  expect(await problems()).toEqual([]);
  expect(logged).toMatchObject([
    { user: 'ada', action: 'pause', limit: 'mail', outcome: 'done' },
    { user: 'ada', action: 'resume', limit: 'mail', outcome: 'done' },
  ]);
});

test('a user sees the limits of visible kinds, without the names of other kinds', async () => {
  expect(await listed(seeing('newsletters'))).toMatchObject([
    { name: 'mail', kinds: ['newsletters'], isShared: true },
  ]);
  expect(await listed(seeing('orders'))).toEqual([]);
});

test.each([
  ['mail', 'a kind that you may not see also uses this limit'],
  ['sms', 'you may not see this limit'],
  ['none', 'you may not see this limit'],
])(
  'a user who may see only the kind newsletters can neither pause nor resume the limit "%s"',
  async (limit, message) => {
    await limits(shop.cluster).pause('mail', { by: 'bob' });
    const sent = { body: { limit }, user: seeing('newsletters') };
    for (const route of ['pause', 'resume']) {
      expect(await consoleOf(shop.cluster).api(route, {}, sent)).toEqual({ error: { message } });
    }
    expect((await listed()).map(({ paused }) => paused?.by)).toEqual(['bob', undefined]);
  },
);

test('a user who may see all kinds that use a limit can pause it for a given time', async () => {
  const { api, logged } = consoleOf(shop.cluster);
  const sent = (ms: number) => ({ body: { limit: 'sms', ms }, user: seeing('resets') });
  expect(await api('pause', {}, sent(-1))).toMatchObject({
    error: { message: expect.stringContaining('ms must be a number of milliseconds above 0') },
  });
  await api('pause', {}, sent(600_000));
  expect((await listed())[1]?.paused).toEqual({ until: expect.any(Number), by: 'ada' });
  expect(logged[1]).toMatchObject({ limit: 'sms', ms: 600_000, outcome: 'done' });
});

test('a limit is marked as shared if a kind that the user may not see has a limit of the same name in another database', async () => {
  const all = (await limits(shop.cluster).list()).map((each) => ({ ...each, name: 'mail' }));
  expect(visibleLimits(all, seeing('resets')).map(({ isShared }) => isShared)).toEqual([
    true,
    true,
  ]);
});

test('an error that names a kind is replaced by a generic one for a user who may not see that kind', async () => {
  const error = await room.resets
    .get('none')
    .ask({ type: 'none' })
    .catch((thrown: unknown) => thrown);
  expect(visibleError(error, seeing('resets'))).toBe(error);
  expect(String(error)).toContain('resets');
  expect(String(visibleError(error, seeing('orders')))).toBe(
    'Error: the limits cannot be read now: a node or its store does not answer',
  );
});
