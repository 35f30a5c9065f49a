/** Clients and handlers of 1.2.0 combined with today's, while sessions are slow to look up. */
import { describe, expect, test } from 'vitest';
import { openSite } from '../client/crowd.ts';
import type { Build } from './member.ts';
import { describeRelease } from './release.ts';
import { webModulesOf } from './web-modules.ts';

const OLD = '1.2.0';

describeRelease(OLD, 'slow look-ups beside release', () => {
  describe.each<[Build, Build]>([
    [OLD, OLD],
    [OLD, 'today'],
    ['today', OLD],
    ['today', 'today'],
  ])('clients of %s with a handler of %s', (client, handler) => {
    const open = async () =>
      openSite({
        server: await webModulesOf(handler),
        client: (await webModulesOf(client)).connect,
      });

    test.each([
      ['deploy', 4],
      ['crash', 5],
    ] as const)('are live after a %s within %i s, without a probe', async (fault, seconds) => {
      const site = await open();
      await site.fill(15);
      site[fault]();
      expect(await site.secondsUntilCurrent()).toBeLessThanOrEqual(seconds);
      expect(site.proxy.log).toEqual(Array(15).fill('/watch 200'));
    });

    test.each(['body', 'everything'] as const)(
      'poll within 5 s behind a proxy that buffers %s',
      async (buffers) => {
        const site = await open();
        site.proxy.buffers = buffers;
        site.open();
        expect(await site.secondsUntilCurrent()).toBe(5);
        expect(site.statuses()).toEqual({ polling: 1 });
      },
    );

    test('get states and deliver events although each look-up takes 6 s', async () => {
      const site = await open();
      site.sessions.find = (id) => site.sleep(6_000).then(() => ({ id }));
      const { ballot } = site.open();
      expect(await site.secondsUntilCurrent()).toBe(client === OLD ? 11 : 7);
      await site.sim.settle(ballot.ask({ type: 'vote' }));
      expect(ballot.getSnapshot().context).toEqual({ votes: 2 });
    });

    test('are offline while each look-up takes 11 s, and recover afterwards', async () => {
      const site = await open();
      await site.fill(10);
      const { find } = site.sessions;
      site.sessions.find = (id) => site.sleep(11_000).then(() => ({ id }));
      site.deploy();
      await site.sim.advance(40_000);
      expect(site.statuses()).toEqual({ offline: 10 });
      site.sessions.find = find;
      expect(await site.secondsUntilCurrent()).toBeLessThanOrEqual(40);
    });

    test('recover from a crowd worth 30 s of look-ups only if both are new', async () => {
      const site = await open();
      await site.fill(150);
      site.deploy();
      await site.sim.advance(120_000);
      const isNew = client === 'today' && handler === 'today';
      expect(site.statuses()).toEqual(isNew ? { live: 150 } : { offline: 150 });
    });
  });
});
