import { expect, test } from 'vitest';
import { skipLine } from './skip-reporter.ts';

test('the last line of `npm test` counts the tests skipped for their tag, and names each missing prerequisite once', () => {
  expect(skipLine([undefined, 'no promtool', 'no nats-server', undefined, 'no promtool'])).toBe(
    'Skipped 2 tests with the tag slow or full, which `npx vitest run FOLDER` runs. ' +
      'Also skipped, for a missing prerequisite: no nats-server; no promtool.',
  );
  expect(skipLine([undefined])).toMatch(/ No prerequisite is missing\.$/);
});
