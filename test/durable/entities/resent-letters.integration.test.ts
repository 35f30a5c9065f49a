import { expect, test } from 'vitest';
import { upTo } from './entity-nodes.ts';
import { start } from './resent-letters.fixtures.ts';

test('resent dead letters run intact, once and in order, although replies are lost', async () => {
  const { site, gates, tell, numbers, open } = await start();
  const events = upTo(1_200).map((n) => ({ type: 'add', n, token: 't' }));
  await tell('a', events);
  await open('a');
  site.sim.store.degrade({ lostReplies: 0.3 });
  await site.outcome(Promise.all([gates.resend({ key: 'a' }), gates.resend({ all: true })]));
  site.sim.store.restore();
  await site.sim.advance(20_000);
  expect(await site.context('gates', 'a')).toEqual({ seen: events });
  expect(await numbers()).toEqual([]);
});
