/** The views of a queue's backlogs, and of one of its keys. */
import { isQueue } from '../../operations/inventory/totals.ts';
import { settingsText } from '../../operations/queues/controls.ts';
import { keyRowOf, longestBacklogs, readKey } from '../../operations/queues/keys.ts';
import { Refusal } from '../../web/refusal.ts';
import { failureOf } from '../access/failure.ts';
import type { BacklogsView, KeyView, Row } from '../protocol/views.ts';
import { type Call, entityIn, kindIn, PATIENTLY } from './call.ts';
import { lettersOf } from './letters.ts';

const LISTED_KEYS = 15;
const LISTED_ITEMS = 20;
const LISTED_LETTERS = 10;

/** @throws Refusal if the request names a kind that is not a queue */
export async function queueIn(call: Call) {
  const { kind, total } = await kindIn(call);
  if (!isQueue(total)) throw new Refusal('bad_request');
  return call.world.queueOf(kind, PATIENTLY);
}

/** Never rejects. */
export function backlogsOf(call: Call): Promise<BacklogsView | { readonly failure: string }> {
  const read = async () => {
    const queue = await queueIn(call);
    const { backlogs, isComplete } = await longestBacklogs(queue);
    const byAge = backlogs.toSorted((a, b) => a.oldestAt - b.oldestAt);
    const listed = new Set([backlogs, byAge].flatMap((all) => all.slice(0, LISTED_KEYS)));
    const rows = await Promise.all([...listed].map((each) => keyRowOf(queue, each)));
    const first = (all: typeof backlogs) =>
      all.slice(0, LISTED_KEYS).flatMap(({ key }) => rows.filter((row) => row.key === key));
    const items = backlogs.reduce((sum, { count }) => sum + count, 0);
    const isCapped = rows.some((row) => row.isCapped);
    const sums = { keys: backlogs.length, items, isCapped, isComplete };
    return { ...sums, longest: first(backlogs), oldest: first(byAge) };
  };
  return call.world
    .backlogs(call.place.machine ?? '', read)
    .catch((error: unknown) => ({ failure: failureOf(error, call.world.hide).error.message }));
}

/** Adds each key's last error to the rows of the table. Never rejects. */
export function withKeyFacts(call: Call, rows: readonly Row[]): Promise<readonly Row[]> {
  const read = async () => {
    const queue = await queueIn(call);
    const all = rows.map(async (row) => {
      const { failure, note } = await keyRowOf(queue, row);
      const text = [note, failure?.error].filter(Boolean).join(': ');
      return text ? { ...row, failure: text } : row;
    });
    return Promise.all(all);
  };
  return read().catch(() => rows);
}

export async function keyView(call: Call): Promise<KeyView> {
  const [{ handle, key, total }, queue] = await Promise.all([entityIn(call), queueIn(call)]);
  const { after } = call.place;
  const [row, found, letters] = await Promise.all([
    readKey(queue, key),
    queue.items(key, { limit: LISTED_ITEMS + 1, ...(after && { after }) }),
    lettersOf(call, handle, { key, limit: LISTED_LETTERS }),
  ]);
  const items = found.slice(0, LISTED_ITEMS).map((item) => ({ ...item, at: item.at.getTime() }));
  const next = found.length > items.length ? (items.at(-1)?.id ?? null) : null;
  const ownSettings = settingsText(row.settings);
  return { ...row, machine: total.machine, ownSettings, items, next, letters };
}
