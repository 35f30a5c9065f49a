/** Checks the calls of a seed against what the manual promises for queues. */
import type { Rate } from '../../src/durable/machine/limit.ts';
import {
  type Call,
  type Diary,
  describeCall,
  describeItem,
  type Fault,
  hasSucceeded,
  type Item,
} from './diary.ts';
import { KEYS, limitNameOf } from './plan.ts';

export type Finding = readonly [rule: string, detail: string];

/** The manual's bounds of a turn. They are not imported, so that a change of them is noticed. */
const [TURN_MS, TURN_CALLS] = [50, 100];
/** After a fault has ended, a process may take this long to notice that it has lost its keys. */
const NOTICE_MS = 3_000;

export function judge(diary: Diary): Finding | null {
  const rules = [repeats, order, perKey, rates, concurrency, pauses, backoffs, deaths, identity];
  for (const rule of rules) for (const finding of rule(diary)) return finding;
  return null;
}

/** A write may first have to wait for another write, and for a read with its receipts. */
const writeMsOf = ({ plan }: Diary) => 8 * plan.storeMs + 2;

/** The crash, if any, that may have kept the outcome of a call from being stored. */
function crashOf(diary: Diary, call: Call): Fault | undefined {
  const faults = diary.faults.filter(({ process }) => (process ?? call.process) === call.process);
  const isNear = ({ at, until }: Fault) =>
    call.until >= at - TURN_MS - writeMsOf(diary) && call.at <= until + NOTICE_MS;
  // A write whose reply is lost lasts for seconds, and a crash may fall into that time.
  const loss = faults.find((fault) => fault.type === 'loss' && isNear(fault));
  const follows = ({ at, until }: Fault) =>
    loss !== undefined && until >= call.at && at <= loss.until + NOTICE_MS;
  return faults.find((fault) => fault.type === 'crash' && (isNear(fault) || follows(fault)));
}

const callsOf = ({ calls }: Diary, key: string) => calls.filter(({ queueKey }) => queueKey === key);

/** The largest `perKey` that the key has been given by then. Open turns outlast a lower one. */
function widthOf({ plan, controls }: Diary, key: string, at = Infinity): number {
  const earlier = controls.filter((each) => each.key === key && each.at <= at);
  return Math.max(plan.perKey, ...earlier.map(({ perKey = 1 }) => perKey));
}

function* repeats(diary: Diary): Generator<Finding> {
  const repeated = new Map<string, Set<Call>>();
  for (const { calls, hasDuplicates } of diary.items) {
    for (const [at, call] of calls.entries()) {
      const next = calls[at + 1];
      if (call.ending !== 'ok' || next === undefined) continue;
      // A process that has lost its keys may start a call before it notices that.
      const crash = crashOf(diary, call) ?? crashOf(diary, next);
      const detail = `${describeCall(call)} and then ${describeCall(next)}`;
      if (crash === undefined) {
        const isDuplicate = hasDuplicates && call.idempotencyKeys[0] !== next.idempotencyKeys[0];
        yield [isDuplicate ? 'a once runs twice' : 'an item is repeated', detail];
      } else if (KEYS.includes(call.queueKey)) {
        const id = `${call.queueKey} ${call.process} ${next.process} ${crash.at}`;
        const { size } = repeated.getOrInsertComputed(id, () => new Set()).add(call);
        if (size > TURN_CALLS * widthOf(diary, call.queueKey))
          yield ['a crash repeats too many calls', detail];
      }
    }
  }
}

/** A duplicate from another process may overtake the items that precede its original. */
const precedes = (one: Item, other: Item) =>
  one.committedAt < other.addedAt ||
  (one.committedAt < Infinity && one.line === other.line && !other.hasDuplicates);

function* order(diary: Diary): Generator<Finding> {
  for (const key of KEYS) {
    const isWide = widthOf(diary, key) > 1;
    // A dead letter lets its key go on, and `resend` adds it at the end. So does a duplicate, which
    // also deletes the dead letter of its original.
    const keepsPlace = (item: Item) => item.deaths.size === 0 && !item.hasDuplicates;
    const open = new Set(diary.items.filter((item) => item.key === key && keepsPlace(item)));
    for (const call of callsOf(diary, key)) {
      const passed = new Set<Item>();
      for (const item of call.items) {
        for (const earlier of open) {
          if (earlier.id >= item.id) break;
          if (passed.has(earlier) || !precedes(earlier, item)) continue;
          if (earlier.calls.length === 0) continue;
          const detail = `${describeItem(item)} overtakes ${describeItem(earlier)}`;
          yield ['an item is reordered', detail];
        }
        passed.add(item);
      }
      if (isWide || hasSucceeded(call)) for (const item of passed) open.delete(item);
    }
  }
}

/** Finds a call that starts while too many others run. A lost process may still be in its calls. */
function* crowds(diary: Diary, calls: readonly Call[], rule: string, most: (at: number) => number) {
  let running: Call[] = [];
  for (const call of calls) {
    running = [...running.filter(({ untilIndex }) => untilIndex > call.index), call];
    if (running.length <= most(call.at)) continue;
    const counted = running.filter((each) => !crashOf(diary, each));
    if (counted.length > most(call.at)) yield [rule, counted.map(describeCall).join(' ')] as const;
  }
}

function* perKey(diary: Diary): Generator<Finding> {
  for (const key of KEYS)
    yield* crowds(diary, callsOf(diary, key), 'perKey is exceeded', (at) =>
      widthOf(diary, key, at),
    );
}

const callsByLimit = ({ plan, calls }: Diary) =>
  Map.groupBy(calls, ({ queueKey }) => limitNameOf(plan, queueKey)).values();

function* concurrency(diary: Diary): Generator<Finding> {
  const { concurrency = Infinity } = diary.plan.limit ?? {};
  for (const calls of callsByLimit(diary))
    yield* crowds(diary, calls, 'the limit is exceeded', () => concurrency);
}

function* bursts(calls: readonly Call[], rule: string, rateAt: (at: number) => Rate) {
  for (const [at, call] of calls.entries()) {
    const { count, perMs } = rateAt(call.at);
    const first = calls[at - count];
    // The wall clock has whole milliseconds.
    if (first && call.at - first.at < perMs - 1)
      yield [rule, `${count + 1} from ${describeCall(first)} to ${describeCall(call)}`] as const;
  }
}

function* rates(diary: Diary): Generator<Finding> {
  const { keyRate, limit } = diary.plan;
  for (const key of keyRate ? KEYS : []) {
    const { count, perMs } = keyRate as Rate;
    const own = diary.controls.filter((each) => each.key === key);
    const calls = callsOf(diary, key);
    const crashes = [...Map.groupBy(calls, (call) => crashOf(diary, call))];
    yield* bursts(calls, 'keyRate is exceeded', (at) => {
      // Each turn that a crash has interrupted restarts with one call beyond its reservation.
      const isInWindow = (call: Call) => call.at <= at && call.at > at - perMs;
      const recent = crashes.filter(([crash, near]) => crash && near.some(isInWindow));
      const restarts = recent.length * widthOf(diary, key, at);
      const counts = own.map((each) => (each.at <= at && each.rateCount) || count);
      return { count: Math.max(count, ...counts) + restarts, perMs };
    });
  }
  const { rate } = limit ?? {};
  if (rate === undefined) return;
  for (const calls of callsByLimit(diary))
    yield* bursts(calls, 'the rate of the limit is exceeded', () => rate);
}

/** Whether a `resume` may have taken effect in this time. One that has failed may do so late. */
function mayResume({ controls }: Diary, key: string, from: number, to: number): boolean {
  return controls.some(({ type, at, until, isConfirmed, ...control }) => {
    const end = until + (isConfirmed ? 0 : NOTICE_MS);
    return type === 'resume' && control.key === key && at <= to && end >= from;
  });
}

function* pauses(diary: Diary): Generator<Finding> {
  for (const { type, key, at, until, isConfirmed } of diary.controls) {
    if (type !== 'pause' || !isConfirmed) continue;
    const call = callsOf(diary, key).find((each) => each.at > until && !crashOf(diary, each));
    // The `resume` that follows this pause is called at the moment of its confirmation.
    if (call && !mayResume(diary, key, at + 0.001, call.at))
      yield ['a paused key runs', `${describeCall(call)} after the pause at ${until.toFixed(1)}`];
  }
}

function* backoffs(diary: Diary): Generator<Finding> {
  for (const failed of diary.calls) {
    const { queueKey, until, retryAfterMs, attempt, end, items } = failed;
    if (retryAfterMs === 0 || end !== 'settled' || attempt > diary.plan.retries) continue;
    if (crashOf(diary, failed)) continue;
    const held = KEYS.includes(queueKey)
      ? callsOf(diary, queueKey)
      : items.flatMap(({ calls }) => calls);
    // Turns that run side by side may start a call at the very moment of the failure.
    const call = held.find(
      ({ index, at, items: [first] }) =>
        index >= failed.untilIndex && (at > until || items.includes(first as Item)),
    );
    if (call && call.at < until + retryAfterMs - 1 && !mayResume(diary, queueKey, until, call.at))
      yield ['retryAfterMs is ignored', `${describeCall(failed)} and then ${describeCall(call)}`];
  }
}

function* deaths({ items, plan, controls }: Diary): Generator<Finding> {
  for (const { id, key, deaths, calls, dropped, hasDuplicates } of items) {
    const causes: Record<string, boolean> = {
      item_failed: calls.some((call) => !hasSucceeded(call)),
      item_expired: plan.expireAfterMs !== undefined,
      item_dropped: controls.some((each) => each.type === 'drop' && each.key === key),
    };
    for (const reason of deaths)
      if (!causes[reason]) yield ['a dead letter has no cause', `item ${id}: ${reason}`];
    const call = dropped && calls.find(({ at }) => at > dropped.at && at < dropped.until);
    if (call && !hasDuplicates) yield ['a dropped item runs', describeCall(call)];
  }
}

/** Each `add` generates an idempotency key, so an item with duplicates may have several. */
function* identity({ calls }: Diary): Generator<Finding> {
  const [keys, owners] = [new Map<Item, string>(), new Map<string, Item>()];
  for (const call of calls) {
    for (const [at, item] of call.items.entries()) {
      const key = call.idempotencyKeys[at] as string;
      const hasChanged = keys.getOrInsert(item, key) !== key && !item.hasDuplicates;
      if (hasChanged || owners.getOrInsert(key, item) !== item)
        yield ['an idempotency key is wrong', `item ${item.id} in ${describeCall(call)}`];
    }
  }
}
