/** How long `copy` waits for a node that has not shut down gracefully. */
import { describe, expect, test } from 'vitest';
import { Source } from '../../../src/cli/copy/source.ts';
import { sqliteStore } from '../../../src/durable/index.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';
import { LIFE, newFile, sessionOf } from '../../support/sqlite.ts';

describe('`chartmesh copy`', () => {
  test.each([
    ['its lease time', { leaseMs: 20_000 }, 20_000],
    ['4 s if it has stored no lease time', {}, 4_000],
  ])(
    'waits for a node of the source store that has stopped renewing its lease, for %s',
    async (_, lease, expectedMs) => {
      const file = newFile();
      const session = await sessionOf(sqliteStore(file));
      await session.join(LIFE, 'a', [{ kind: 'orders', version: 1, ...lease }], 4);
      const clock = new TestClock();
      const startMs = clock.now();
      let isSettled = false;
      const opened = Source.open(file, clock).finally(() => {
        isSettled = true;
      });
      while (!isSettled) {
        await new Promise((resolve) => setImmediate(resolve));
        clock.runNext(startMs + 60_000);
      }
      (await opened).close();
      expect(clock.now() - startMs).toBe(expectedMs);
    },
  );
});
