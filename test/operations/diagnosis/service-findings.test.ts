import { expect, test } from 'vitest';
import { serviceProblems } from '../../../src/console/problems/services.ts';
import type { ReplicaReport } from '../../../src/inspect/service-reports.ts';
import { conditionOf, refusedCallsOf } from '../../../src/operations/diagnosis/service-findings.ts';

const replica = (more: Partial<ReplicaReport>): ReplicaReport => ({
  ...{ service: 'search', calls: 9, running: 0, recentFailures: 0, isFailing: false },
  ...{ failingMethods: [], lastFailure: null, lastBug: null, ...more },
});

test.each([
  [5_000, 0, 'overloaded', 'overloaded', '5 s'],
  [180_000, 2, 'overloaded', 'overloaded', '3 min'],
  [180_000, 0, 'ok', 'was overloaded', '3 min'],
])(
  'a replica that was last overloaded %i ms ago, and has %i waiting calls, is %s',
  (agoMs, waiting, condition, words, age) => {
    const report = replica({
      waiting,
      overloads: [{ method: 'find', cause: 'overloaded', agoMs }],
    });
    const services = [{ name: 'search', methods: [], replicas: [{ node: 'a', report }] }];
    expect(conditionOf(report)).toBe(condition);
    expect(serviceProblems({ services, groups: [] }, new Map())).toMatchObject([
      {
        title: `service search: ${words} on a, in find`,
        detail: expect.stringMatching(`^Last seen ${age} ago`),
      },
    ]);
  },
);

test.each([
  [[8, 8], 8],
  [[8, 0, 0], 8],
  [[4, 4, 4, 4, 4, 4, 4, 4], 8],
])('replicas with the refusals %j have refused at least %i calls', (counts, calls) => {
  expect(refusedCallsOf(counts.map((recentRefusals) => replica({ recentRefusals })))).toBe(calls);
});
