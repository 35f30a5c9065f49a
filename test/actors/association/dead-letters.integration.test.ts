import { expect, test } from 'vitest';
import type { DeadLetter } from '../../../src/index.ts';
import { A, B } from '../../api/virtual-nodes.ts';
import { A_ID, virtualEnds } from './dead-letters.fixtures.ts';

test('the receiver reports messages that were lost in a replaced link', async () => {
  const [old, next] = ['old-secret-of-16-bytes', 'new-secret-of-16-bytes'];
  const config = { clusterSecret: [old], limits: { secretGraceMs: 6_000, closeTimeoutMs: 20 } };
  const { world, a, b, ref, heard } = await virtualEnds({ ...config, heartbeatMissThreshold: 30 });
  const letters: DeadLetter[] = [];
  b.cluster.actors.deadLetters$.subscribe((letter) => letters.push(letter));
  let opened = 0;
  a.cluster.events$.subscribe(({ type }) => {
    if (type === 'session.opened') opened += 1;
  });
  // More than the old link can send in its remaining time.
  world.network.setConditions(A, B, { latencyMs: { min: 1, max: 1 }, bytesPerSecond: 60_000 });
  for (let sent = 0; sent < 100; sent += 1) ref.send(new Uint8Array(10_000));
  for (const { cluster } of [a, b]) cluster.setSecrets([next, old]);
  await world.advance(8_000);
  world.network.setConditions(A, B);
  await world.advance(3_000);
  expect(opened).toBe(1);
  expect(a.cluster.getConnectedNodeCount()).toBe(1);
  const lost = 100 - heard();
  expect(lost).toBeGreaterThan(0);
  expect(letters).toMatchObject([{ reason: 'lost', from: A_ID, message: null, count: lost }]);
});
