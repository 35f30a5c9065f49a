import { expect, onTestFinished, test, vi } from 'vitest';
import {
  EnvelopeExpiredError,
  NoShardSubscriberError,
  ShardOverloadedError,
} from '../../src/errors/sharding.ts';
import { Envelope, type EnvelopeInit } from '../../src/sharding/envelope/envelope.ts';
import { writeFailure } from '../../src/sharding/envelope/failure.ts';
import { CarriedTransport } from '../../src/sharding/requests/carried-transport.ts';
import type { NotifyFailure } from '../../src/sharding/requests/transport.ts';
import { Puppet } from './answers.fixtures.ts';
import { failureOf, thrownBy } from './failure-of.ts';
import { PatientClock } from './patient-clock.ts';

test('a late answer does not reach a later request that reuses the same slot', async () => {
  const clock = new PatientClock();
  const puppet = new Puppet();
  const transport = new CarriedTransport(puppet, { clock });
  const ask = () => transport.request(new Envelope({ shard: 1, type: 'ask' }, clock));
  const first = ask();
  puppet.answered(puppet.sent[0]?.exchange ?? 0, { data: Buffer.from('one') });
  const second = ask();
  puppet.answered(puppet.sent[0]?.exchange ?? 0, { data: Buffer.from('late') });
  puppet.answered(puppet.sent[1]?.exchange ?? 0, { data: Buffer.from('two') });
  const answers = (await Promise.all([first, second])).map((data) => Buffer.from(data).toString());
  expect(answers).toEqual(['one', 'two']);
  expect(transport.load().lateAnswers).toBe(1);
  await transport.close();
});

test('a message that the carrier refuses fails at once, and does not stay pending', async () => {
  const clock = new PatientClock();
  const puppet = new Puppet();
  const transport = new CarriedTransport(puppet, { clock });
  const envelope = new Envelope({ shard: 1, type: 'ask' }, clock);
  puppet.refusal = new ShardOverloadedError(1, 'carrier');
  const { signal } = new AbortController();
  expect(await failureOf(transport.request(envelope, { signal }))).toBe(puppet.refusal);
  expect(thrownBy(() => transport.notify(envelope))).toBe(puppet.refusal);
  expect([transport.load().pending, clock.pending]).toEqual([0, 0]);
  puppet.refusal = null;
  const asked = transport.request(envelope);
  puppet.answered(puppet.sent[0]?.exchange ?? 0, { data: Buffer.from('x') });
  expect(Buffer.from(await asked).toString()).toBe('x');
  await transport.close();
});

test('a failure report for a `notify` reaches `onNotifyFailure` only if it names the shard and the type', async () => {
  const puppet = new Puppet();
  const transport = new CarriedTransport(puppet);
  const failures: NotifyFailure[] = [];
  transport.onNotifyFailure((failure) => failures.push(failure));
  const failure = writeFailure(new NoShardSubscriberError(1));
  puppet.answered(0, { failure });
  puppet.answered(0, { data: Buffer.from('x') });
  puppet.answered(0, { failure, about: { shard: 1, type: 'news' } });
  expect(failures).toMatchObject([{ shard: 1, type: 'news', error: { shard: 1 } }]);
  await transport.close();
});

test('`close` waits for the answers to pending requests, and resolves as soon as they have arrived', async () => {
  const clock = new PatientClock();
  const puppet = new Puppet();
  const transport = new CarriedTransport(puppet, { clock });
  const asked = transport.request(new Envelope({ shard: 1, type: 'ask' }, clock));
  let isClosed = false;
  const closed = transport.close().then(() => {
    isClosed = true;
  });
  await clock.quiet();
  expect(isClosed).toBe(false);
  puppet.answered(puppet.sent[0]?.exchange ?? 0, { data: Buffer.from('x') });
  await closed;
  expect(Buffer.from(await asked).toString()).toBe('x');
  expect(clock.pending).toBe(0);
});

test('a request whose TTL has expired waits another 500 ms for `ENVELOPE_EXPIRED` from the receiver before it times out', async () => {
  const clock = new PatientClock();
  const carrier = new Puppet();
  const transport = new CarriedTransport(carrier, { clock });
  const begin = clock.now();
  const ask = async (ttlMs: number, timeoutMs?: number) => {
    const asked = transport.request({ shard: 7, type: 'x', ttlMs }, { timeoutMs });
    const { code } = Object(await failureOf(asked));
    return `${code} ${clock.now() - begin}`;
  };
  const asked = [ask(50), ask(50), ask(50, 70), ask(0, 50), ask(90, 50)];
  const failure = writeFailure(new EnvelopeExpiredError(7));
  const answer = (index: number) =>
    carrier.answered(carrier.sent[index]?.exchange ?? 0, { failure });
  clock.setTimeout(() => [0, 3, 4].forEach(answer), 50);
  await clock.pass(1_000);
  expect(await Promise.all(asked)).toEqual([
    'ENVELOPE_EXPIRED 50',
    'REQUEST_TIMEOUT 550',
    'REQUEST_TIMEOUT 70',
    // Without a TTL, or with a longer one, the other side may only notice the timeout first.
    'REQUEST_TIMEOUT 50',
    'REQUEST_TIMEOUT 50',
  ]);
});

test.each([
  [undefined, 'it must be an `Envelope` or its fields, got undefined'],
  ['Get', 'it must be an `Envelope` or its fields, got "Get"'],
  [{ type: 'Get' }, 'the shard must be a non-negative integer, got undefined'],
  [{ shard: 1, type: 'Get', headers: null }, 'the headers must be an object, got null'],
  [{ shard: 1, type: 'Get', data: { id: 1 } }, 'the data must be bytes'],
])(
  '`request` and `notify` refuse the envelope %o with an error that says what is wrong',
  async (envelope: unknown, reason) => {
    const transport = new CarriedTransport(new Puppet());
    const given = envelope as EnvelopeInit;
    const refused = { code: 'INVALID_ENVELOPE', reason, delivered: 'no' };
    expect(await failureOf(transport.request(given))).toMatchObject(refused);
    expect(thrownBy(() => transport.notify(given))).toMatchObject(refused);
    await transport.close();
  },
);

test('without an `onNotifyFailure` listener, only the first failed `notify` causes a process warning', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  const carrier = new Puppet();
  const transport = new CarriedTransport(carrier);
  const fail = () => {
    const failure = writeFailure(new NoShardSubscriberError(7));
    carrier.answered(0, { failure, about: { shard: 7, type: 'news' } });
  };
  const unsubscribe = transport.onNotifyFailure(() => {});
  fail();
  expect(warn).not.toHaveBeenCalled();
  unsubscribe();
  fail();
  fail();
  expect(warn.mock.calls).toEqual([
    [expect.stringContaining('"news" failed: No node'), { code: 'CHARTMESH_NOTIFY_FAILED' }],
  ]);
  await transport.close();
});

test('answers that arrive after a timeout or a cancel are counted and dropped', async () => {
  const clock = new PatientClock();
  const carrier = new Puppet();
  const transport = new CarriedTransport(carrier, { clock });
  const ask = (signal?: AbortSignal) =>
    transport.request(new Envelope({ shard: 7, type: 'x' }, clock), { timeoutMs: 50, signal });
  const answer = (index: number) =>
    carrier.answered(carrier.sent[index]?.exchange ?? 0, { data: Buffer.from(`${index}`) });
  const controller = new AbortController();
  const failed = [failureOf(ask()), failureOf(ask(controller.signal))];
  controller.abort();
  answer(1);
  expect(transport.load()).toMatchObject({ pending: 1, lateAnswers: 1 });
  await clock.pass(50);
  expect(await Promise.all(failed)).toMatchObject([
    { code: 'REQUEST_TIMEOUT' },
    { code: 'REQUEST_CANCELLED' },
  ]);
  answer(0);
  answer(0);
  expect(transport.load()).toMatchObject({ pending: 0, lateAnswers: 3 });
  const next = ask();
  answer(0);
  answer(2);
  expect(Buffer.from(await next).toString()).toBe('2');
  expect(transport.load()).toMatchObject({ pending: 0, lateAnswers: 4 });
  await transport.close();
});
