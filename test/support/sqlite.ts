import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { EntityStore, StoreSession } from '../../src/durable/store/entity-store.ts';
import { systemClock } from '../../src/system/clock.ts';
import { listByFind } from '../durable/store/list.ts';

/** The path of a file in a new folder, which is removed after the test. */
export function newFile(): string {
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-sqlite-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return join(folder, 'orders.db');
}

/** A session of the cluster `shop`, which is closed after the test. */
export async function sessionOf(store: EntityStore, clock = systemClock): Promise<StoreSession> {
  const session = await store.open('shop', clock);
  onTestFinished(() => session.close());
  return session;
}

export const LIFE = 7;

/**
 * A session of the cluster `shop`, in which the lease `LIFE` owns all four shards of the kind
 * `orders`.
 */
export async function ownerOf(store: EntityStore, clock = systemClock): Promise<StoreSession> {
  const session = await sessionOf(store, clock);
  await session.join(LIFE, 'a', [{ kind: 'orders', version: 1 }], 4);
  await session.claim(LIFE, await session.shards());
  return session;
}

/** The keys of all orders in the store. */
export async function keysIn(store: EntityStore): Promise<readonly string[]> {
  const session = await store.open('shop', systemClock);
  const rows = await listByFind(session, { kind: 'orders', limit: 999 });
  await session.close();
  return rows.map(({ key }) => key);
}
