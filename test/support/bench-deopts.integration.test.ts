import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { deoptFlags, deoptsIn } from '../../bench/support/deopts.mjs';
import { run } from '../../harness/child-process.mjs';

const PROGRAM = `
function often(isDue) { if (isDue) %DeoptimizeFunction(often); }
function seldom(isDue) { if (isDue) %DeoptimizeFunction(seldom); }
for (const [each, count] of [[often, 21], [seldom, 20]]) {
  for (let n = 0; n < count; n += 1) {
    %PrepareFunctionForOptimization(each);
    each(false);
    %OptimizeFunctionOnNextCall(each);
    each(true);
  }
}`;

test('a profile lists the functions that V8 deoptimizes over 20 times', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-deopts-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const trace = join(folder, 'trace');
  await run(process.execPath, [...deoptFlags(trace), '--allow-natives-syntax', '-e', PROGRAM]);
  expect(deoptsIn(readFileSync(trace, 'utf8'))).toMatchObject([{ function: 'often', deopts: 21 }]);
});
