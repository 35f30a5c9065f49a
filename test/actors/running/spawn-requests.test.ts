import { expect, test, vi } from 'vitest';
import { RetryQueue } from '../../../src/actors/association/retry-queue.ts';
import { SpawnRequests } from '../../../src/actors/running/spawn-requests.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';
import { NarrowPeer } from '../narrow-peer.ts';

test.each([0, -1, 1.5, Number.NaN, 2 ** 60, '7'])(
  'a spawn fails if the peer replies with the invalid actor number %s',
  async (number) => {
    const { association } = new NarrowPeer();
    vi.spyOn(association, 'ask').mockResolvedValue(['started', number]);
    const refHost = {
      entities: null,
      associationTo: () => association,
      snapshots: () => {
        throw new Error('nobody observes');
      },
    };
    const spawned = { name: 'x', input: undefined, id: undefined };
    await expect(
      new SpawnRequests({ refHost, retryQueue: new RetryQueue(new TestClock()) }).spawn(
        association,
        spawned,
      ),
    ).rejects.toMatchObject({
      ...{ code: 'SPAWN_FAILED', reason: 'failed' },
    });
  },
);
