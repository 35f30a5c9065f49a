import { expect, test } from 'vitest';
import { lab } from './burst-window.fixtures.ts';

test('`BurstWindow` sends at most 500 calls at a time to one node, in order, and does not delay calls to other nodes', async () => {
  const { sent, call, burst, reply } = lab();
  burst(600);
  call('other', { to: () => 'n2' });
  await reply(2);
  expect(sent.slice(499)).toEqual(['j499', 'other', 'j500', 'j501']);
});

test('kinds share the window of a node, and each gets its share even if another kind has filled it', async () => {
  const { sent, call, burst, reply } = lab();
  burst(600);
  for (const kind of ['a', 'b', 'c'])
    for (let n = 0; n < 600; n += 1) call(`${kind}${n}`, { kind });
  expect(sent.slice(499)).toEqual(['j499', 'a0', 'b0', 'c0']);
  await reply(0);
  expect(sent).toHaveLength(875);
  await reply(500);
  expect(sent).toHaveLength(975);
});

test.each([
  [0, 2_000],
  [3, 5_500],
  [12, 10_000],
])(
  'if %i calls of a burst succeed 1.1 s apart, a stop waits for the burst for %i ms',
  async (successes, ms) => {
    const { clock, window, burst, reply } = lab();
    burst(600);
    const endedAt = window.drained()?.then(() => clock.now());
    for (let at = 50; at <= 12_000; at += 50) {
      await clock.advance(50);
      await reply(at % 1_100 === 0 && at / 1_100 <= successes ? 1 : 0);
    }
    expect(await endedAt).toBe(ms);
  },
);

test('the waiting calls of bursts from different ticks are sent alternately', async () => {
  const { sent, call, burst, reply } = lab();
  burst(600);
  call('a');
  call('b');
  for (let n = 0; n < 6; n += 1) await reply(1);
  expect(sent.slice(500)).toEqual(['j500', 'a', 'j501', 'b', 'j502', 'j503']);
});

test('the calls for one entity take one slot, and keep their order across bursts and windows', async () => {
  const { sent, call, burst, reply } = lab();
  burst(600);
  call('j590:2');
  call('j580:2', { to: () => 'n2' });
  await reply(4);
  expect(sent.slice(500)).toEqual(['j580', 'j580:2', 'j500', 'j590', 'j590:2', 'j501']);
});

test('waiting calls move to the window of their new owner', async () => {
  const { sent, burst, reply } = lab();
  let owner = 'n1';
  burst(1_200, { to: () => owner });
  owner = 'n2';
  await reply(1);
  expect(sent).toHaveLength(1_000);
});

test.each([
  [undefined, 17_000],
  ['exists', 17_000],
  ['store', 10_000],
] as const)(
  "after another call's reply at 7 s (error: %s), a waiting call with the default timeout fails at %i ms",
  async (reason, at) => {
    const { clock, failed, call, burst, reply } = lab();
    burst(502);
    call('given', { timeoutMs: 10_000 });
    await clock.advance(7_000);
    await reply(1, reason);
    await clock.advance(20_000);
    expect(failed.toSorted()).toEqual(['given timeout at 10000', `j501 timeout at ${at}`]);
  },
);

test('the successes of others do not extend the timeout of a call in flight', async () => {
  const { clock, call, reply } = lab();
  call('a');
  const deadline = call('b');
  await clock.advance(7_000);
  await reply(1);
  expect(deadline.until).toBe(10_000);
});

test('a call with a signal or a short timeout bypasses a full window, but follows the earlier calls for its entity', () => {
  const { sent, call, burst } = lab();
  burst(502);
  call('j501:2', { signal: new AbortController().signal });
  call('short', { timeoutMs: 9_999 });
  call('long', { timeoutMs: 10_000 });
  expect(sent.slice(500)).toEqual(['j501', 'j501:2', 'short']);
});

test('a waiting call is sent at half of its timeout, if another call has succeeded', async () => {
  const { clock, sent, burst, reply } = lab();
  burst(502, { timeoutMs: 20_000 });
  await reply(1);
  await clock.advance(9_999);
  expect(sent).toHaveLength(501);
  await clock.advance(1);
  expect(sent).toHaveLength(502);
});

test('a stop fails waiting calls at once, and leaves no timer', async () => {
  const { clock, window, sent, failed, burst, reply } = lab();
  burst(501);
  window.stop();
  expect(failed).toEqual(['j500 stopped at 0']);
  await reply(500);
  expect([sent.length, clock.pending, window.drained()]).toEqual([500, 0, null]);
});
