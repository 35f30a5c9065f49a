/**
 * Finds out what has become of entities that an operator has resumed. A `retry` or a `repair`
 * resolves before a step is called, so its success says nothing about that step.
 */
import type { OpenWork } from '../durable/executor/shown-work.ts';
import { DEBOUNCED_SUFFIX } from '../durable/record/debounced-parent.ts';
import { fieldsOf } from '../fields.ts';
import { failureIn } from '../inventory/failed-jobs.ts';
import type { Clock } from '../ports.ts';
import { type Fate, isUnderWay } from '../support/fates.ts';
import { pause } from '../support/timers.ts';
import type { Handle } from './handles.ts';

/** How long an action waits for running work, before it reports that the work still runs. */
const SETTLE_MS = 3_000;
const POLL_MS = 100;
/** The entities that are read at once. */
const AT_ONCE = 32;
/** A frozen node must not hold back the report. */
const BRIEFLY = { timeoutMs: 2_000 };
/** After this many batches with a read that has timed out, the other entities are not read. */
const MAX_SLOW_BATCHES = 3;

export interface Observer {
  readonly clock: Clock;
  handleOf(kind: string): Handle | Promise<Handle>;
  /** Gets each halt that is found. The entity's own secrets are hidden in `error`. */
  onHalt?(kind: string, key: string, error: string): void;
}

/** The fate of each entity now, by its key. Never rejects. */
export async function fatesOf(
  observer: Observer,
  kind: string,
  keys: readonly string[],
): Promise<Map<string, Fate>> {
  const fates = new Map<string, Fate>(keys.map((key) => [key, 'unknown']));
  let slowBatches = 0;
  for (let at = 0; at < keys.length && slowBatches < MAX_SLOW_BATCHES; at += AT_ONCE) {
    const some = keys.slice(at, at + AT_ONCE);
    const busy = await busyAmong(observer, kind, some).catch(() => null);
    // Each further read would wait for its timeout too.
    if (busy === null) break;
    const read = async (key: string) => {
      const fate = await fateOf(observer, kind, key).catch(() => 'unknown' as const);
      fates.set(key, fate === 'wentOn' && busy.has(key) ? 'running' : fate);
    };
    const begun = observer.clock.now();
    await Promise.all(some.map(read));
    const halted = some.filter((key) => fates.get(key) === 'haltedAgain');
    // Without their causes, the outcomes are still right.
    await reportHalts(observer, kind, halted).catch(() => {});
    const isSlow = observer.clock.now() - begun >= BRIEFLY.timeoutMs / 2;
    if (isSlow && some.some((key) => fates.get(key) === 'unknown')) slowBatches += 1;
  }
  return fates;
}

/** Like `fatesOf`, but waits for a few seconds while work is running. */
export async function settledFatesOf(
  observer: Observer,
  kind: string,
  keys: readonly string[],
): Promise<Map<string, Fate>> {
  const { clock } = observer;
  const until = clock.now() + SETTLE_MS;
  const fates = await fatesOf(observer, kind, keys);
  for (;;) {
    const running = keys.filter((key) => isUnderWay(fates.get(key)));
    if (running.length === 0 || clock.now() >= until) return fates;
    await pause(clock, POLL_MS);
    for (const [key, fate] of await fatesOf(observer, kind, running)) fates.set(key, fate);
  }
}

export async function settledFateOf(observer: Observer, kind: string, key: string): Promise<Fate> {
  return (await settledFatesOf(observer, kind, [key])).get(key) ?? 'unknown';
}

/** A snapshot lists steps, but only the store's columns show that a plain promise is running. */
async function busyAmong({ handleOf }: Observer, kind: string, keys: readonly string[]) {
  const filter = { status: 'running' as const, limit: keys.length, internal: { keys } };
  const items = await (await handleOf(kind)).list(filter, BRIEFLY);
  return new Set(items.map(({ key }) => key));
}

/** Only a list has the error without the secrets of the step's input, which a snapshot lacks. */
async function reportHalts({ handleOf, onHalt }: Observer, kind: string, keys: readonly string[]) {
  if (!onHalt || keys.length === 0) return;
  const filter = { status: 'halted' as const, limit: keys.length, internal: { keys } };
  for (const item of await (await handleOf(kind)).list(filter, BRIEFLY)) {
    const { redactedHalted } = fieldsOf(item);
    if (typeof redactedHalted === 'string') onHalt(kind, item.key, redactedHalted);
  }
}

async function fateOf(observer: Observer, kind: string, key: string): Promise<Fate> {
  const snapshot = await (await observer.handleOf(kind)).get(key).snapshot(BRIEFLY);
  if (snapshot === undefined) return 'deleted';
  const { halted, output, parent, value } = fieldsOf(snapshot);
  if (typeof halted === 'string') return 'haltedAgain';
  if (fieldsOf(output).outcome === 'cancelled') return 'cancelled';
  if (kind.endsWith(DEBOUNCED_SUFFIX)) {
    if (value === 'stale' || value === 'refused') return 'failedAgain';
    // The key starts its new job only after `quietMs`.
    if (value === 'waiting') return 'waiting';
  }
  if (failureIn(snapshot, null) !== undefined) {
    // A failed job of a debounced key stays as it is, and the key starts another one.
    const [, ofKind = '', ofKey = ''] = /^([^/]*)\/(.*)$/s.exec(String(parent)) ?? [];
    return ofKind.endsWith(DEBOUNCED_SUFFIX) ? fateOf(observer, ofKind, ofKey) : 'failedAgain';
  }
  const { steps = [], questions = [] }: OpenWork = snapshot;
  if (steps.some(({ status }) => status === 'running')) return 'running';
  // A limit may be paused, and a child may have halted, so neither counts as running.
  if (questions.length > 0 || steps.some(({ status }) => status !== 'paused')) return 'waiting';
  return steps.length > 0 ? 'inBackoff' : 'wentOn';
}
