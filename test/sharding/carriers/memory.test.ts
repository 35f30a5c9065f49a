import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { memoryTransport } from '../../../src/sharding/carriers/memory.ts';
import { Envelope } from '../../../src/sharding/envelope/envelope.ts';
import type { TransportOptions } from '../../../src/sharding/requests/carried-transport.ts';
import type { HandlerContext } from '../../../src/sharding/requests/transport.ts';
import { systemClock } from '../../../src/system/clock.ts';
import { allOrFew } from '../../support/cases.ts';
import { type MakeWorld, transportContract } from '../contract.ts';
import { failureOf } from '../failure-of.ts';
import { PatientClock } from '../patient-clock.ts';
import { shardingPrograms } from '../programs.ts';
import { shardingStorm } from '../storm.ts';

const makeWorld: MakeWorld = async (options) => {
  const clock = new PatientClock();
  const transport = memoryTransport({ clock, ...options });
  return {
    near: transport,
    far: transport,
    clock,
    pass: (ms) => clock.pass(ms),
    until: async (condition) => {
      while (!condition()) await setImmediate();
    },
    dispose: async () => expect(clock.pending).toBe(0),
  };
};

transportContract('memory', makeWorld);
shardingPrograms('memory', makeWorld);
shardingStorm('memory', makeWorld, allOrFew(60, 15));

test('a request can be cancelled before it is sent, or from within its handler', async () => {
  const transport = memoryTransport();
  const [before, within] = [new AbortController(), new AbortController()];
  const contexts: HandlerContext[] = [];
  await transport.subscribeShard(7, ({ type }, context) => {
    contexts.push(context);
    if (type === 'within') within.abort();
    return new Promise<undefined>((resolve) => {
      context.signal.addEventListener('abort', () => resolve(undefined));
    });
  });
  const ask = (type: string, { signal }: AbortController) =>
    failureOf(transport.request(new Envelope({ shard: 7, type }), { signal }));
  const failures = [ask('before', before), ask('within', within)];
  before.abort();
  expect(await Promise.all(failures)).toMatchObject([
    { code: 'REQUEST_CANCELLED' },
    { code: 'REQUEST_CANCELLED' },
  ]);
  await transport.close();
  expect(contexts.map(({ signal }) => signal.aborted)).toEqual([true]);
  expect(transport.load()).toEqual({ pending: 0, working: 0, waiting: 0, lateAnswers: 0 });
});

test('a nested request is cancelled by an `AbortSignal.timeout` that nothing else references, even after garbage collection', async () => {
  const transport = memoryTransport();
  await transport.subscribeShard(8, () => new Promise<undefined>(() => {}));
  const failures: unknown[] = [];
  await transport.subscribeShard(7, async (_, within) => {
    const ask = () =>
      transport.request({ shard: 8, type: 'inner' }, { within, signal: AbortSignal.timeout(200) });
    const failed = failureOf(ask());
    await setImmediate();
    setFlagsFromString('--expose-gc');
    runInNewContext('gc')();
    failures.push(await failed);
  });
  await transport.request({ shard: 7, type: 'outer' }, { timeoutMs: 4_000 });
  expect(failures).toMatchObject([{ code: 'REQUEST_CANCELLED', cause: { name: 'TimeoutError' } }]);
  await transport.close({ timeoutMs: 1 });
});

test('a request that has expired behind a blocking handler is not handled', async () => {
  const time = { ms: 1_000 };
  const clock = { ...systemClock, now: () => time.ms, wallNow: () => time.ms };
  const transport = memoryTransport({ clock });
  const begun: [string, number][] = [];
  await transport.subscribeShard(7, ({ type }, context) => {
    begun.push([type, context.remainingMs()]);
    if (type === 'long') time.ms += 200;
  });
  const ask = (type: string, ttlMs: number, timeoutMs: number) =>
    transport.request(new Envelope({ shard: 7, type, ttlMs }, clock), { timeoutMs });
  const asked = [ask('long', 0, 5_000), ask('patient', 900, 5_000)];
  const failed = [failureOf(ask('old', 50, 5_000)), failureOf(ask('unwanted', 0, 50))];
  transport.notify(new Envelope({ shard: 7, type: 'old news', ttlMs: 50 }, clock));
  await Promise.all(asked);
  const timeout = { code: 'REQUEST_TIMEOUT', timeoutMs: 50 };
  expect(await Promise.all(failed)).toMatchObject([{ code: 'ENVELOPE_EXPIRED' }, timeout]);
  await transport.close();
  expect(begun).toEqual([
    ['long', 5_000],
    ['patient', 700],
  ]);
});

test('closing takes 5 s when a handler never ends', async () => {
  const clock = new PatientClock();
  const transport = memoryTransport({ clock });
  await transport.subscribeShard(7, () => new Promise<undefined>(() => {}));
  transport.notify(new Envelope({ shard: 7, type: 'x' }));
  await clock.quiet();
  let isClosed = false;
  void transport.close().then(() => {
    isClosed = true;
  });
  await clock.pass(4_999);
  expect(isClosed).toBe(false);
  await clock.pass(1);
  expect(isClosed).toBe(true);
});

const misspelt: object = { handlerTimeout: 5 };

test.each<readonly [TransportOptions, string]>([
  [
    { maxConcurrentHandlers: 0 },
    'maxConcurrentHandlers must be a whole number of 1 or more, got 0',
  ],
  [{ maxWaitingRequests: 1.5 }, 'maxWaitingRequests must be a whole number of 1 or more, got 1.5'],
  [
    { maxPendingRequests: 65_001 },
    'maxPendingRequests must be a whole number of 1 or more, 65000 at most, got 65001',
  ],
  [{ handlerTimeoutMs: 0 }, 'handlerTimeoutMs must be more than 0 ms, got 0'],
  [misspelt, 'unknown option "handlerTimeout"; did you mean "handlerTimeoutMs"?'],
])('the options %o are refused', (options, reason) => {
  expect(() => memoryTransport(options)).toThrow(expect.objectContaining({ reason }));
});

test('a transport that cannot pause its senders keeps at most 50,000 waiting notifies', async () => {
  const clock = new PatientClock();
  const transport = memoryTransport({ clock, maxConcurrentHandlers: 1 });
  await transport.subscribeShard(7, () => new Promise<undefined>(() => {}));
  let failures = 0;
  transport.onNotifyFailure(() => {
    failures += 1;
  });
  for (let count = 1; count <= 50_011; count += 1) {
    transport.notify(new Envelope({ shard: 7, type: 'x' }));
    if (count % 10_000 === 0) await clock.quiet();
  }
  await clock.quiet();
  expect(failures).toBe(10);
});
