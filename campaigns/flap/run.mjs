// Runs the test that no node goes up or down after kills and goodbyes, with a longer watch.
import { measureTests } from '../../harness/measure-tests.mjs';
import { flag, readOptions, whole } from '../../harness/options.mjs';
import { report } from '../../harness/report.mjs';

const { seconds } = readOptions({ seconds: whole(120, { max: 86_400 }), record: flag });
const { outcome } = await measureTests(['test/processes/faults/flap.test.ts'], {
  CHARTMESH_FLAP_MS: String(seconds * 1_000),
});

report({
  name: 'flap',
  title: `Three nodes stay stable for ${seconds} s`,
  seeds: null,
  rows: [outcome],
});
