/** Parcels that halt in an outage. Afterwards, the carrier refuses the keys that begin with x. */
import { expect } from 'vitest';
import { defineKind, type EntityCluster, entities } from '../../src/durable/index.ts';
import { sequence } from '../../src/machine.ts';

export async function haltedParcels(cluster: EntityCluster, keys: readonly string[], ms = 0) {
  const carrier = { isDown: true, ms, calls: [] as string[], onCall() {} };
  const book = async ({ input: { key } }: { input: { key: string } }) => {
    if (carrier.isDown) throw new Error('the carrier is down');
    carrier.calls.push(key);
    carrier.onCall();
    if (carrier.ms > 0) await new Promise((resolve) => setTimeout(resolve, carrier.ms));
    if (key.startsWith('x')) throw new Error('no such street');
  };
  const machine = sequence<{ key: string }>().step('book', book, { retries: 0 }).done();
  const history = { keepMs: 3_600_000 };
  const parcels = entities(
    cluster,
    defineKind({ name: 'parcels', machine, history, handOverMs: 1 }),
  );
  await Promise.all(keys.map((key) => parcels.create(key, { key })));
  await expect.poll(() => parcels.count({ status: 'halted' })).toBe(keys.length);
  carrier.isDown = false;
  return { parcels, carrier };
}

/** The carrier accepts six of them, and refuses four. */
export const MIXED = [...'123456'].map((n) => `a${n}`).concat([...'1234'].map((n) => `x${n}`));
export const DELAYS_MS = [0, 100, 1_500];
