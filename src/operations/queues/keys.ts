/** Reads the keys of a queue for the console and the command line. */

import type { AskOptions } from '../../actors/association/association.ts';
import { type ReadBacklogs, scanBacklogs } from '../../durable/admin/queue-health.ts';
import type { EntityCluster } from '../../durable/entity-types.ts';
import { isOwnKey, isShared, QUEUE_SUFFIX } from '../../durable/keyed/item.ts';
import type { ListedItem } from '../../durable/keyed/items-query.ts';
import type { KeyFacts } from '../../durable/keyed/key-state.ts';
import { readBacklogs } from '../../durable/queue-reports.ts';
import type { Queue } from '../../durable/queue-types.ts';
import { queue } from '../../durable/queues.ts';
import type { StoredBacklog } from '../../durable/store/backlogs.ts';
import { fieldsOf } from '../../fields.ts';
import { holderText } from '../../inventory/holder.ts';
import type { KeyRow } from '../../inventory/key-row.ts';
import type { InstanceView } from '../../inventory/view.ts';
import { QUEUES } from '../../limits/queues.ts';
import type { ReadCluster } from '../inventory/reach.ts';
import { InventoryReader } from '../inventory/reader.ts';

/** Reads one queue, through its workers or from its store. */
export interface KeySource {
  readonly kind: string;
  readonly backlogs: ReadBacklogs;
  /** Only an empty page marks the end. */
  items(key: string, page: { after?: string; limit: number }): Promise<readonly ListedItem[]>;
  view(key: string): Promise<InstanceView | undefined>;
  /** Redacts the text of an error. */
  hide(text: string): string;
}

export interface ServedQueue extends KeySource {
  readonly calls: Queue;
  readonly options: AskOptions;
}

export async function servedQueue(
  cluster: EntityCluster & ReadCluster,
  { kind, hide }: Pick<KeySource, 'kind' | 'hide'>,
  options: AskOptions,
): Promise<ServedQueue> {
  const calls = queue(cluster, { name: kind.slice(0, -QUEUE_SUFFIX.length) });
  await calls.started;
  const reader = new InventoryReader(cluster);
  return {
    kind,
    hide,
    calls,
    options,
    backlogs: (from, limit) => readBacklogs(cluster, kind, { from, limit }, options),
    items: (key, page) => calls.items(key, page, options),
    view: (key) => reader.show({ machine: `entity:${kind}`, key }, options),
  };
}

/** The keys that have items, the longest backlog first. */
export async function longestBacklogs(source: KeySource) {
  const { backlogs, isComplete } = await scanBacklogs(source.backlogs);
  const sorted = backlogs.toSorted((a, b) => b.count - a.count || a.oldestAt - b.oldestAt);
  return { backlogs: sorted, isComplete };
}

export async function readKey(source: KeySource, key: string): Promise<KeyRow> {
  const [first] = await source.backlogs(key, 1);
  return keyRowOf(source, first?.key === key ? first : { key });
}

export async function keyRowOf(
  { view, hide }: KeySource,
  { key, count = 0, oldestAt }: Partial<StoredBacklog> & { readonly key: string },
): Promise<KeyRow> {
  const found = await view(key);
  const { state = null, since = null, halted = null, context } = found ?? {};
  const { settings = {}, failure, retryAt = 0 } = fieldsOf(context) as Partial<KeyFacts>;
  return {
    key,
    state,
    since,
    halted,
    settings,
    retryAt,
    held: found?.holder ? holderText(found.holder, found.invocations, []) : null,
    failure: failure ? { ...failure, error: hide(failure.error) } : null,
    count: Math.min(count, QUEUES.maxCounted),
    isCapped: count > QUEUES.maxCounted,
    oldestAt: oldestAt ?? null,
    note: keyNoteOf(key),
  };
}

function keyNoteOf(key: string): string | null {
  if (isShared(key)) return 'holds items that were added without a key';
  return isOwnKey(key) ? 'retries an item that was added without a key' : null;
}
