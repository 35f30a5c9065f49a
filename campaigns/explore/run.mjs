// Compares the two engines of `explore` on all generated scenarios, of which the gate has twelve:
//   node campaigns/explore/run.mjs [--record]
import { measureTests } from '../../harness/measure-tests.mjs';
import { flag, readOptions } from '../../harness/options.mjs';
import { report } from '../../harness/report.mjs';

readOptions({ record: flag });
const { outcome } = await measureTests(['test/testing/explore/differential.integration.test.ts'], {
  CHARTMESH_EXPLORE: 'all',
});

report({
  name: 'explore',
  title: 'The quick engine of `explore` beside the full simulation',
  seeds: '1..60',
  rows: [outcome],
  notes: [
    'Each scenario runs with one fault. Eight of them also run with two faults and a choice.',
  ],
});
