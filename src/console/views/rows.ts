/** Lists the instances that the filters in a request's address (its `Place`) select. */

import type { InternalFilter } from '../../durable/query/filter.ts';
import { shortened } from '../../errors/short-text.ts';
import { preview } from '../../errors.ts';
import type { Chart } from '../../inventory/chart.ts';
import { failureIn } from '../../inventory/failed-jobs.ts';
import { hasFinished } from '../../inventory/finished-states.ts';
import { positionText } from '../../inventory/machine-record.ts';
import { FieldScan, isContextPath, isSecretPath } from '../../operations/field-scan.ts';
import { hasCause, listIndexed, listScanned, meaningsOf } from '../../operations/selection.ts';
import { Refusal } from '../../web/refusal.ts';
import { Forbidden } from '../access/user.ts';
import { isOwn } from '../problems/findings.ts';
import { titleOf } from '../problems/sentences.ts';
import { allowsAge, isFailed, kindOf, type Place, statusIn } from '../protocol/place.ts';
import type { Row, RowPage } from '../protocol/views.ts';
import { type Found, listBlocked, onlyBlocked } from './blocked-rows.ts';
import { type Call, PATIENTLY, totalOf } from './call.ts';
import { pathOf, pathsById, shortState } from './states.ts';

const BY_AGE = '@age';
const BY_KEY = '@key';
/** The entities that one request reads for a filter by a field without an index. */
const MAX_SCANNED = 5_000;

/** Reads one page, whose size bounds the work. With `cause` or a scan, any page may be short. */
export async function listRows(
  call: Call,
  chart: Chart,
  place: Place,
  limit: number,
): Promise<RowPage> {
  const { machine = '', state, cause, after } = place;
  const status = statusIn(place);
  const olderThanMs = Number(place.older ?? 0);
  const notBefore = place.since === undefined ? undefined : Number(place.since);
  const isForEntities = place.prefix ?? place.since ?? place.outdated;
  if (!(olderThanMs >= 0) || !Number.isSafeInteger(notBefore ?? 0))
    throw new Refusal('bad_request');
  if (isForEntities && kindOf(machine) === undefined) throw new Refusal('bad_request');
  checkField(call, place);
  const sort = sortOf({ ...place, status });
  // Refuse to sort by a secret field, because the cursor would reveal its value.
  if (sort !== BY_AGE && sort !== BY_KEY && call.world.isSecret(sort)) {
    throw new Forbidden(`the values of the sort ${sort} are hidden`);
  }
  const isHalted = status === 'halted';
  const query = { machine, state, olderThanMs, notBefore, isHalted, after, limit };
  const scan = scanFor(call, place);
  const indexed = { ...place, status, sort };
  const page =
    sort === BY_AGE
      ? await call.world.source.list(query, PATIENTLY)
      : await (status === 'blocked' ? listWaiting : listByIndex)(call, chart, indexed, limit, scan);
  const { rows, next } = page;
  if (after === undefined && next === null) scan?.refuseMissingField(kindOf(machine) ?? '');
  const matching = rows.filter(
    ({ halted, failure }) => !cause || hasCause(failure ?? halted ?? '', cause),
  );
  return {
    rows: matching.map((row) => rowOf(call, chart, row)),
    next,
    sort,
    ...('isPartial' in page && page.isPartial === true && { isPartial: true }),
    ...(sort !== BY_AGE && place.descending && { isDescending: true }),
    ...(scan && { scan: { count: scan.scanned, lacksField: scan.missingField !== undefined } }),
  };
}

/** @throws Refusal if the filter's field is neither an index nor a path in the context */
function checkField(call: Call, { machine, field }: Place): void {
  const { fields = [], total = null } = totalOf(call, machine) ?? {};
  // The indexes of a kind are not known until its store has answered.
  if (field === undefined || total === null) return;
  if (isContextPath(field) || fields.includes(field)) return;
  const known = fields.length > 0 ? ` The indexes are: ${fields.join(', ')}.` : '';
  const advice = `To filter by a field of the context, enter ${preview(`context.${field}`)}.`;
  const message = `This kind has no index ${preview(field)}. ${advice}${known}`;
  throw Object.assign(new Refusal('bad_request'), { message });
}

/** Whether the request's parameters filter by a field of the context that has no index. */
export function needsScan(call: Call, { machine, field }: Place): boolean {
  if (field === undefined || !isContextPath(field)) return false;
  return !totalOf(call, machine)?.fields?.includes(field);
}

/** @throws Forbidden if the field is redacted, and the user may not reveal it */
function scanFor(call: Call, place: Place): FieldScan | undefined {
  if (!needsScan(call, place)) return undefined;
  const { field = '', value = '' } = place;
  const isSecret = call.user.may.includes('reveal') ? null : call.world.isSecret;
  if (isSecret && isSecretPath(field, isSecret)) {
    throw new Forbidden(
      `the values of ${field} are hidden, so this filter needs the right "reveal"`,
    );
  }
  return new FieldScan([{ field, text: value }], isSecret);
}

/**
 * Sorts the runs of a scheduled kind newest first by default, which is descending key order, since
 * their keys are their times. A list that is filtered for unfinished or old runs keeps the oldest
 * first.
 */
export function withLatestRunsFirst(call: Call, chart: Chart): Place {
  const { place } = call;
  const { machine, sort, state, status = 'done', cause, older } = place;
  if (sort || cause || older || !totalOf(call, machine)?.schedules) return place;
  const isOpen = chart.states.some(({ id, type }) => id === state && type !== 'final');
  return isOpen || status !== 'done' ? place : { ...place, sort: BY_KEY, descending: '1' };
}

function sortOf(place: Place): string {
  const { machine, state, status, older, since, sort } = place;
  if (kindOf(machine) === undefined) return BY_AGE;
  if (status === 'blocked') return BY_KEY;
  // Without a filter, sort by key, because the oldest entities would be those that finished long
  // ago.
  const wanted = sort ?? (state || status || older || since ? BY_AGE : BY_KEY);
  return wanted === BY_AGE && !allowsAge(place) ? BY_KEY : wanted;
}

/**
 * Converts the filters in a request's parameters to the form that `list` and `count` take. No
 * entity matches two of `searches`.
 */
export function indexFilterOf(call: Call, chart: Chart, place: Place) {
  const { state, status, older, prefix, since, outdated, field, value = '' } = place;
  const internal: InternalFilter = {
    ...(since && { notBefore: Number(since) }),
    ...(outdated && { versionBelow: totalOf(call, place.machine)?.version ?? 1 }),
  };
  const filter: { readonly internal?: InternalFilter } = {
    ...(state && { in: pathOf(pathsById(chart), state) }),
    ...(status && { status }),
    ...(older && { olderThanMs: Number(older) }),
    ...(prefix && { keyPrefix: prefix }),
    ...((since || outdated) && { internal }),
  };
  const isIndexed = field && !needsScan(call, place);
  const searches = isIndexed ? meaningsOf(value).map((each) => ({ [field]: each })) : [{}];
  return { searches, filter };
}

async function listByIndex(
  call: Call,
  chart: Chart,
  place: Place,
  limit: number,
  scan?: FieldScan,
) {
  const { world } = call;
  const { machine = '', sort, descending, after } = place;
  const { searches, filter: conditions } = indexFilterOf(call, chart, place);
  const filter = {
    ...conditions,
    ...(totalOf(call, machine)?.queue && {
      internal: { ...conditions.internal, showsActivity: true },
    }),
    ...(sort !== BY_KEY && { sort }),
    ...(descending && { descending: true }),
  };
  const handle = await world.handleOf(kindOf(machine) ?? '');
  const failureOf = isFailed(place)
    ? (item: unknown) => failureIn(item, world.isSecret)
    : undefined;
  const query = { searches, filter, after, limit, failureOf };
  const page = scan
    ? await listScanned(handle, { ...query, scan, maxScanned: MAX_SCANNED }, PATIENTLY)
    : await listIndexed(handle, query, PATIENTLY);
  const rows = page.entities.map(({ value: stored, halted, ...row }): Found => {
    const error = halted === null ? null : world.hide(halted);
    return { ...row, machine, node: null, state: positionText(stored), halted: error };
  });
  return { rows, next: page.next };
}

/** Only the store can filter by a field or a version, so its pages are then checked row by row. */
async function listWaiting(
  call: Call,
  chart: Chart,
  place: Place,
  limit: number,
  scan?: FieldScan,
) {
  if (!place.field && !place.outdated) return listBlocked(call, place, limit);
  const page = await listByIndex(call, chart, { ...place, status: 'active' }, limit, scan);
  return { ...page, rows: await onlyBlocked(call, page.rows) };
}

export function rowOf({ scene: { names } }: Call, chart: Chart, found: Found): Row {
  const { machine, key, node, state, since, halted } = found;
  const nodeName = node === null ? null : (names.get(node) ?? node);
  const isFinished = hasFinished(chart, state);
  const title = titleFor(machine, key, names.get(key) ?? key, nodeName);
  const row = { machine, key, title, node, nodeName, state, since, isFinished, halted };
  return {
    ...row,
    shortState: shortState(chart, state),
    blocker: null,
    ...(found.failure && { failure: shortened(found.failure) }),
    ...(found.isQueued && { isQueued: true }),
    ...(found.activity && { activity: found.activity }),
    ...(found.activity === 'delayed' && found.due && { due: found.due }),
  };
}

/** A peer is named by both ends of its link. An actor of `spawn` has only a number. */
function titleFor(machine: string, key: string, name: string, nodeName: string | null): string {
  if (/^(entity|keyed):/.test(machine)) return key;
  if (/^\d+$/.test(key)) return `${titleOf(machine)} ${key}`;
  if (!isOwn(machine) || nodeName === null) return name;
  return key === '' ? nodeName : `${nodeName} → ${name}`;
}

/**
 * Marks the rows that are unreadable, or that wait for a halted entity. While none is halted, this
 * reads nothing.
 */
export function withBlockers(call: Call, rows: readonly Row[]): Promise<readonly Row[]> {
  const { scene, blockers, user } = call;
  const isAnyHalted = scene.halted.length > 0;
  const marked = rows.map(async (row) => {
    const kind = kindOf(row.machine);
    if (kind === undefined) return row;
    if (row.halted !== null) {
      const view = await blockers.viewOf(kind, row.key);
      return view?.isUnreadable ? { ...row, isUnreadable: true as const } : row;
    }
    if (!isAnyHalted || row.isFinished) return row;
    return { ...row, blocker: await blockers.of(user, kind, row.key) };
  });
  return Promise.all(marked);
}
