import type { Connection } from './connection.ts';

/** Earlier versions can damage a database in WAL mode if a write races with a checkpoint. */
const SAFE_TO_SHARE = '3.51.3';

/**
 * Returns the warning to show if several nodes use this connection's file, or undefined if this
 * version of SQLite is safe for that.
 */
export function sharingRiskOf(connection: Connection): string | undefined {
  const [row] = connection.all<{ version: string }>('select sqlite_version() as version');
  const version = row?.version ?? SAFE_TO_SHARE;
  if (rankOf(version) >= rankOf(SAFE_TO_SHARE)) return undefined;
  return (
    `this node shares its database file with another node, and uses SQLite ${version}. ` +
    `SQLite before ${SAFE_TO_SHARE} can, very rarely, damage a file that several processes write. ` +
    'Use a driver with a later SQLite, a single process, or PostgreSQL'
  );
}

function rankOf(version: string): number {
  const [major = 0, minor = 0, patch = 0] = version.split('.').map(Number);
  return (major * 1_000 + minor) * 1_000 + patch;
}
