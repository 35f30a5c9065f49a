import { expect, test } from 'vitest';
import { runtimeOf, tlsProblem, versionProblem } from '../../src/system/runtime.ts';

const NEVER = ': run this node on Node.js, or leave tls out on all nodes';

test.each([
  [{ node: '26.0.0' }, false, null],
  [{ node: '24.3.0', bun: '1.4.0' }, true, null],
  [{ node: '24.3.0', bun: '2.0.0' }, true, null],
  [{ node: '24.3.0', deno: '2.9.6' }, true, `tls does not work on Deno 2.9.6${NEVER}`],
])(
  'on a runtime with the versions %j (certificates: %j), `tlsProblem` returns %j',
  (versions, has, problem) => {
    expect(tlsProblem(runtimeOf(versions), has)).toBe(problem);
  },
);

test.each([
  [{ node: '26.0.0' }, null],
  [{ node: '100.1.0' }, null],
  [{ node: '24.11.0' }, 'Node.js 24.11.0: upgrade to Node.js 26 or later'],
  [{ node: '26.3.0', bun: '1.3.11' }, 'Bun 1.3.11: upgrade to Bun 1.4 or later'],
  [{ node: '24.3.0', bun: '1.10.0' }, null],
  [{ node: '24.3.0', bun: '2.0.0' }, null],
  [{ node: '24.3.0', deno: '2.8.9' }, 'Deno 2.8.9: upgrade to Deno 2.9 or later'],
])('a runtime with the versions %j is refused with %j', (versions, problem) => {
  expect(versionProblem(runtimeOf(versions))).toBe(
    problem && `chartmesh does not run on ${problem}`,
  );
});
