/**
 * The actions on many entities or dead letters. The browser lists them in batches, has the user
 * confirm their number, and then sends each batch back.
 */
import * as v from 'valibot';
import { MAX_ROWS } from '../../inventory/instances.ts';
import { fatesOf, type Observer } from '../../operations/aftermath.ts';
import { Bulk } from '../../operations/bulk.ts';
import { ContinuingJobs } from '../../operations/continuing-jobs.ts';
import { FailureTally } from '../../operations/failure-tally.ts';
import { type Handle, wasTaken } from '../../operations/handles.ts';
import { statusCheck } from '../../operations/selection.ts';
import { SupersededJobs } from '../../operations/stale-keys.ts';
import type { Batch, BatchResult, Fates } from '../protocol/actions.ts';
import { kindOf } from '../protocol/place.ts';
import type { Row } from '../protocol/views.ts';
import { type Call, chartOf, kindIn, observerOf, PATIENTLY } from '../views/call.ts';
import { notingSecrets } from '../views/quoted.ts';
import { listRows } from '../views/rows.ts';
import { ForgetBody, RetryBody, SendBody } from './bodies.ts';

/**
 * How many pages are searched for the keys of one batch. Entities that have begun to match since
 * the count can push those keys onto later pages.
 */
const MAX_PAGES = 5;
/** How many entities of a batch are read to find kept outputs. */
const MAX_SAMPLED = 20;

const Keys = v.pipe(v.array(v.string()), v.maxLength(MAX_ROWS));
const BatchBody = v.object({ after: v.nullable(v.string()), keys: Keys });

async function pageAt(call: Call, after: string | null) {
  const chart = await chartOf(call, (await kindIn(call)).total);
  return listRows(call, chart, { ...call.place, after: after ?? undefined }, MAX_ROWS);
}

export async function keys(call: Call): Promise<Batch> {
  const after = call.place.after ?? null;
  const { rows, next, isPartial } = await pageAt(call, after);
  const queued = rows.filter(({ isQueued }) => isQueued).map(({ key }) => key);
  const unfinished = rows.filter(({ isFinished }) => !isFinished).length;
  const hasOutputs = call.place.status === 'halted' && (await haveOutputs(call, rows));
  const batch = { after, keys: rows.map(({ key }) => key), queued, unfinished, next };
  return { ...batch, ...(hasOutputs && { hasOutputs }), ...(isPartial && { isPartial }) };
}

/**
 * A list does not show kept outputs, so this reads one entity for each error. Entities that halted
 * with the same error have usually done so at the same point.
 */
async function haveOutputs(call: Call, rows: readonly Row[]): Promise<boolean> {
  const kind = kindOf(call.place.machine) ?? '';
  const samples = [...new Map(rows.map(({ halted, key }) => [halted, key])).values()];
  const views = samples.slice(0, MAX_SAMPLED).map((key) => call.blockers.viewOf(kind, key));
  return (await Promise.all(views)).some((view) => view?.hasOutputs ?? true);
}

async function actOnBatch(
  call: Call,
  body: unknown,
  act: (handle: Handle, key: string) => Promise<boolean>,
  resumes = false,
): Promise<BatchResult> {
  const batch = v.parse(BatchBody, body);
  const { kind, handle } = await kindIn(call);
  async function* pages() {
    for (let [read, after] = [0, batch.after]; read < MAX_PAGES; read += 1) {
      // A cached view may show an entity as blocked although it has continued.
      if (call.place.status === 'blocked') call.blockers.forgetViews();
      const page = await pageAt(call, after);
      yield page;
      if (page.next === null) return;
      after = page.next;
    }
  }
  const bulk = new Bulk(new Set(batch.keys.map((key) => `${kind}/${key}`)), call.world.hide);
  await bulk.run({
    kind,
    pages: pages(),
    resumes,
    stillMatches: statusCheck(handle, call.place.status, PATIENTLY),
    act: (key) => notingSecrets(call, key, act(handle, key)),
  });
  bulk.finish();
  const result = bulk.result();
  // An ordinary refusal has the reason `unexpected`, which an operator would take for a bug.
  const causes = result.causes.map((each) => ({
    ...each,
    cause: each.cause.replace(/^unexpected: /, ''),
  }));
  return { ...result, causes, ...(resumes && { resumed: bulk.reachedKeys.get(kind) ?? [] }) };
}

/** Changes nothing. It is a POST only because the keys may not fit into a URL. */
export async function fates(call: Call, body: unknown): Promise<Fates> {
  const { keys: wanted } = v.parse(v.object({ keys: Keys }), body);
  const halts = new FailureTally();
  const observer: Observer = {
    ...observerOf(call),
    onHalt: (kind, key, error) => halts.add(kind, key, call.world.hide(error)),
  };
  const found = await fatesOf(observer, (await kindIn(call)).kind, wanted);
  return { fates: wanted.map((key) => found.get(key) ?? 'unknown'), halts: halts.groups() };
}

export async function retryMany(call: Call, body: unknown): Promise<BatchResult> {
  const options = { ...v.parse(RetryBody, body), by: call.user.id };
  const jobs = new SupersededJobs();
  const retry = (handle: Handle, key: string) => jobs.skip(handle.retry(key, options));
  const result = await actOnBatch(call, body, retry, true);
  return { ...result, ...(jobs.count > 0 && { superseded: jobs.count }) };
}

export async function runManyNow(call: Call, body: unknown): Promise<BatchResult> {
  const options = { now: true, by: call.user.id };
  // Only this status is sure to leave out the halted entities, which `retry` would resume.
  const delayed = { ...call, place: { ...call.place, status: 'delayed' } };
  return actOnBatch(delayed, body, (handle, key) => handle.retry(key, options), true);
}

export async function sendMany(call: Call, body: unknown): Promise<BatchResult> {
  const { event, once } = v.parse(SendBody, body);
  const options = { once, by: call.user.id };
  const jobs = new ContinuingJobs(event, PATIENTLY);
  const result = await actOnBatch(call, body, async (handle, key) => {
    const isTaken = await wasTaken(handle.deliver(key, event, options));
    if (isTaken) await jobs.check(handle, key);
    return isTaken;
  });
  const [continuing, { unchecked }] = [jobs.keys.length, jobs];
  return { ...result, ...(continuing > 0 && { continuing }), ...(unchecked > 0 && { unchecked }) };
}

export async function forgetMany(call: Call, body: unknown): Promise<BatchResult> {
  const options = v.parse(ForgetBody, body);
  return actOnBatch(call, body, (handle, key) => handle.forget(key, options).then(() => true));
}

export async function letterIds(call: Call): Promise<Batch> {
  const { key, after } = call.place;
  const { handle } = await kindIn(call);
  const letters = await handle.deadLetters({ key, after, limit: MAX_ROWS }, PATIENTLY);
  const ids = letters.map(({ id }) => id);
  return { after: after ?? null, keys: ids, next: ids[MAX_ROWS - 1] ?? null };
}

/**
 * Resends or discards dead letters by id, so that those which arrive during the confirmation are
 * not affected.
 */
export function takeLetters(action: 'resend' | 'discard') {
  return async (call: Call, body: unknown): Promise<BatchResult> => {
    const { keys: ids } = v.parse(BatchBody, body);
    const { handle } = await kindIn(call);
    const done = await handle[action]({ ids: ids.toReversed() });
    return { done, noEffect: 0, failed: 0, unmatched: ids.length - done, causes: [] };
  };
}
