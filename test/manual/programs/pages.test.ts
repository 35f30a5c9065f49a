/**
 * Checks what the manual says about browser pages whose proxy hides disconnects, whose login
 * service fails, or whose `fetch` cannot stream.
 */
import { expect, test } from 'vitest';
import { openStudio } from '../../client/studio.ts';

test.each([
  [3_000, ['ann joined']],
  [8_000, ['ann joined', 'ann left', 'ann joined']],
])('if `caller` fails for %i ms while a page reconnects, the room sees %j', async (ms, door) => {
  const { sim, openTab, sessions, stored } = await openStudio();
  const tab = openTab('ann');
  tab.watch();
  await sim.advance(40_000);
  sessions.isDown = true;
  await sim.until(() => tab.connection().status === 'offline');
  await sim.advance(ms);
  sessions.isDown = false;
  await sim.advance(10_000);
  expect((await stored())?.door).toEqual(door);
});

test.each([
  [60_000, ['ann']],
  [15_000, []],
])(
  'if a proxy hides that a page has disconnected, then with `streamMs: %i` the users %j are online 21 s later',
  async (streamMs, online) => {
    const { sim, api, openTab, stored } = await openStudio({ limits: { streamMs } });
    const fetch = (url: string, init: RequestInit) =>
      api(new Request(url, { ...init, signal: null }));
    const board = openTab('ann', { fetch }).watch();
    await sim.advance(100);
    board.close();
    await sim.advance(21_000);
    expect((await stored())?.online).toEqual(online);
  },
);

test('a page whose `fetch` has no streamed body stays `loading` and `offline`', async () => {
  const { sim, api, openTab } = await openStudio();
  const fetch = async (url: string, init: RequestInit) =>
    Object.defineProperty(await api(new Request(url, init)), 'body', { value: undefined });
  const tab = openTab('ann', { fetch });
  const board = tab.watch();
  await sim.advance(10_000);
  expect([board.getSnapshot().status, tab.connection().status]).toEqual(['loading', 'offline']);
});
