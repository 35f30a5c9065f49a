/** Access control of the page, tested against a server that the test starts. */
import { expect, test } from 'vitest';
import { cookieFor, doorAt, refusalOf } from '../../../src/cli/page/guards.ts';
import { ask, cookieAt, serve, served } from './serving.ts';

/** The address of a console without its token, and the cookie of a browser that has opened it. */
async function admitted() {
  const printed = await serve();
  return { address: new URL('/', printed).href, cookie: await cookieAt(printed) };
}

test('the console server accepts only a `Host` header that names the local host, to prevent DNS rebinding', async () => {
  const { address, cookie: own } = await admitted();
  const { port } = new URL(address);
  const cookie = `${own}; ${own.replace(port, '8080')}`;
  const statusFor = async (host: string) =>
    (await ask(address, { headers: { host, cookie } })).status;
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

test('a console server on 0.0.0.0 accepts any IP address in `Host` with the token, but no foreign domain name', () => {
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
  const { address, cookie } = await admitted();
  const { host } = new URL(address);
  const from = async (origin: string) => ask(address, { headers: { origin, cookie } });
  expect((await from(`http://${host}`)).status).toBe(200);
  expect(await from('https://evil.example')).toMatchObject({
    ...{ status: 403, text: 'This page refuses requests from other origins.' },
  });
  expect((await from('null')).status).toBe(403);
  const { headers } = await ask(address, { headers: { cookie } });
  expect(Object.keys(headers).filter((name) => name.startsWith('access-control-'))).toEqual([]);
  expect(headers['cross-origin-resource-policy']).toBe('same-origin');
  expect(headers['content-security-policy']).toContain("frame-ancestors 'none'");
});

test('the Content-Security-Policy of the console allows only its own scripts and styles', async () => {
  const { address, cookie } = await admitted();
  const policy = (await ask(address, { headers: { cookie } })).headers['content-security-policy'];
  expect(policy).toContain("default-src 'none'; script-src 'self'; style-src 'self'");
  expect(policy).not.toContain('unsafe');
});

test.each(['POST', 'PUT', 'DELETE', 'OPTIONS'])(
  'without `--manage`, the console server refuses %s with 405',
  async (method) => {
    expect(await ask(await serve(), { method })).toMatchObject({
      ...{ status: 405, text: 'This page is read-only: start it with --manage to act.' },
    });
  },
);

test('the address for the browser that the command opens works only once, while the printed one keeps working', async () => {
  const { address, oneTimeAddress } = await served();
  const root = new URL('/', address).href;
  expect((await ask(root)).status).toBe(401);
  expect(oneTimeAddress).not.toBe(address);
  const cookie = await cookieAt(oneTimeAddress);
  expect((await ask(root, { headers: { cookie } })).status).toBe(200);
  expect((await ask(oneTimeAddress)).status).toBe(401);
  expect((await ask(`${root}?token=`)).status).toBe(401);
  expect([await cookieAt(address), await cookieAt(address)]).toEqual([cookie, cookie]);
});

test.each(['127.0.0.1', '10.0.0.5'])(
  'each request to a console server at %s needs the token',
  (name) => {
    const host = `${name}:4380`;
    const door = doorAt(name, () => 'secret');
    const status = (cookie?: string) =>
      refusalOf(door, 'GET', { host, ...(cookie && { cookie }) })?.status;
    expect(status()).toBe(401);
    expect(status('chartmesh-4380=wrong')).toBe(401);
    expect(status('theme=dark; chartmesh-4380=secret')).toBeUndefined();
    expect(cookieFor(door, host, new URLSearchParams('token=wrong'))).toBeNull();
    expect(cookieFor(door, host, new URLSearchParams('token=secret'))).toBe(
      'chartmesh-4380=secret; HttpOnly; SameSite=Strict; Path=/',
    );
  },
);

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

test('two console servers on one host use different cookie names, so that a browser can have both open', async () => {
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

test('with `--manage`, the console server needs a token even on loopback, and still refuses other origins', async () => {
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
