import { expect, test } from 'vitest';
import { runtimeOf, tlsProblem } from '../../src/system/runtime.ts';

const NEVER = ': run this node on Node.js, or leave tls out on all nodes';

test.each([
  [{ node: '20.19.3' }, false, null],
  [{ node: '24.3.0', bun: '1.3.11' }, true, `tls does not work on Bun 1.3.11${NEVER}`],
  [{ node: '24.3.0', bun: '1.4.0' }, true, null],
  [{ node: '24.3.0', bun: '2.0.0' }, true, null],
  [{ node: '24.3.0', deno: '2.9.6' }, true, `tls does not work on Deno 2.9.6${NEVER}`],
])(
  'on a runtime with the versions %j (certificates: %j), `tlsProblem` returns %j',
  (versions, has, problem) => {
    expect(tlsProblem(runtimeOf(versions), has)).toBe(problem);
  },
);
