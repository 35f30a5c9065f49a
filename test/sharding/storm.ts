import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ShardingError } from '../../src/errors/sharding.ts';
import type { Clock } from '../../src/ports.ts';
import { Envelope } from '../../src/sharding/envelope/envelope.ts';
import type { HandlerContext } from '../../src/sharding/requests/transport.ts';
import type { MakeWorld } from './contract.ts';

/** The duration of a handler, its reaction to its signal, and its result. */
interface Temper {
  readonly workMs: number;
  readonly heeds: boolean;
  readonly fails: boolean;
}

const temper: fc.Arbitrary<Temper> = fc.record({
  workMs: fc.constantFrom(0, 0, 1, 10, 30),
  heeds: fc.boolean(),
  fails: fc.boolean(),
});

const request = fc.record({
  temper,
  atMs: fc.nat({ max: 40 }),
  abortAfterMs: fc.option(fc.nat({ max: 40 })),
  timeoutMs: fc.integer({ min: 1, max: 60 }),
  isNotify: fc.boolean(),
});

const plan = fc.record({
  requests: fc.array(request, { minLength: 1, maxLength: 60, size: 'max' }),
  closeAtMs: fc.option(fc.nat({ max: 80 })),
  closeTimeoutMs: fc.nat({ max: 40 }),
  leaveAtMs: fc.nat({ max: 80 }),
});

const LIMITS = { maxConcurrentHandlers: 3, maxWaitingRequests: 10, handlerTimeoutMs: 25 };

/** With any carrier, all requests settle, and no entry remains. */
export function shardingStorm(name: string, makeWorld: MakeWorld, numRuns: number): void {
  test(`over ${name}, every request settles and none stays tracked, for any order of requests, cancels, timeouts and closing`, async () => {
    await fc.assert(
      fc.property(plan, async ({ requests, closeAtMs, closeTimeoutMs, leaveAtMs }) => {
        const { near, far, clock, pass, dispose } = await makeWorld(LIMITS);
        let [working, most] = [0, 0];
        const subscription = await far.subscribeShard(1, async ({ data }, context) => {
          working += 1;
          most = Math.max(most, working);
          try {
            return await work(JSON.parse(Buffer.from(data).toString()), context, clock);
          } finally {
            working -= 1;
          }
        });
        near.onNotifyFailure(() => {});
        const settled: number[] = [];
        const ask = (planned: (typeof requests)[number], index: number) => {
          const { temper, abortAfterMs, timeoutMs, isNotify } = planned;
          const data = JSON.stringify({ ...temper, index });
          const envelope = new Envelope({ shard: 1, type: 'work', data }, clock);
          const done = () => settled.push(index);
          if (isNotify) return notify(() => near.notify(envelope), done);
          const controller = new AbortController();
          if (abortAfterMs !== null) clock.setTimeout(() => controller.abort(), abortAfterMs);
          near.request(envelope, { timeoutMs, signal: controller.signal }).then(
            (answer) => {
              expect(Buffer.from(answer).toString()).toBe(`done ${index}`);
              done();
            },
            (error: unknown) => {
              expect(error).toBeInstanceOf(ShardingError);
              done();
            },
          );
        };
        for (const [index, planned] of requests.entries()) {
          clock.setTimeout(() => ask(planned, index), planned.atMs);
        }
        const close = () =>
          Promise.all([near, far].map((end) => end.close({ timeoutMs: closeTimeoutMs })));
        clock.setTimeout(() => void subscription.unsubscribe(), leaveAtMs);
        if (closeAtMs !== null) clock.setTimeout(() => void close(), closeAtMs);
        await pass(300);
        // Checked before the end, because closing would empty all tables.
        expect(settled.sort((a, b) => a - b)).toEqual([...requests.keys()]);
        expect(most).toBeLessThanOrEqual(3);
        const nothing = { pending: 0, working: 0, waiting: 0 };
        expect([working, near.load(), far.load()]).toMatchObject([0, nothing, nothing]);
        await close();
        await dispose();
      }),
      { numRuns },
    );
  });
}

function notify(send: () => void, settled: () => void): void {
  try {
    send();
  } catch (error) {
    expect(error).toBeInstanceOf(ShardingError);
  }
  settled();
}

async function work(
  temper: Temper & { readonly index: number },
  { signal }: HandlerContext,
  clock: Clock,
) {
  if (temper.workMs > 0) {
    await new Promise<void>((resolve) => {
      clock.setTimeout(resolve, temper.workMs);
      if (temper.heeds) signal.addEventListener('abort', () => resolve());
    });
  }
  if (temper.fails) throw new Error('as planned');
  return `done ${temper.index}`;
}
