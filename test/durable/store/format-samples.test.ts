/**
 * Users' databases contain what a release wrote, so a changed sample would test data that nobody
 * has.
 */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

test.each([
  ['debounced-1/rows.json', '56501812d77f540d'],
  ['format-1/entity.json', 'f9cb1221344c25e0'],
  ['format-1/postgres.sql', 'da30a38c8e0c03d6'],
  ['format-1/sqlite.sql', '533f360256ed5aa7'],
  ['format-2/rows.json', '19b236504c12057b'],
  ['format-2/postgres.sql', '7198c8f6dd1840bc'],
  ['format-2/sqlite.sql', '722f10c449065171'],
  ['format-3/rows.json', '39ad7ae42fe6c86c'],
  ['format-4/rows.json', 'e6959ea38f5e4155'],
  ['jobs-1/rows.json', 'dd87e40c123e2b8b'],
  ['outputs-1/rows.json', '822482e6f5d3bff3'],
  ['queues-1/rows.json', 'cd3151cdf3e28bb6'],
  ['retention-1/rows.json', 'e2c72e4414ed2a8e'],
  ['values-1/rows.json', '771e4d8703bf51e3'],
])('the stored sample %s is unchanged since its release', (file, hash) => {
  const bytes = readFileSync(new URL(file, import.meta.url));
  expect(createHash('sha256').update(bytes).digest('hex').slice(0, 16)).toBe(hash);
});
