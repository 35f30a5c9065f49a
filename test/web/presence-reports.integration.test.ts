/** When a web handler tells the machine that a viewer has arrived. */
import { expect, test } from 'vitest';
import { openStudio } from '../client/studio.ts';

test.each([
  ['between two renewals', 5_000],
  ['just after a renewal', 10_100],
])(
  'a viewer who arrives %s of the presence report is reported immediately, and those who follow shortly after are batched',
  async (_, quietMs) => {
    const { sim, openTab, stored } = await openStudio({ hasLocks: false });
    const onlineAfter = (ms: number) => sim.advance(ms).then(async () => (await stored())?.online);
    openTab('ann').watch();
    await sim.advance(quietMs);
    openTab('bob').watch();
    expect(await onlineAfter(50)).toEqual(['ann', 'bob']);
    for (const user of ['cem', 'dan']) {
      openTab(user).watch();
      expect(await onlineAfter(100)).toEqual(['ann', 'bob']);
    }
    expect(await onlineAfter(400)).toEqual(['ann', 'bob', 'cem', 'dan']);
  },
);
