import { describe, expect, test } from 'vitest';
import { ChildNode } from '../../support/child-node.ts';
import type { Entry } from '../../support/journal.ts';
import { waitForMesh } from '../../support/mesh.ts';
import { measure } from '../../support/timing.ts';

/**
 * The tolerance for a measured silence, whose start and end are each rounded to whole milliseconds.
 */
const ROUNDING_MS = 1;

const down = (entry: Entry) => (entry.type === 'down' ? entry : undefined);

async function meshOfThree(options: {
  readonly heartbeatIntervalMs: number;
  readonly heartbeatMissThreshold: number;
}) {
  const first = await ChildNode.start({ nodeName: 'first', ...options });
  const seeds = [first.id];
  const second = await ChildNode.start({ nodeName: 'second', seeds, ...options });
  const frozen = await ChildNode.start({ nodeName: 'frozen', seeds, ...options });
  await waitForMesh([first, second, frozen], 2_000);
  // The first heartbeat comes with the session; a later one is timed like all others.
  for (const { journal } of [first, second]) await journal.waitForBeat(frozen.id, 5_000);
  return { observers: [first, second], frozen };
}

describe.each([
  { heartbeatIntervalMs: 500, heartbeatMissThreshold: 2, T: 1_000 },
  { heartbeatIntervalMs: 100, heartbeatMissThreshold: 3, T: 300 },
])(
  'with heartbeats every $heartbeatIntervalMs ms and a miss threshold of $heartbeatMissThreshold',
  ({ T, ...options }) => {
    test(`a frozen process is reported down once, after ${T} ms of silence, and rejoins when it resumes`, async () => {
      const { observers, frozen } = await meshOfThree(options);
      frozen.freeze();
      const downs = await Promise.all(
        observers.map(({ journal }) => journal.waitForDown(frozen.id, T * 2)),
      );
      for (const { reason, silenceMs } of downs) {
        expect(reason).toBe('heartbeat_timeout');
        expect(silenceMs).toBeGreaterThanOrEqual(T - ROUNDING_MS);
        measure(`freeze: silence before nodeDown, T of ${T} ms`, silenceMs ?? Number.NaN);
      }
      // Wait two more heartbeat timeouts, in which no observer may report the node down again.
      await Promise.all(observers.map(({ journal }) => journal.never(down, 'second down', 2 * T)));

      const marks = observers.map(({ journal }) => journal.mark);
      const frozenMark = frozen.journal.mark;
      const thawedAt = frozen.thaw();
      for (const [index, observer] of observers.entries()) {
        const there = await observer.journal.waitForUp(frozen.id, 2_500, marks[index]);
        const here = await frozen.journal.waitForUp(observer.id, 2_500, frozenMark);
        measure('freeze: nodeUp after SIGCONT', Math.max(there.at, here.at) - thawedAt);
        expect(observer.journal.downs()).toHaveLength(1);
      }
      const reasons = frozen.journal.downs().map(({ reason }) => reason);
      expect(reasons).not.toContain('heartbeat_timeout');
    });

    test('a freeze of half the heartbeat timeout causes no node to be reported down', async () => {
      const { observers, frozen } = await meshOfThree(options);
      const all = [...observers, frozen];
      frozen.freeze();
      await Promise.all(observers.map(({ journal }) => journal.never(down, 'down', T / 2)));
      frozen.thaw();
      await Promise.all(all.map(({ journal }) => journal.never(down, 'down', T)));
      const told = all.map(({ journal }) => journal.print()).join('\n');
      expect(
        all.flatMap(({ journal }) => journal.downs()),
        told,
      ).toEqual([]);
    });
  },
);
