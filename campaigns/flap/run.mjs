// The gate's test that no node goes up or down after kills and goodbyes, with a longer watch.
import { run } from '../../harness/child-process.mjs';
import { readOptions, whole } from '../../harness/options.mjs';

const { seconds } = readOptions({ seconds: whole(120, { max: 86_400 }) });
const { status } = await run(
  process.execPath,
  [
    'node_modules/vitest/vitest.mjs',
    'run',
    '--project',
    'gate-quiet',
    'test/processes/faults/flap.test.ts',
  ],
  { stdio: 'inherit', env: { ...process.env, CHARTMESH_FLAP_MS: String(seconds * 1_000) } },
);
process.exitCode = status ?? 1;
