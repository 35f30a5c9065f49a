/** Acts on all entities that the filters select: counts them, asks, and reports what came of it. */
import { EntityError } from '../errors/durable.ts';
import { explainedText, textOf } from '../errors/short-text.ts';
import { ClusterError } from '../errors.ts';
import type { Call } from './call.ts';
import { confirm } from './confirm.ts';
import { type FailureGroup, FailureTally } from './failure-tally.ts';
import { NoEffectError, NotFoundError, UsageError } from './failures.ts';
import { counted, ProgressLine } from './progress.ts';
import { type Hide, hiding } from './secrets.ts';
import { type Listing, MAX_SELECTED, type Page, pagesOf } from './selection.ts';
import { type Handle, handleOf } from './targets.ts';
import { TroubleError } from './troubles.ts';
import { readerFor } from './where.ts';

/** Enough to share the writes of the store, and few enough to leave room for the service. */
const AT_ONCE = 32;

export interface Action {
  /** Completes "522 entities will ...". */
  readonly will: string;
  /** Why an entity may be left as it was. */
  readonly idle: string;
  /** What to do about those, if it is not to narrow the filters. */
  readonly idleHint?: string | undefined;
  /** Says what "done" means, where it is not the end of the work. */
  readonly done?: string | undefined;
  /** How the command is repeated safely, if it takes more than running it again. */
  readonly again?: string;
  /** Leaves out the halted entities that the filters select. */
  readonly sparesHalted?: boolean;
  /** Resolves to whether it had an effect. */
  on(handle: Handle, key: string): Promise<boolean>;
}

class SomeFailedError extends ClusterError {
  readonly code = 'SOME_FAILED';
  readonly hint: string;

  constructor(failed: number, action: Action) {
    super(`it has failed for ${entities(failed)}`);
    this.hint = `Remove the cause, then ${repetition(action)}.`;
  }
}

function repetition({ again }: Action): string {
  return again ? `run the command again, ${again}` : 'run the command again';
}

export function isMany({ filter }: Call): boolean {
  return Object.values(filter).some((each) => each !== undefined);
}

export async function actOnMany(call: Call, action: Action): Promise<void> {
  const { guest, target: kind, printer, warn } = call;
  if (kind.includes('/')) throw new UsageError('with a filter, name a kind instead of an entity');
  const listing = { ...call, kind, reader: await readerFor(call, kind) };
  const selected = await idsOf(pagesFor(listing, action));
  const tally = new Tally(selected.size, await hiding(call));
  if (selected.size === 0) {
    const spared = action.sparesHalted ? ' Halted entities are left out without --halted.' : '';
    const hint = `Run \`chartmesh ls entities\` with the same filters.${spared}`;
    return warn(new NoEffectError('no entity matches the filters', hint));
  }
  const kinds = new Set([...selected].map((id) => id.slice(0, id.indexOf('/'))));
  await confirm(call, [
    `${entities(selected.size)} of ${[...kinds].join(', ')} will ${action.will}`,
  ]);
  const line = new ProgressLine(call.around.stderr, call.flags.json);
  const actOn = async (handle: Handle, kind: string, key: string) => {
    try {
      tally.add(await action.on(handle, key));
    } catch (error) {
      // Each further entity would say the same.
      if (error instanceof EntityError && error.reason === 'not_allowed') throw error;
      tally.fail(kind, key, error);
    }
    line.show(tally.text(action));
  };
  try {
    // The answer may take minutes. So each page is read again, just before its entities get their
    // turn, and only those are taken that were counted and still match.
    for (const kind of kinds) {
      const handle = handleOf(guest, kind);
      await handle.started;
      for await (const { rows } of pagesAgain({ ...listing, kind }, action)) {
        const keys = rows.map(({ key }) => key).filter((key) => selected.delete(`${kind}/${key}`));
        await inTurns(keys, (key) => actOn(handle, kind, key));
        if (selected.size === 0) break;
      }
    }
    tally.unmatched = selected.size;
  } finally {
    line.clear();
    const meaning = tally.done > 0 && action.done ? [action.done] : [];
    const facts = tally.facts();
    printer.say([tally.text(action), ...facts.causes.map(causeLine), ...meaning], facts);
  }
  if (tally.failed > 0) throw new SomeFailedError(tally.failed, action);
  if (tally.idle > 0) {
    const { idle, idleHint = 'Narrow the filters.' } = action;
    warn(new NoEffectError(`${entities(tally.idle)} ${idle}`, idleHint));
  }
}

function entities(count: number): string {
  return counted(count, 'entity', 'entities');
}

async function* pagesFor(listing: Listing, { sparesHalted }: Action): AsyncGenerator<Page> {
  for await (const { kind, rows } of pagesOf(listing, 'entity')) {
    yield { kind, rows: rows.filter(({ halted }) => !sparesHalted || halted === null) };
  }
}

/** A kind whose nodes have gone has no rows, though its entities still match. */
async function* pagesAgain(listing: Listing, action: Action): AsyncGenerator<Page> {
  try {
    yield* pagesFor({ ...listing, warn: () => {}, note: () => {} }, action);
  } catch (error) {
    if (!(error instanceof NotFoundError || error instanceof TroubleError)) throw error;
    const hint = `Start its nodes, and ${repetition(action)}.`;
    throw new NotFoundError(`no node that serves ${listing.kind} answers any more`, hint);
  }
}

async function idsOf(pages: AsyncIterable<Page>): Promise<Set<string>> {
  const ids = new Set<string>();
  for await (const { kind, rows } of pages) {
    for (const { key } of rows) ids.add(`${kind}/${key}`);
    if (ids.size > MAX_SELECTED) {
      throw new UsageError(
        `more than ${entities(MAX_SELECTED)} match`,
        'Select fewer with --older.',
      );
    }
  }
  return ids;
}

/** After a throw nothing further begins, and what is under way is awaited. */
async function inTurns<T>(items: readonly T[], work: (item: T) => Promise<void>): Promise<void> {
  const waiting = [...items];
  const errors: unknown[] = [];
  const worker = async () => {
    for (
      let item = waiting.shift();
      item !== undefined && errors.length === 0;
      item = waiting.shift()
    ) {
      await work(item).catch((error: unknown) => errors.push(error));
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, worker));
  if (errors.length > 0) throw errors[0];
}

class Tally {
  done = 0;
  idle = 0;
  failed = 0;
  /** Counted, and no longer selected when their turn came. */
  unmatched = 0;
  readonly #total: number;
  readonly #hide: Hide;
  readonly #failures = new FailureTally();

  constructor(total: number, hide: Hide) {
    this.#total = total;
    this.#hide = hide;
  }

  add(hadEffect: boolean): void {
    if (hadEffect) this.done += 1;
    else this.idle += 1;
  }

  fail(kind: string, key: string, error: unknown): void {
    this.failed += 1;
    this.#failures.add(kind, key, this.#hide.text(causeOf(error)));
  }

  text({ idle }: Action): string {
    const others = { [idle]: this.idle, failed: this.failed, 'no longer matched': this.unmatched };
    const parts = Object.entries(others).filter(([, count]) => count > 0);
    const done = `${this.done.toLocaleString('en')} of ${entities(this.#total)} done`;
    return [done, ...parts.map(([what, count]) => counted(count, what, what))].join(', ');
  }

  facts() {
    const { done, idle, failed, unmatched } = this;
    const causes = this.#failures.groups();
    return { matched: this.#total, done, noEffect: idle, failed, unmatched, causes };
  }
}

function causeLine({ cause, count, ids }: FailureGroup): string {
  return `  ${counted(count, 'failed', 'failed')}: ${cause} (such as ${ids.join(', ')})`;
}

/** Without the key, so that equal failures are counted together. */
function causeOf(error: unknown): string {
  if (!(error instanceof EntityError)) return textOf(error);
  const doubt = error.delivered === 'maybe' ? ', and may have arrived' : '';
  return `${error.reason}${doubt}${error.cause === undefined ? '' : `: ${explainedText(error.cause)}`}`;
}
