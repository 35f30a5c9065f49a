import { UnreadableRecordError } from '../../errors/durable.ts';
import type { StoredActor } from '../record/entity-record.ts';
import type { MigratedState, MigrationFunction, Migrations, OldState } from './migration.ts';

export type { Migrations };

/** @throws UnreadableRecordError when a migration is missing or throws */
export function migrate(
  root: StoredActor,
  migrations: Migrations,
  from: number,
  to: number,
): StoredActor {
  let state = root;
  const step = Math.sign(to - from);
  for (let version = from; version !== to; version += step) {
    const change = migrations[version];
    if (typeof change !== 'function') {
      const way = `from version ${version} to ${version + step}`;
      const versions = `version ${from} of its machine wrote it, and this node has version ${to}`;
      throw new UnreadableRecordError(`${versions}; there is no migration ${way}`);
    }
    state = { ...state, ...changed(change, state, version) };
  }
  return state;
}

function changed(
  change: MigrationFunction,
  { value, context }: StoredActor,
  version: number,
): MigratedState {
  let next: unknown;
  try {
    next = change({ value, context: context as OldState['context'] });
  } catch (cause) {
    throw new UnreadableRecordError(`the migration from version ${version} has thrown`, { cause });
  }
  if (isState(next)) return { value: next.value, context: next.context };
  throw new UnreadableRecordError(
    `the migration from version ${version} must return { value, context }`,
  );
}

function isState(value: unknown): value is MigratedState {
  return typeof value === 'object' && value !== null && 'value' in value && 'context' in value;
}
