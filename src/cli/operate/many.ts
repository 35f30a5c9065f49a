/**
 * Acts on all entities that the filters select: counts them, asks for confirmation, and reports the
 * outcome.
 */
import { ClusterError } from '../../errors.ts';
import { hasFinished } from '../../inventory/finished-states.ts';
import { Bulk } from '../../operations/bulk.ts';
import { type Handle, handleOf } from '../../operations/handles.ts';
import { statusCheck } from '../../operations/selection.ts';
import { causeLines, type FailureGroup, fatesText } from '../../support/fates.ts';
import { counted } from '../../support/plurals.ts';
import type { Call } from '../call/call.ts';
import { confirm } from '../call/confirm.ts';
import { hidingOfError } from '../call/entity-secrets.ts';
import { hiding } from '../call/secrets.ts';
import { inboxNoteOf } from '../selection/inbox-note.ts';
import { type Listing, MAX_SELECTED, type Page, pagesOf } from '../selection/selection.ts';
import { TroubleError } from '../selection/troubles.ts';
import { readerFor } from '../selection/where.ts';
import { NoEffectError, NotFoundError, UsageError } from '../terminal/failures.ts';
import { ProgressLine } from '../terminal/progress.ts';
import { type Outcomes, outcomesOf, SomeFailedError } from './outcomes.ts';

const MAX_NAMED = 20;

export interface Action {
  /** Completes "522 entities will ...". */
  readonly will: string;
  /** Describes the entities on which the action had no effect, as in "3 entities did not exist". */
  readonly idle: string;
  /**
   * The advice for entities on which the action had no effect. The default is to narrow the
   * filters.
   */
  readonly idleHint?: string | undefined;
  /** True for an action that only starts further work, whose outcome is then reported too. */
  readonly resumes?: boolean;
  /** How the command is repeated safely, if it takes more than running it again. */
  readonly again?: string;
  /** Leaves out the halted entities that the filters select. */
  readonly sparesHalted?: boolean;
  /** Whether the confirmation prompt says how many of the entities are unfinished. */
  readonly warnsOfUnfinished?: boolean;
  /**
   * Further lines for the confirmation prompt. `ids` contains each selected entity, as `kind/key`.
   */
  preview?(ids: ReadonlySet<string>): Promise<readonly string[]>;
  /** Further lines for the final summary. */
  summary?(): readonly string[];
  /** Further fields for the summary of `--json`. */
  facts?(): object;
  /** The remedy for a failed entity, as `kind/key`, if repeating the command cannot help it. */
  remedyFor?(id: string): Promise<string | undefined>;
  /** Acts on one entity, and resolves to whether that had an effect. */
  on(handle: Handle, key: string): Promise<boolean>;
}

/** The selected entities, by kind and by state. */
type StateCounts = Map<string, Map<string, number>>;

class InterruptedError extends ClusterError {
  readonly code = 'INTERRUPTED';
  readonly hint: string;

  constructor(left: number, action: Action) {
    super(`it was interrupted before it reached ${entities(left)}`);
    this.hint = `What is done is not undone. For the others, ${repetition(action)}.`;
  }
}

const UNREAD =
  'A node or the store has not answered in time. Run `chartmesh doctor`, and then `ls entities` with the same filters.';

/** Reads one entity of each cause to choose the advice. */
async function adviceFor(causes: readonly FailureGroup[], action: Action): Promise<string> {
  const all = await Promise.all(causes.map(({ ids: [id = ''] }) => action.remedyFor?.(id)));
  const own = all.find((remedy) => remedy !== undefined);
  const general = `Fix the cause, then ${repetition(action)}.`;
  if (own === undefined) return general;
  return all.includes(undefined) ? `${general} Some entities need another remedy. ${own}` : own;
}

function repetition({ again }: Action): string {
  return again ? `run the command again, ${again}` : 'run the command again';
}

export function isMany({ filter }: Call): boolean {
  return Object.values(filter).some((each) => each !== undefined);
}

export async function actOnMany(call: Call, action: Action): Promise<void> {
  const { target: kind } = call;
  if (kind.includes('/')) throw new UsageError('with a filter, name a kind instead of an entity');
  const listing = { ...call, kind, reader: await readerFor(call, kind) };
  const inInbox = await inboxNoteOf(call, kind);
  try {
    await actOnListed(call, listing, action);
  } finally {
    // The note follows the summary, which would otherwise suggest that nothing is left.
    if (inInbox) call.note(inInbox);
  }
}

async function actOnListed(call: Call, listing: Listing, action: Action): Promise<void> {
  const { guest, warn } = call;
  const { ids: selected, hasQueued, states } = await idsOf(pagesFor(listing, action));
  const hide = await hiding(call);
  const bulk = new Bulk(selected, async (text, error) =>
    (await hidingOfError(call, hide, error))(text),
  );
  if (selected.size === 0) {
    const spared = action.sparesHalted
      ? ' Halted entities are skipped unless you pass --halted.'
      : '';
    const hint = `Run \`chartmesh ls entities\` with the same filters.${spared}${otherCategory(call)}`;
    return warn(new NoEffectError('no entity matches the filters', hint));
  }
  const kinds = new Set([...selected].map((id) => id.slice(0, id.indexOf('/'))));
  await confirm(call, [
    `${entities(selected.size)} of ${[...kinds].join(', ')} will ${action.will}`,
    ...(action.warnsOfUnfinished ? await unfinishedLines(listing, states) : []),
    ...((await action.preview?.(selected)) ?? []),
  ]);
  const line = new ProgressLine(call.around.stderr, call.flags.json);
  const onProgress = () => line.show(tallyText(bulk, action));
  let outcomes: Outcomes = { counts: {}, halts: [] };
  const stopListening = call.around.onInterrupt?.(() => bulk.stop());
  try {
    for (const kind of kinds) {
      const handle = handleOf(guest, kind);
      await handle.started;
      const pages = () => pagesAgain({ ...listing, kind }, action);
      const stillMatches = statusCheck(handle, call.filter.status, call.options);
      const act = (key: string) => action.on(handle, key);
      const acting = { kind, act, resumes: action.resumes, stillMatches, onProgress };
      // Handle the queued entities first. Cancelling a running entity frees its permit, which would
      // start the next queued one.
      if (hasQueued) await bulk.run({ ...acting, pages: onlyQueued(pages()) });
      await bulk.run({ ...acting, pages: pages() });
    }
    bulk.finish();
    if (action.resumes) outcomes = await outcomesOf(call, hide, bulk.reachedKeys);
  } finally {
    stopListening?.();
    line.clear();
    printSummary(call, bulk, action, outcomes);
  }
  const { failed, noEffect, causes } = resultOf(bulk, outcomes);
  const { unknown = 0 } = outcomes.counts;
  if (unknown > 0)
    warn(new NoEffectError(`the outcome of ${entities(unknown)} is not known`, UNREAD));
  if (bulk.left > 0) throw new InterruptedError(bulk.left, action);
  if (failed > 0) throw new SomeFailedError(entities(failed), await adviceFor(causes, action));
  if (noEffect > 0) {
    const { idle, idleHint = 'Narrow the filters.' } = action;
    warn(new NoEffectError(`${entities(noEffect)} ${idle}`, idleHint));
  }
}

/** For scripts and the exit code, a retry has failed if its entity has halted or failed again. */
function resultOf(bulk: Bulk, { counts, halts }: Outcomes) {
  const result = bulk.result();
  const setbacks = (counts.haltedAgain ?? 0) + (counts.failedAgain ?? 0);
  const causes = halts.map((each) => ({ ...each, cause: `halted: ${each.cause}` }));
  const [done, failed] = [result.done - setbacks, result.failed + setbacks];
  return { ...result, done, failed, causes: [...causes, ...result.causes] };
}

function printSummary({ printer }: Call, bulk: Bulk, action: Action, outcomes: Outcomes): void {
  const fates = fatesText(outcomes.counts);
  const details = [...(fates ? [fates] : []), ...causeLines(outcomes.halts, bulk.result().causes)];
  printer.say(
    [tallyText(bulk, action), ...details.map((each) => `  ${each}`), ...(action.summary?.() ?? [])],
    {
      ...resultOf(bulk, outcomes),
      ...(fates && { outcomes: outcomes.counts }),
      ...action.facts?.(),
    },
  );
}

/**
 * A hint for an empty selection. A step's error either fails its job or halts it, and the operator
 * may have used the filter for the other case.
 */
function otherCategory({ filter }: Call): string {
  if (filter.takesStale) return ' For a debounced kind, --failed selects the stale keys.';
  if (filter.isFailed && filter.cause !== undefined)
    return ' Leave out --cause to see all errors, or try --halted instead of --failed.';
  if (filter.isFailed)
    return ' Without `mayFail`, a job halts when it fails, so select it with --halted instead of --failed.';
  return filter.isHalted
    ? ' These filters select only halted entities: select failed jobs with --failed, which also takes --cause.'
    : '';
}

function entities(count: number): string {
  return counted(count, 'entity', 'entities');
}

async function* pagesFor(listing: Listing, { sparesHalted }: Action): AsyncGenerator<Page> {
  for await (const { kind, rows } of pagesOf(listing, 'entity')) {
    yield { kind, rows: rows.filter(({ halted }) => !sparesHalted || halted === null) };
  }
}

/**
 * Lists the entities again after the confirmation. If the kind's nodes have gone meanwhile, it
 * throws, because the entities still match although they cannot be listed.
 */
async function* pagesAgain(listing: Listing, action: Action): AsyncGenerator<Page> {
  try {
    yield* pagesFor({ ...listing, warn: () => {}, note: () => {} }, action);
  } catch (error) {
    if (!(error instanceof NotFoundError || error instanceof TroubleError)) throw error;
    const hint = `Start its nodes, and ${repetition(action)}.`;
    throw new NotFoundError(`no node that serves ${listing.kind} answers any more`, hint);
  }
}

async function* onlyQueued(pages: AsyncIterable<Page>): AsyncGenerator<Page> {
  for await (const { kind, rows } of pages)
    yield { kind, rows: rows.filter((row) => row.isQueued) };
}

async function idsOf(pages: AsyncIterable<Page>) {
  const ids = new Set<string>();
  const states: StateCounts = new Map();
  let hasQueued = false;
  for await (const { kind, rows } of pages) {
    for (const { key } of rows) ids.add(`${kind}/${key}`);
    const own = states.getOrInsert(kind, new Map());
    for (const { state } of rows) own.set(state, (own.get(state) ?? 0) + 1);
    hasQueued ||= rows.some(({ isQueued }) => isQueued);
    if (ids.size > MAX_SELECTED) {
      throw new UsageError(
        `more than ${entities(MAX_SELECTED)} match`,
        'Select fewer entities with --older.',
      );
    }
  }
  return { ids, hasQueued, states };
}

async function unfinishedLines({ reader, options }: Listing, states: StateCounts) {
  const { machines } = await reader.running(options);
  let unfinished = 0;
  for (const [kind, counts] of states) {
    const total = machines.find(({ machine }) => machine === `entity:${kind}`);
    const chart = total && (await reader.chart(total, options));
    if (!chart) return ['it is not known how many of them are unfinished'];
    for (const [state, count] of counts) unfinished += hasFinished(chart, state) ? 0 : count;
  }
  return unfinished > 0
    ? [counted(unfinished, 'of them is unfinished', 'of them are unfinished')]
    : [];
}

function tallyText(bulk: Bulk, { idle, resumes }: Action): string {
  const { matched, done, noEffect, failed, unmatched } = bulk.counts;
  const others = { [idle]: noEffect, failed, 'no longer matched': unmatched };
  const parts = Object.entries(others).filter(([, count]) => count > 0);
  const first = `${done.toLocaleString('en')} of ${entities(matched)} ${resumes ? 'retried' : 'done'}`;
  return [first, ...parts.map(([what, count]) => counted(count, what, what))].join(', ');
}

/** A summary line that counts `ids` and names the first ones. Empty without any. */
export function namingLines(ids: readonly string[], what: string): readonly string[] {
  if (ids.length === 0) return [];
  const names = [...ids.toSorted().slice(0, MAX_NAMED), ...(ids.length > MAX_NAMED ? ['…'] : [])];
  return [`  ${ids.length.toLocaleString('en')} ${what}: ${names.join(', ')}`];
}
