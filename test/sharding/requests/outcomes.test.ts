import { expect, test } from 'vitest';
import { memoryTransport } from '../../../src/sharding/carriers/memory.ts';
import { Envelope } from '../../../src/sharding/envelope/envelope.ts';
import type { NotifyFailure, RequestOutcome } from '../../../src/sharding/requests/transport.ts';

/** Finds the data as text, and as bytes in JSON. */
const HELD = /secret|"0":115,"1":101|115,101,99/;

const textOf = (report: RequestOutcome | NotifyFailure) =>
  `${JSON.stringify(report)} ${report.error?.message}`;

test('`onOutcome` and `onNotifyFailure` receive only the documented fields, and never the data or headers of a request', async () => {
  const outcomes: RequestOutcome[] = [];
  const failures: NotifyFailure[] = [];
  const transport = memoryTransport({ onOutcome: (outcome) => outcomes.push(outcome) });
  transport.onNotifyFailure((failure) => failures.push(failure));
  await transport.subscribeShard(7, ({ type, data }) => {
    if (type === 'fails') throw new Error('as planned');
    return data;
  });
  const held = { data: 'secret', headers: { 'x-secret': 'secret' } };
  // A success, a failure, and a request without a subscriber.
  for (const [shard, type] of [[7, 'x'] as const, [7, 'fails'] as const, [8, 'x'] as const]) {
    const envelope = new Envelope({ shard, type, ...held });
    await transport.request(envelope).catch(() => {});
    transport.notify(envelope);
  }
  await transport.close();

  const told = outcomes.map(
    ({ side, shard, type, isNotify, error }) =>
      `${side} ${shard} ${type} ${isNotify ? 'notify' : 'request'} ${error?.code ?? 'ok'}`,
  );
  expect(told.sort()).toEqual([
    'asked 7 fails notify ok',
    'asked 7 fails request HANDLER_FAILED',
    'asked 7 x notify ok',
    'asked 7 x request ok',
    'asked 8 x notify ok',
    'asked 8 x request NO_SHARD_SUBSCRIBER',
    'handled 7 fails notify HANDLER_FAILED',
    'handled 7 fails request HANDLER_FAILED',
    'handled 7 x notify ok',
    'handled 7 x request ok',
  ]);
  const promised = ['side', 'shard', 'type', 'isNotify', 'tookMs', 'error'];
  for (const outcome of outcomes) {
    expect(promised).toEqual(expect.arrayContaining(Object.keys(outcome)));
  }
  expect(failures.map((failure) => Object.keys(failure))).toEqual([
    ['shard', 'type', 'error'],
    ['shard', 'type', 'error'],
  ]);
  expect([...outcomes, ...failures].map(textOf).filter((text) => HELD.test(text))).toEqual([]);
});
