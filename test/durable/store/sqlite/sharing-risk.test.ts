/** Nodes warn if they share a file with a version of SQLite that can damage it. */
import { expect, test } from 'vitest';
import type { Connection } from '../../../../src/durable/store/sqlite/connection.ts';
import { sharingRiskOf } from '../../../../src/durable/store/sqlite/sharing-risk.ts';

test.each([
  ['3.9.2', true],
  ['3.45.1', true],
  ['3.51.2', true],
  ['3.51.3', false],
  ['3.51.10', false],
  ['3.100.0', false],
])(
  'sharing a file between processes is flagged as risky for SQLite %s: %s',
  (version, isAtRisk) => {
    const connection: Connection = Object({ all: () => [{ version }] });
    expect(sharingRiskOf(connection) !== undefined).toBe(isAtRisk);
  },
);
