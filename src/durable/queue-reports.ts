/**
 * Internal queries about job queues, which the web console and the command line need in addition to
 * the public API.
 */

import type { AskOptions } from '../actors/association/association.ts';
import { EntityError } from '../errors/durable.ts';
import type { LastHour } from '../inventory/last-hour.ts';
import type { Unserved } from '../inventory/stored.ts';
import { serviceOf } from './entities.ts';
import type { EntityCluster } from './entity-types.ts';
import type { StoredBacklog } from './store/backlogs.ts';

/**
 * The maximum number of inbox pages that `blockedKeys` reads. Together they hold 100,000 messages.
 */
const MAX_PAGES = 500;

interface KeyRange {
  readonly kind: string;
  readonly keyPrefix: string | undefined;
}

/**
 * Finds the halted entities that have a creation waiting in their inbox. `isWhole` is false if the
 * result is incomplete, because `maxPages` was reached or a query failed.
 */
export async function blockedKeys(
  cluster: EntityCluster,
  { kind, keyPrefix }: KeyRange,
  options: AskOptions,
  maxPages = MAX_PAGES,
) {
  const { router } = serviceOf(cluster);
  const keys: string[] = [];
  try {
    for (let [pages, after] = [0, '']; pages < maxPages; pages += 1) {
      const page = await router.query(kind, 'blockedCreations', { keyPrefix, after }, options);
      keys.push(...page.keys);
      if (page.next === null) return { keys, isWhole: true };
      after = page.next;
    }
  } catch (error) {
    if (!(error instanceof EntityError)) throw error;
  }
  return { keys, isWhole: false };
}

/**
 * Reads a kind's statistics for the last hour.
 *
 * @throws EntityError
 */
export function readLastHour(cluster: EntityCluster, kind: string): Promise<LastHour> {
  return serviceOf(cluster).router.query(kind, 'lastHour', {});
}

/** The kinds in the stores of this process that no node serves. @throws StoreError */
export function readUnserved(cluster: EntityCluster): Promise<readonly Unserved[]> {
  return serviceOf(cluster).unserved();
}

/** Reads a page of a queue's backlogs, in the order of their keys. @throws EntityError */
export function readBacklogs(
  cluster: EntityCluster,
  kind: string,
  page: { readonly from: string; readonly limit: number },
  options: AskOptions,
): Promise<readonly StoredBacklog[]> {
  return serviceOf(cluster).router.query(kind, 'backlogs', page, options);
}
