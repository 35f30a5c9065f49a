import { expect, test } from 'vitest';
import { EnvelopeExpiredError } from '../../../src/errors/sharding.ts';
import { SHARDING } from '../../../src/limits/sharding.ts';
import type { Clock } from '../../../src/ports.ts';
import { readFailure } from '../../../src/sharding/envelope/failure.ts';
import { copyHeaders } from '../../../src/sharding/envelope/headers.ts';
import { keyHandler } from '../../../src/sharding/keys/key-handler.ts';
import {
  type CarriedAnswer,
  type RequestFrame,
  remainingAfter,
} from '../../../src/sharding/requests/carrier.ts';
import { Responder } from '../../../src/sharding/requests/responder.ts';
import type { RequestOutcome, ServerHandler } from '../../../src/sharding/requests/transport.ts';

/** Simulates a busy process: time has passed, but no timer has run. */
function setUp() {
  const time = { ms: 1_000 };
  const clock: Clock = {
    machineStartedAt: 0,
    now: () => time.ms,
    wallNow: () => time.ms,
    setTimeout: () => null,
    clearTimeout: () => {},
    endOfTurn: queueMicrotask,
    afterPoll: setImmediate,
  };
  const limits = { ...SHARDING, maxConcurrentHandlers: 1, handlerTimeoutMs: 5_000 };
  const told: RequestOutcome[] = [];
  const responder = new Responder(clock, (outcome) => told.push(outcome), limits);
  const answers: CarriedAnswer[] = [];
  const take = (type: string, ttlMs: number, handler: ServerHandler) => {
    const frame: RequestFrame = {
      ...{ exchange: 0, shard: 7, type, data: new Uint8Array(0), headers: copyHeaders(undefined) },
      ...{ ttlMs, timeoutMs: 0 },
    };
    responder.handle(frame, handler, (answer) => answers.push(answer));
  };
  const failures = () =>
    answers.map((answer) => ('failure' in answer ? readFailure(answer.failure) : answer));
  return { time, take, failures, told };
}

test('a request that expired in the queue does not start, even before its timer fires', async () => {
  const { time, take, failures } = setUp();
  const begun: string[] = [];
  let end = () => {};
  take('long', 0, () => new Promise<void>((resolve) => (end = resolve)).then(() => 'x'));
  take('short', 50, ({ type }) => void begun.push(type));
  take('patient', 5_000, ({ type }) => void begun.push(type));
  time.ms += 200;
  end();
  await new Promise(setImmediate);
  expect(begun).toEqual(['patient']);
  expect(failures()).toEqual([new EnvelopeExpiredError(7)]);
});

test('a request that expired in the queue of a serial key does not start, even before its timer fires', async () => {
  const { time, take, failures } = setUp();
  const begun: string[] = [];
  let end = () => {};
  const first = new Promise<void>((resolve) => {
    end = resolve;
  });
  const handle: ServerHandler = ({ type }) => {
    begun.push(type);
    return first;
  };
  const handler = keyHandler(() => handle, { serial: true, extract: () => 'a' });
  take('long', 0, handler);
  take('short', 50, handler);
  take('patient', 5_000, handler);
  await new Promise(setImmediate);
  time.ms += 200;
  end();
  await new Promise(setImmediate);
  expect(begun).toEqual(['long', 'patient']);
  expect(failures()).toEqual([new EnvelopeExpiredError(7)]);
});

test('a request that expired in transit does not start, and is reported without its data', () => {
  const { take, failures, told } = setUp();
  const begun: string[] = [];
  take('late', remainingAfter(50, 80), ({ type }) => void begun.push(type));
  expect(begun).toEqual([]);
  expect(failures()).toEqual([new EnvelopeExpiredError(7)]);
  const error = new EnvelopeExpiredError(7);
  expect(told).toEqual([
    { side: 'handled', shard: 7, type: 'late', isNotify: true, tookMs: 0, error },
  ]);
});
