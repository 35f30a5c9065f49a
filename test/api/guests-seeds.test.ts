import { expect, test } from 'vitest';
import { createActor, createMachine } from 'xstate';
import { Reports } from '../../src/api/reports/reports.ts';
import { LIMITS } from '../../src/limits.ts';
import { NodeId } from '../../src/membership/node-id.ts';
import type { NodeInfo } from '../../src/membership/node-info.ts';
import { TestClock } from '../../src/testing/clock/clock.ts';
import { seededRandom } from '../../src/testing/index.ts';

const [A, B] = [NodeId.parse('a@10.0.0.1:1'), NodeId.parse('b@10.0.0.2:1')];

test('a guest reports neither `nodeUp` nor `nodeDown` for a seed that it leaves during its start', () => {
  const ports = { clock: new TestClock(), random: seededRandom(1), warn() {}, isGuest: true };
  const reports = new Reports(ports, () => undefined);
  const seen: string[] = [];
  reports.streams.nodeUp$.subscribe(({ id }) => seen.push(`up ${id}`));
  reports.streams.nodeDown$.subscribe(({ nodeId }) => seen.push(`down ${nodeId}`));
  const config = { limits: LIMITS, nodeName: 'guest', secretNames: [], store: null };
  reports.begin(createActor(createMachine({})), config as never);
  for (const id of [A, B]) reports.up({ id } as NodeInfo);
  reports.down(B, 'connection_closed');
  reports.release();
  reports.down(A, 'connection_closed');
  expect(seen).toEqual(['up a@10.0.0.1:1', 'down a@10.0.0.1:1']);
});
