/** `items`, and what `show`, `pause` and `resume` do for a key of a queue. */

import { itemIdOf } from '../../durable/keyed/items-query.ts';
import type { KeySettings } from '../../durable/keyed/key-state.ts';
import { ClusterError } from '../../errors.ts';
import type { KeyRow } from '../../inventory/key-row.ts';
import {
  configureKey,
  dropItems,
  type KeyOutcome,
  settingsText,
} from '../../operations/queues/controls.ts';
import {
  type KeySource,
  keyRowOf,
  longestBacklogs,
  readKey,
} from '../../operations/queues/keys.ts';
import { elapsedText } from '../../support/durations.ts';
import { counted } from '../../support/plurals.ts';
import { quoted } from '../../support/shell.ts';
import { systemClock } from '../../system/clock.ts';
import type { BaseCall, Command } from '../call/call.ts';
import { confirm } from '../call/confirm.ts';
import { findQueue, findStoredQueue } from '../call/queue-target.ts';
import { dueText } from '../terminal/durations.ts';
import { jsonIn } from '../terminal/events.ts';
import { NoEffectError, NotFoundError, UsageError } from '../terminal/failures.ts';
import { oneLine } from '../terminal/printer.ts';

/** The number of keys or items that are read before they are printed. */
const PAGE = 100;

class PartialScanError extends ClusterError {
  readonly code = 'PARTIAL_SCAN';
  readonly hint = '`chartmesh ls entities QUEUE` lists all stored keys, and takes filters.';
}

export const items: Command = {
  takes: ['QUEUE[/KEY]'],
  own: ['key'],
  read: async ({ target, flags: { drop, configure }, around }) => {
    if (drop !== undefined && configure !== undefined)
      throw new UsageError('--drop cannot be combined with --configure');
    if ((drop ?? configure) !== undefined && !target.includes('/'))
      throw new UsageError('--drop and --configure need a key, such as webhooks/acme');
    if (drop !== undefined && drop !== 'all') itemIdOf(drop);
    if (configure === undefined) return undefined;
    return jsonIn(configure, around, 'the settings', '{"perKey":5}');
  },
  run: async (call) => {
    const { source, key } = (await findQueue(call, call.target)) ?? noQueue(call);
    const { drop, configure } = call.flags;
    if (key === undefined || (drop ?? configure) === undefined) return list(call, source, key);
    if (drop === undefined)
      return sayOutcome(call, await configureKey(source, key, call.event as KeySettings));
    const row = await readKey(source, key);
    if (drop === 'all' && row.count > 0) {
      const plan = `${countText(row)} of ${source.kind}/${key} will be dropped, with any that are added until you confirm`;
      await confirm(call, [plan, 'Running items are spared. The others become dead letters.']);
    }
    sayOutcome(call, await dropItems(source, key, drop));
  },
  fromStore: async (call) => {
    if ((call.flags.drop ?? call.flags.configure) !== undefined)
      throw new UsageError('--drop and --configure need a running worker of the queue');
    const { source, key } = (await findStoredQueue(call)) ?? noQueue(call);
    return list(call, source, key);
  },
};

function noQueue({ target }: BaseCall): never {
  throw new NotFoundError(
    `the queue ${target.split('/')[0]} was not found`,
    'Check its name with `chartmesh ls`, and that one of its workers runs.',
  );
}

export function sayOutcome({ target, printer, warn }: BaseCall, outcome: KeyOutcome): void {
  if ('remark' in outcome) printer.say([outcome.remark], { target, ...outcome });
  else
    warn(
      new NoEffectError(outcome.noEffect, `See its state with: chartmesh show ${quoted(target)}`),
    );
}

const ageOf = (at: number | null) => (at === null ? '' : elapsedText(systemClock.wallNow() - at));

const countText = ({ count, isCapped }: KeyRow) =>
  (isCapped ? 'more than ' : '') + counted(count, 'item');

const stateText = ({ state, halted }: KeyRow) => (halted === null ? (state ?? 'new') : 'halted');

async function list(call: BaseCall, source: KeySource, key: string | undefined): Promise<void> {
  const { printer } = call;
  if (key === undefined) return listKeys(call, source);
  // A producer may add items faster than they are printed, so the list ends at the newest id.
  const [backlog] = await source.backlogs(key, 1);
  const lastId = backlog?.key === key ? backlog.newestId : 0;
  for (let after: string | undefined; !printer.unread?.aborted;) {
    const page = await source.items(key, { limit: PAGE, ...(after && { after }) });
    printer.list(
      page,
      {
        id: ({ id }) => id,
        age: ({ at }) => ageOf(at.getTime()),
        input: ({ input }) => oneLine(input),
      },
      ['id'],
    );
    after = page.at(-1)?.id;
    if (after === undefined || Number(after) >= lastId) return;
  }
}

async function listKeys({ printer, warn }: BaseCall, source: KeySource): Promise<void> {
  const { backlogs, isComplete } = await longestBacklogs(source);
  for (let at = 0; at <= backlogs.length && !printer.unread?.aborted; at += PAGE) {
    const rows = backlogs.slice(at, at + PAGE).map((each) => keyRowOf(source, each));
    printer.list(
      await Promise.all(rows),
      {
        key: ({ key }) => `${source.kind}/${key}`,
        items: ({ count, isCapped }) => `${count}${isCapped ? '+' : ''}`,
        oldest: ({ oldestAt }) => ageOf(oldestAt),
        state: stateText,
        remark: ({ note, halted, failure }) =>
          [note, halted ?? failure?.error].filter(Boolean).join(': '),
      },
      ['key'],
    );
  }
  if (isComplete) return;
  const scanned = counted(backlogs.length, 'key');
  warn(new PartialScanError(`the list is incomplete, since only ${scanned} could be scanned`));
}

/** Describes a key for `show`, with the commands that continue it. */
export async function keyLines(
  { kind, items: read }: KeySource,
  row: KeyRow,
): Promise<readonly string[]> {
  const { key, state, since, halted, failure, note, count, oldestAt, retryAt } = row;
  const id = quoted(`${kind}/${key}`);
  const isBlocked = state === 'blocked' && halted === null;
  // The item that has failed may have been dropped since, or have got another id in a `move`.
  const [first] = isBlocked ? await read(key, { limit: 1 }) : [];
  const lines = [
    `${kind}/${key}  ${state === null ? 'not stored yet' : `${state} for ${ageOf(since)}`}`,
    note && `this key ${note}`,
    halted !== null && `halted: ${halted}`,
    row.held && `held: ${row.held}`,
    `backlog: ${countText(row)}${count > 0 ? `, the oldest added ${ageOf(oldestAt)} ago` : ''}`,
    failure && `item ${failure.item} has failed attempt ${failure.attempts}: ${failure.error}`,
    state === 'waiting' && `next attempt: ${dueText(retryAt, systemClock.wallNow())}`,
    `settings: ${settingsText(row.settings) || 'those of its queue'}`,
    count > 0 && `to list its items: chartmesh items ${id}`,
    first &&
      first.id === failure?.item &&
      `to drop that item: chartmesh items ${id} --drop ${first.id}`,
    halted !== null
      ? `to continue: chartmesh retry ${id}, or drop its first item with --drop`
      : (isBlocked || state === 'paused') && `to continue: chartmesh resume ${id}`,
  ];
  return lines.filter((line) => typeof line === 'string');
}
