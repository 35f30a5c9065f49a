/** A node's own report of its release, clock and recent troubles. */
import { fieldsOf } from '../../fields.ts';
import type { Trouble } from '../../inspect/diagnosis.ts';
import type { Clock } from '../../ports.ts';

export interface Examined {
  readonly id: string;
  readonly release: string;
  /** How far the clock of the node is ahead of the clock of this process. */
  readonly aheadMs: number;
  /** The largest possible error of `aheadMs`: half of the round trip. */
  readonly errorMs: number;
  readonly troubles: readonly Trouble[];
  readonly storeLinks: readonly string[];
}

/** `ask` sends the request `diagnose`. Null for an answer that cannot be read. */
export async function examine(
  id: string,
  clock: Pick<Clock, 'wallNow'>,
  ask: () => Promise<unknown>,
): Promise<Examined | null> {
  const askedAt = clock.wallNow();
  const answer = await ask();
  const errorMs = (clock.wallNow() - askedAt) / 2;
  const { release, troubles, wallMs } = fieldsOf(answer);
  if (typeof release !== 'string' || typeof wallMs !== 'number') return null;
  return {
    id,
    release,
    aheadMs: wallMs - (askedAt + errorMs),
    errorMs,
    troubles: Array.isArray(troubles) ? troubles.filter(isTrouble) : [],
    storeLinks: storeLinksIn(answer),
  };
}

/** The nodes that a diagnosis lists as linked through the store. A node may answer anything. */
export function storeLinksIn(diagnosis: unknown): readonly string[] {
  const { storeLinks } = fieldsOf(diagnosis);
  return Array.isArray(storeLinks) ? storeLinks.filter((id) => typeof id === 'string') : [];
}

function isTrouble(value: unknown): value is Trouble {
  const { reason, text, type } = fieldsOf(value);
  const isReason = reason === null || typeof reason === 'string';
  return typeof type === 'string' && typeof text === 'string' && isReason;
}
