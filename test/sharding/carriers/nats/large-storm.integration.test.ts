import { setImmediate } from 'node:timers/promises';
import * as fc from 'fast-check';
import { afterAll, beforeAll, test } from 'vitest';
import { Envelope } from '../../../../src/sharding/envelope/envelope.ts';
import { allOrFew } from '../../../support/cases.ts';
import { describeNats, NatsServer } from '../../../support/nats-server.ts';
import { openNatsWorld } from './world.ts';

/** The largest payload. */
const data = Buffer.alloc(4_194_304, 'x');

describeNats('messages above the maximum payload of NATS', () => {
  let server: NatsServer;
  beforeAll(async () => {
    server = await NatsServer.start();
  });
  afterAll(() => server.kill());

  test('leak no timers, whenever they are cancelled or either transport is closed', async () => {
    const turns = fc.nat({ max: 60 });
    const large = fc.record({ abortAt: fc.option(turns), isNotify: fc.boolean() });
    const plan = fc.record({
      sent: fc.array(large, { minLength: 1, maxLength: 6 }),
      nearAt: turns,
      farAt: turns,
    });
    /** The clock is paused, so a wait for a timer would never end. */
    const after = async (count: number, what: () => unknown) => {
      for (let turn = 0; turn < count; turn += 1) await setImmediate();
      await what();
    };
    await fc.assert(
      fc.property(plan, async ({ sent, nearAt, farAt }) => {
        const { near, far, clock, dispose } = await openNatsWorld(server.url, {});
        await far.subscribeShard(7, ({ data }) => data);
        const ends = sent.map(async ({ abortAt, isNotify }) => {
          const envelope = new Envelope({ shard: 7, type: 'x', data }, clock);
          if (isNotify) return near.notify(envelope);
          const controller = new AbortController();
          if (abortAt !== null) void after(abortAt, () => controller.abort());
          await near.request(envelope, { signal: controller.signal }).catch(() => {});
        });
        ends.push(after(nearAt, () => near.close({ timeoutMs: 0 })));
        ends.push(after(farAt, () => far.close({ timeoutMs: 0 })));
        await Promise.all(ends);
        await dispose();
      }),
      { numRuns: allOrFew(30, 8) },
    );
  });
});
