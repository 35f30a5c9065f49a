/** Access control of the page, tested against a server that the test starts. */
import { expect, test } from 'vitest';
import { cookieFor, doorAt, refusalOf } from '../../../src/cli/page/guards.ts';
import { ask, serve } from './serving.ts';

test('only a `Host` header that names this machine is accepted', async () => {
  const address = await serve();
  const { port } = new URL(address);
  const statusFor = async (host: string) => (await ask(address, { headers: { host } })).status;
  expect(await statusFor(`127.0.0.1:${port}`)).toBe(200);
  expect(await statusFor(`localhost:${port}`)).toBe(200);
  expect(await statusFor('[::1]:8080')).toBe(200);
  // DNS rebinding: a site can resolve its own name to this machine, and could then read the page.
  expect(await statusFor(`evil.example:${port}`)).toBe(421);
  expect(await statusFor(`127.0.0.1.evil.example:${port}`)).toBe(421);
  expect(
    refusalOf(
      doorAt('127.0.0.1', () => ''),
      'GET',
      {},
    )?.status,
  ).toBe(421);
});

test('a browser may use any address of the machine, with the token', () => {
  const door = doorAt('0.0.0.0', () => 'secret');
  const statusFor = (host: string, cookie = 'chartmesh-4380=secret') =>
    refusalOf(door, 'GET', { host, cookie })?.status;
  expect(statusFor('10.0.0.5:4380')).toBeUndefined();
  expect(statusFor('[fd00::5]:4380')).toBeUndefined();
  expect(statusFor('10.0.0.5:4380', '')).toBe(401);
  expect(statusFor('evil.example:4380')).toBe(421);
  expect(statusFor('10.0.0.5.evil.example:4380')).toBe(421);
});

test('no other site can read the page, show it in a frame or send forms to it', async () => {
  const address = await serve();
  const { host } = new URL(address);
  const from = async (origin: string) => ask(address, { headers: { origin } });
  expect((await from(`http://${host}`)).status).toBe(200);
  expect(await from('https://evil.example')).toMatchObject({
    ...{ status: 403, text: 'This page serves no other pages.' },
  });
  expect((await from('null')).status).toBe(403);
  const { headers } = await ask(address);
  expect(Object.keys(headers).filter((name) => name.startsWith('access-control-'))).toEqual([]);
  expect(headers['cross-origin-resource-policy']).toBe('same-origin');
  expect(headers['content-security-policy']).toContain("frame-ancestors 'none'");
});

test('the browser runs no script and loads nothing that does not come from the page', async () => {
  const policy = (await ask(await serve())).headers['content-security-policy'];
  expect(policy).toContain("default-src 'none'; script-src 'self'; style-src 'self'");
  expect(policy).not.toContain('unsafe');
});

test.each(['POST', 'PUT', 'DELETE', 'OPTIONS'])(
  '%s is refused: the page is read-only',
  async (method) => {
    expect(await ask(await serve(), { method })).toMatchObject({
      ...{ status: 405, text: 'This page is read-only: start it with --manage to act.' },
    });
  },
);

test('on this machine no token is needed, elsewhere each request needs it', () => {
  expect(doorAt('127.0.0.1', () => 'secret').token).toBeNull();
  const host = '10.0.0.5:4380';
  const door = doorAt('10.0.0.5', () => 'secret');
  const status = (cookie?: string) =>
    refusalOf(door, 'GET', { host, ...(cookie && { cookie }) })?.status;
  expect(status()).toBe(401);
  expect(status('chartmesh-4380=wrong')).toBe(401);
  expect(status('theme=dark; chartmesh-4380=secret')).toBeUndefined();
  expect(cookieFor(door, host, new URLSearchParams('token=wrong'))).toBeNull();
  expect(cookieFor(door, host, new URLSearchParams('token=secret'))).toBe(
    'chartmesh-4380=secret; HttpOnly; SameSite=Strict; Path=/',
  );
});

test('the printed URL admits a browser, and redirects to a URL without the token', async () => {
  const address = await serve({ host: '0.0.0.0' });
  const [, port, token] = /^http:\/\/0\.0\.0\.0:(\d+)\/\?token=([\w-]{32})$/.exec(address) ?? [];
  const here = `http://127.0.0.1:${port}/`;
  expect((await ask(here)).status).toBe(401);
  const first = await ask(`${here}?token=${token}`);
  expect(first).toMatchObject({ status: 303, headers: { location: '/' } });
  const [cookie = ''] = first.headers['set-cookie'] ?? [];
  expect((await ask(here, { headers: { cookie: cookie.split(';')[0] } })).status).toBe(200);
});

test('a browser may have two pages of one machine open, each with its token', async () => {
  const pages = await Promise.all([1, 2].map(() => serve({ host: '0.0.0.0' })));
  const here = pages.map((page) => page.replace('0.0.0.0', '127.0.0.1'));
  const answers = await Promise.all(here.map((page) => ask(page)));
  // As browsers do, whatever the port: a later cookie replaces one of the same name.
  const cookies = new Map(
    answers.map(({ headers }) => {
      const [name = '', value = ''] = (headers['set-cookie']?.[0] ?? '').split(/[=;]/);
      return [name, value] as const;
    }),
  );
  const cookie = Array.from(cookies, ([name, value]) => `${name}=${value}`).join('; ');
  for (const page of here) {
    expect((await ask(new URL('/', page).href, { headers: { cookie } })).status).toBe(200);
  }
});

test('with --manage, a token is needed on this machine too, and other sites stay refused', async () => {
  const handler = async () => new Response('acted');
  const address = await serve({ handler, isReadOnly: false });
  const { origin } = new URL(address);
  const [cookie = ''] = (await ask(address)).headers['set-cookie']?.[0]?.split(';') ?? [];
  const post = async (headers: Record<string, string>) =>
    (await ask(`${origin}/api/retry`, { method: 'POST', headers })).status;
  expect(await post({ origin })).toBe(401);
  expect(await post({ cookie, origin: 'http://127.0.0.1:1' })).toBe(403);
  expect(await post({ cookie, origin })).toBe(200);
});
