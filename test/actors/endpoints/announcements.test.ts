import { expect, test } from 'vitest';
import { type Announcement, Announcements } from '../../../src/actors/endpoints/announcements.ts';
import { systemClock } from '../../../src/system/clock.ts';
import { startPair } from '../actor-pair.ts';
import { partHost } from '../part-host.ts';

test('once the peer has received all announcements, the `whenDone` callbacks run, except one that was removed', async () => {
  const { here, there } = await startPair();
  const association = here.actors.running().association(there.id);
  if (association === undefined) throw new Error('the nodes are connected');
  const announced = new Map<number, Announcement>([[1, { kind: 'x', notice: new Uint8Array(1) }]]);
  const announcements = new Announcements(
    association,
    partHost(systemClock, { maxMessageBytes: 4_096 }),
    announced,
  );
  const told: string[] = [];
  const forget = announcements.whenDone(() => told.push('first'));
  announcements.whenDone(() => told.push('second'));
  forget();
  announcements.flush();
  await expect.poll(() => told.length > 0).toBe(true);
  announcements.whenDone(() => told.push('third'));
  expect(told).toEqual(['second', 'third']);
});
