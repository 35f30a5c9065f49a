/** `history`: the stored transitions of an entity and the notes between them, oldest first. */
import { storedHistory } from '../../durable/query/history.ts';
import type { HistoryNote } from '../../durable/record/notes.ts';
import type { HistoryEntry } from '../../durable/record/transition-entry.ts';
import { fieldsOf } from '../../fields.ts';
import type { Chart } from '../../inventory/chart.ts';
import { pathOfEntry } from '../../inventory/history.ts';
import { positionText } from '../../inventory/machine-record.ts';
import { withPath } from '../../inventory/path-words.ts';
import type { NoteView } from '../../inventory/view.ts';
import { HISTORY } from '../../limits/transitions.ts';
import { NotKnownError } from '../../operations/inventory/not-known.ts';
import { InventoryReader } from '../../operations/inventory/reader.ts';
import type { BaseCall, Command } from '../call/call.ts';
import type { Reader } from '../call/reader.ts';
import { type Hide, hiding, hidingNames } from '../call/secrets.ts';
import { storedRoot } from '../call/store-reader.ts';
import { entityIn, findEntity } from '../call/targets.ts';
import { NoEffectError } from '../terminal/failures.ts';
import { oneLine, type Printer } from '../terminal/printer.ts';
import { glance, missingEntity } from './no-effect.ts';

/**
 * A short timeout for reading the chart and the current state. The history can be printed without
 * them, so an unresponsive node must not delay it.
 */
const BRIEFLY = { timeoutMs: 2_000 };

interface Source {
  /**
   * The chart, used to label the transitions that the entries took. Undefined if no node provides
   * it.
   */
  readonly chart: Chart | undefined;
  /** The version of the machine that `chart` describes. */
  readonly version?: number | undefined;
  page(page: { after: number; limit: number }): Promise<readonly HistoryEntry[]>;
  /** The notes since the last transition, which are not yet part of any history entry. */
  pending(): Promise<readonly NoteView[]>;
}

/** A line of the table: a transition, or a note before it. */
type Row = Readonly<Record<'seq' | 'at' | 'event' | 'state' | 'by' | 'with', string>>;

export const history: Command = {
  takes: ['ENTITY'],
  run: async (call) => {
    const { ref } = await findEntity(call.guest, call.target);
    const reader = new InventoryReader(call.guest);
    const source: Source = {
      ...(await chartFor(call, reader)),
      page: (page) => ref.history({ ...page, notes: true }) as ReturnType<Source['page']>,
      pending: () => pendingNotes(call, reader),
    };
    // A failure to read the snapshot is ignored, because the history is needed most when the entity
    // cannot be read.
    const snapshot = await ref.snapshot(BRIEFLY).catch(() => undefined);
    if (await print(call, (await hiding(call)).about(snapshot), source)) return;
    call.warn((await glance(ref)) === 'missing' ? missingEntity(call.target) : noSteps(call));
  },
  fromStore: async (call) => {
    const { kind, key } = entityIn(call.target);
    const source: Source = {
      chart: undefined,
      page: (page) => storedHistory(call.session, kind, key, page),
      pending: () => pendingNotes(call, call.reader),
    };
    const hide = hidingNames(call.flags, []).about(await storedRoot(call.session, kind, key));
    if (await print(call, hide, source)) return;
    const found = await call.reader.find(key, { machines: [`entity:${kind}`] });
    call.warn(found.length === 0 ? missingEntity(call.target) : noSteps(call));
  },
};

async function chartFor({ target }: BaseCall, reader: Reader) {
  const { machines } = await reader.running(BRIEFLY);
  const total = machines.find(({ machine }) => machine === `entity:${entityIn(target).kind}`);
  return { chart: total && (await reader.chart(total, BRIEFLY)), version: total?.version };
}

/**
 * Reads the notes since the last transition. Unlike the entries, which any node can read, they must
 * come from the node that owns the entity.
 */
async function pendingNotes({ target, options, note }: BaseCall, reader: Reader) {
  const { kind, key } = entityIn(target);
  try {
    const [view] = await reader.find(key, { ...options, machines: [`entity:${kind}`] });
    return view?.notes ?? [];
  } catch (error) {
    if (!(error instanceof NotKnownError)) throw error;
    note(new NotKnownError(null, error.nodes));
    return [];
  }
}

function noSteps({ target }: BaseCall): NoEffectError {
  const hint =
    'Transitions are recorded only while the kind has the option `history`, and are deleted after `history.keepMs`.';
  return new NoEffectError(`the store has no history of ${target}`, hint);
}

/** Resolves to whether there was any transition. */
async function print({ printer, flags }: BaseCall, hide: Hide, source: Source): Promise<boolean> {
  const pageAfter = (after: number) => source.page({ after, limit: HISTORY.maxPageEntries });
  let stored = await pageAfter(0);
  const hasEntries = stored.length > 0;
  do {
    const last = stored.at(-1);
    // Read ahead, so that the pending notes share the column widths of the last page.
    const next = last ? await pageAfter(last.seq) : [];
    const { chart } = source;
    // With `--json`, each line is a history entry, so the pending notes are not printed.
    if (flags.json) {
      const entries = stored.map((entry) => ({
        ...hiddenEntry(entry, hide),
        ...(chart && edgesOf(entry, chart)),
      }));
      printer.list(entries, {});
    } else {
      const rows = stored.flatMap((entry) => entryRows(entry, hide, source));
      const pending = next.length === 0 ? await source.pending() : [];
      printRows(printer, [...rows, ...pending.map(noteRow)]);
    }
    stored = next;
  } while (stored.length > 0 && !printer.unread?.aborted);
  return hasEntries;
}

/**
 * Redacts an entry. The nodes hid its secret fields before they stored it, but not the secrets in
 * error messages.
 */
function hiddenEntry({ notes, ...entry }: HistoryEntry, hide: Hide) {
  return {
    ...entry,
    event: hide.value(entry.event),
    emitted: entry.emitted.map(hide.value),
    ...(notes?.length && { notes: notes.map((note) => hiddenNote(note, hide)) }),
  };
}

function hiddenNote(note: HistoryNote, hide: Hide): HistoryNote {
  return {
    ...note,
    ...('by' in note && note.by !== null && { by: hide.sender(note.by) }),
    ...('error' in note && note.error !== undefined && { error: hide.text(note.error) }),
  };
}

/** The field `edges` of an entry's JSON. It is left out unless the whole path is known. */
function edgesOf(entry: HistoryEntry, chart: Chart) {
  const { edges, hasGap } = pathOfEntry(chart, entry);
  if (hasGap || entry.edgeIds === undefined) return {};
  const taken = edges.flatMap((index) => chart.edges[index] ?? []);
  return { edges: taken.map(({ from, to, event, guard }) => ({ from, to, event, guard })) };
}

function entryRows(stored: HistoryEntry, hide: Hide, { chart, version }: Source): readonly Row[] {
  const entry = hiddenEntry(stored, hide);
  const { seq, at, event, to, by, notes = [] } = entry;
  const plain = { event: String(fieldsOf(event).type), state: positionText(to) };
  const row = {
    seq: String(seq),
    at: at.toISOString(),
    ...(chart ? withPath(chart, pathOfEntry(chart, stored, version).edges, plain) : plain),
    by: by ?? '',
    with: detailsOf(entry),
  };
  return [...notes.map(noteRow), row];
}

function noteRow({ type, at, by, step, error }: Omit<NoteView, 'at'> & { at: number | Date }): Row {
  return {
    seq: '',
    at: new Date(at).toISOString(),
    event: step === undefined ? `(${type})` : `(${type} ${step})`,
    state: '',
    by: by ?? '',
    with: error ?? '',
  };
}

function printRows(printer: Printer, rows: readonly Row[]): void {
  if (rows.length === 0) return;
  const names = ['seq', 'at', 'event', 'state', 'by', 'with'] as const;
  const columns = Object.fromEntries(names.map((name) => [name, (row: Row) => row[name]]));
  printer.list(rows, columns, ['seq', 'at']);
}

function detailsOf({
  event,
  emitted,
  omitted,
}: Pick<HistoryEntry, 'omitted'> & { event: unknown; emitted: readonly unknown[] }) {
  const fields = Object.entries(fieldsOf(event)).filter(
    ([name, value]) => name !== 'type' && value !== undefined,
  );
  return [
    ...(fields.length > 0 ? [oneLine(Object.fromEntries(fields))] : []),
    ...(emitted.length > 0 ? [`emitted ${oneLine(emitted)}`] : []),
    ...(omitted === undefined ? [] : [`without ${omitted}`]),
  ].join('; ');
}
