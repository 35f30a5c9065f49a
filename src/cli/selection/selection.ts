/** The instances that the filters select, for `ls` and for the commands that act on many. */

import { EntityError, InvalidEntityOptionError } from '../../errors/durable.ts';
import { ClusterError, preview } from '../../errors.ts';
import { type InstanceRow, isMeant } from '../../inventory/instances.ts';
import { KEYED } from '../../inventory/machine-id.ts';
import { idsByPath, pathTest } from '../../inventory/state-values.ts';
import { NotKnownError } from '../../operations/inventory/not-known.ts';
import type { ClusterCounts } from '../../operations/inventory/reader.ts';
import { type MachineTotal, silentIn } from '../../operations/inventory/totals.ts';
import { hasCause } from '../../operations/selection.ts';
import { systemClock } from '../../system/clock.ts';
import type { BaseCall } from '../call/call.ts';
import { isServed } from '../call/kind-names.ts';
import type { Reader } from '../call/reader.ts';
import { NoEffectError, NotFoundError, UsageError } from '../terminal/failures.ts';
import { Changing, ChangingError } from './changing.ts';
import { TroubleError, troublesIn } from './troubles.ts';

export type Listing = Pick<BaseCall, 'filter' | 'options' | 'warn' | 'note'> & {
  readonly reader: Reader;
  /** Empty for all kinds. */
  readonly kind: string;
};

/**
 * The most entities that one command may act on. Their ids stay in memory until it ends, which
 * takes about 100 MB at this limit.
 */
export const MAX_SELECTED = 1_000_000;

type InstanceType = 'actor' | 'entity';

export interface Page {
  readonly kind: string;
  /** True for the machines of `actorHandler`, whose keys are no actor numbers. */
  readonly isKeyed?: boolean;
  readonly rows: readonly InstanceRow[];
}

/**
 * Lazily yields the non-empty pages of the selection. If a store did not answer, it throws after
 * the last page.
 */
export async function* pagesOf(listing: Listing, type: InstanceType): AsyncGenerator<Page> {
  const { reader, options } = listing;
  const { cause, isUnreadable, where: _, ...filter } = listing.filter;
  const away: string[] = [];
  const kinds = await servedKinds(listing, type);
  await noteAmbiguity(listing, kinds);
  let isEmpty = true;
  for (const total of kinds) {
    const { machine, kind } = total;
    const changing = new Changing(type, systemClock.wallNow());
    let after: string | undefined;
    let hasRows = false;
    do {
      const page = await reader.list({ ...filter, machine, after }, options).catch(unanswered);
      if (page === null) {
        away.push(machine);
        break;
      }
      const picked = changing.pick(page.rows, systemClock.wallNow());
      if (picked === null) {
        listing.warn(new ChangingError(kind));
        break;
      }
      if (!hasRows && picked.length > 0 && type === 'entity') await noteFormerState(listing, total);
      hasRows ||= picked.length > 0;
      isEmpty &&= !hasRows;
      const rows = isUnreadable
        ? await unreadableAmong(listing, machine, picked)
        : picked.filter(
            ({ halted, failure }) =>
              cause === undefined || hasCause(failure ?? halted ?? '', cause),
          );
      if (rows.length > 0) yield { kind, isKeyed: machine.startsWith(KEYED), rows };
      after = page.next ?? undefined;
    } while (after !== undefined);
  }
  if (away.length > 0) throw new NotKnownError(null, [], away);
  if (isEmpty) await checkState(listing, kinds, type);
}

/** Reads each entity, because a row has only the error, which does not reveal the status. */
async function unreadableAmong(
  { reader, options }: Listing,
  machine: string,
  rows: readonly InstanceRow[],
): Promise<readonly InstanceRow[]> {
  const views = await Promise.all(
    rows.map(({ key }) => reader.find(key, { ...options, machines: [machine] })),
  );
  return rows.filter((_, at) => views[at]?.[0]?.isUnreadable);
}

/** The kinds that a list can ask nodes for. Warns of stored kinds that no node serves. */
export async function servedKinds(listing: Listing, type: InstanceType) {
  const { reader, kind, options } = listing;
  const running = await reader.running(options);
  // Skip this check if no node runs, because all kinds are then read from the store.
  if (type === 'entity' && !isServed(running.machines, kind) && running.nodes.length > 0) {
    const troubles = await unservedErrors(reader, kind, options);
    if (kind !== '' && troubles[0]) throw troubles[0];
    for (const trouble of troubles) listing.warn(trouble);
  }
  return kindsIn(listing, running, type);
}

/**
 * Returns an error for each stored kind that no node serves, or only for `kind` if that is not
 * empty. This makes the stores count their entities.
 */
export async function unservedErrors(reader: Reader, kind: string, options: Listing['options']) {
  const { machines } = await reader.counts(options);
  return troublesIn(machines, systemClock.wallNow())
    .filter((each) => each.trouble === 'unserved' && (kind === '' || each.kind === kind))
    .map((each) => new TroubleError(each));
}

/**
 * Turns a failed list request into null, meaning "no answer". Refusals, such as of an invalid
 * `--where`, are rethrown, because they have their own remedy.
 */
function unanswered(error: unknown): null {
  const refusals = [InvalidEntityOptionError, EntityError, UsageError];
  if (refusals.some((type) => error instanceof type)) throw error;
  return null;
}

class AmbiguousStateError extends ClusterError {
  readonly code = 'AMBIGUOUS_STATE';
  readonly hint = 'To select only one of them, pass its full name.';
}

/** `--state` matches the end of a path, so it may select more states than the operator expects. */
async function noteAmbiguity(listing: Listing, kinds: readonly MachineTotal[]): Promise<void> {
  const { reader, filter, options, note } = listing;
  const { state } = filter;
  if (state === undefined) return;
  for (const total of kinds) {
    // The list itself reports a node that does not answer.
    const chart = await reader.chart(total, options).catch(() => undefined);
    if (chart === undefined) continue;
    const isNamed = pathTest(chart, state);
    const ids = [...idsByPath(chart)].flatMap(([path, id]) => (isNamed(path) ? [id] : []));
    if (ids.length < 2) continue;
    note(new AmbiguousStateError(`--state ${preview(state)} selects ${ids.join(' and ')}`));
  }
}

class FormerStateError extends ClusterError {
  readonly code = 'FORMER_STATE';
  readonly hint = 'If the state was renamed, its new name selects all its entities.';
}

/**
 * Prints a note if `--state` names a state that the current machine lacks. After a rename, the old
 * name still finds some entities, so the list would wrongly look complete.
 */
async function noteFormerState(
  listing: Listing,
  total: MachineTotal & { kind: string },
): Promise<void> {
  const { reader, filter, options, note } = listing;
  const { state } = filter;
  if (state === undefined) return;
  const chart = await reader.chart(total, options).catch(() => undefined);
  if (chart === undefined || [...idsByPath(chart).keys()].some(pathTest(chart, state))) return;
  // A machine without child states is listed under its own id.
  if (chart.states.length === 1 && isMeant(chart.id, state)) return;
  const problem = `the current machine of ${total.kind} has no state ${preview(state)}: --state selects only the entities that are still stored under that name`;
  note(new FormerStateError(problem));
}

/**
 * Warns if no listed machine has the state of `--state`. A misspelt state would otherwise give the
 * same empty list as a state without instances.
 */
async function checkState(
  listing: Listing,
  kinds: readonly MachineTotal[],
  type: InstanceType,
): Promise<void> {
  const { reader, filter, options, warn } = listing;
  const { state } = filter;
  if (state === undefined) return;
  const charts = await Promise.all(kinds.map((total) => reader.chart(total, options)));
  if (charts.length === 0 || charts.includes(undefined)) return;
  const states = charts.flatMap((chart) => chart?.states ?? []);
  const paths = charts.flatMap((chart) =>
    chart && type === 'entity' ? [...idsByPath(chart).keys()] : [],
  );
  if ([...states.map(({ id }) => id), ...paths].some((each) => isMeant(each, state))) return;
  const names = new Set(states.filter(({ parent }) => parent !== null).map(({ name }) => name));
  const hint = `The states are ${[...names].join(', ')}.`;
  warn(new NoEffectError(`none of the selected machines has the state ${preview(state)}`, hint));
}

/** Warns if a node or store has not answered, because the list would otherwise look complete. */
export function warnOfGaps({ warn }: Pick<Listing, 'warn'>, counts: ClusterCounts): void {
  const silent = silentIn(counts.nodes);
  const away = counts.machines.filter(({ total }) => total === null);
  const stores = away.map(({ machine }) => machine);
  if (silent.length + stores.length > 0) warn(new NotKnownError(null, silent, stores));
}

/** The machines of that type; if the listing names a kind, only that one. */
export function kindsIn(listing: Listing, counts: ClusterCounts, type: InstanceType) {
  const { kind } = listing;
  warnOfGaps(listing, counts);
  const all = counts.machines.flatMap((total) => {
    const prefix = type === 'actor' && total.machine.startsWith(KEYED) ? KEYED : `${type}:`;
    const name = total.machine.slice(prefix.length);
    const isOne = total.machine === prefix + name && !name.includes('/');
    return isOne ? [{ ...total, kind: name }] : [];
  });
  const found = all.filter((each) => kind === '' || each.kind === kind);
  if (found.length > 0 || kind === '') return found;
  const names = all.map((each) => each.kind).join(', ');
  const hint = names ? `The nodes have ${names}.` : `The nodes have no ${type} of any kind.`;
  throw new NotFoundError(`no ${type} is of the kind ${kind}`, hint);
}
