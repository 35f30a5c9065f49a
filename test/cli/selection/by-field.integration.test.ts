import { expect, test } from 'vitest';
import { mailsWith } from './by-field.fixtures.ts';

test('a bulk `send --where` reaches matching entities that come after whole pages without a match', async () => {
  const inputs = Array.from({ length: 1_500 }, (_, n) => [
    `m${10_000 + n}`,
    n < 1_050 ? {} : { team: n % 2 ? 'bolt' : 'acme' },
  ]);
  const { cli, mails } = await mailsWith(Object.fromEntries(inputs));
  const sent = await cli('send', 'mails', 'cancel', '--where', 'context.input.team=bolt', '--yes');
  expect(sent.stdout).toContain('225 of 225 entities done');
  const cancelled = await mails.list({ in: 'cancelled', limit: 1_000 });
  expect(cancelled.map(({ context }) => context.input.team)).toEqual(Array(225).fill('bolt'));
});
