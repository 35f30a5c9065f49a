/** The controls of a queue's key. Each reads the key afterwards, and says what has happened. */

import { itemIdOf } from '../../durable/keyed/items-query.ts';
import type { KeySettings } from '../../durable/keyed/key-state.ts';
import type { KeyRow } from '../../inventory/key-row.ts';
import type { Clock } from '../../ports.ts';
import { counted } from '../../support/plurals.ts';
import { pause } from '../../support/timers.ts';
import { keyRowOf, type ServedQueue } from './keys.ts';

export type KeyOutcome = { readonly noEffect: string } | { readonly remark: string };

/** `resume` resolves before a call is made, so the key is watched for this long afterwards. */
const SETTLE_MS = 1_000;

const NEW_KEY = ' The key was not stored before, so check its spelling.';
const RESUMABLE: readonly unknown[] = ['paused', 'blocked', 'waiting'];

/** The control has been stored, so a failed read must not fail it. */
const rowAfter = (queue: ServedQueue, key: string) => keyRowOf(queue, { key }).catch(() => null);

export async function pauseKey(queue: ServedQueue, key: string): Promise<KeyOutcome> {
  const { state, halted } = await keyRowOf(queue, { key });
  if (state === 'paused' && halted === null) return { noEffect: 'The key is already paused.' };
  await queue.calls.pause(key, queue.options);
  const more = state === null ? NEW_KEY : ' Calls that are running will finish.';
  return { remark: `The key is paused until it is resumed.${more}` };
}

export async function resumeKey(
  queue: ServedQueue,
  key: string,
  clock: Clock,
): Promise<KeyOutcome> {
  const { state, halted } = await keyRowOf(queue, { key });
  if (halted === null && !RESUMABLE.includes(state))
    return { noEffect: `The key is ${state ?? 'not stored'}, so there is nothing to resume.` };
  await queue.calls.resume(key, queue.options);
  const until = clock.now() + SETTLE_MS;
  for (;;) {
    await pause(clock, SETTLE_MS / 10);
    const row = await rowAfter(queue, key);
    if (row?.state !== 'running' || row.halted !== null || clock.now() >= until)
      return { remark: `The key was resumed${sequelOf(row)}` };
  }
}

function sequelOf(row: KeyRow | null): string {
  if (!row?.state) return '.';
  const { state, halted, failure } = row;
  if (halted !== null) return `, and has halted: ${halted}`;
  if (state === 'blocked') return `, and is blocked again: ${failure?.error}`;
  if (failure) return `, but an item has failed, and will be retried: ${failure.error}`;
  return `, and is now ${state}.`;
}

export async function configureKey(
  queue: ServedQueue,
  key: string,
  settings: KeySettings,
): Promise<KeyOutcome> {
  const { state } = await keyRowOf(queue, { key });
  await queue.calls.configure(key, settings, queue.options);
  const now = settingsText(settings) || 'those of its queue';
  return { remark: `The settings of the key are now ${now}.${state === null ? NEW_KEY : ''}` };
}

/** Empty if the key has no settings of its own. */
export function settingsText({ perKey, keyRate }: KeySettings): string {
  const rate = keyRate && `keyRate ${keyRate.count} per ${keyRate.perMs / 1_000} s`;
  return [perKey && `perKey ${perKey}`, rate].filter(Boolean).join(' and ');
}

/** `item` is the id of an item, or `all`. */
export async function dropItems(
  queue: ServedQueue,
  key: string,
  item: string,
): Promise<KeyOutcome> {
  const isAll = item === 'all';
  const before = isAll ? 0 : itemIdOf(item) - 1;
  const [first] = await queue.items(key, { limit: 1, ...(before > 0 && { after: `${before}` }) });
  if (isAll ? !first : first?.id !== item)
    return { noEffect: `The key has no ${isAll ? 'items' : `item ${item}`} now.` };
  const { running } = await queue.calls.drop(key, isAll ? { all: true } : [item], queue.options);
  if (!isAll && running.length > 0)
    return { noEffect: `The item ${item} is running, so it was spared.` };
  const { state } = (await rowAfter(queue, key)) ?? {};
  const sentences = [
    isAll
      ? 'The waiting items are now dead letters.'
      : `The item ${item} is now a dead letter, unless it had just finished.`,
    running.length > 0 &&
      `${counted(running.length, 'running item was', 'running items were')} spared.`,
    (state === 'blocked' || state === 'paused') && `The key stays ${state} until it is resumed.`,
  ];
  return { remark: sentences.filter(Boolean).join(' ') };
}
