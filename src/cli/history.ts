/** `history`: the stored steps of an entity, the oldest first. */
import { storedHistory } from '../durable/query/history.ts';
import type { HistoryEntry } from '../durable/record/transition-entry.ts';
import { fieldsOf } from '../fields.ts';
import { positionText } from '../inventory/machine-record.ts';
import { hidden, isSecretName } from '../inventory/redaction.ts';
import { HISTORY } from '../limits/transitions.ts';
import type { BaseCall, Command } from './call.ts';
import { NoEffectError } from './failures.ts';
import { glance, missingEntity } from './no-effect.ts';
import { oneLine } from './printer.ts';
import { type Hide, hiding } from './secrets.ts';
import { entityIn, findEntity } from './targets.ts';

type ReadPage = (page: { after: number; limit: number }) => Promise<readonly HistoryEntry[]>;

export const history: Command = {
  takes: ['ENTITY'],
  run: async (call) => {
    const { ref } = await findEntity(call.guest, call.target);
    const { value: hide } = await hiding(call);
    if (await print(call, hide, (page) => ref.history(page) as ReturnType<ReadPage>)) return;
    call.warn((await glance(ref)) === 'missing' ? missingEntity(call.target) : noSteps(call));
  },
  fromStore: async (call) => {
    const { kind, key } = entityIn(call.target);
    const hide = (value: unknown) => (call.flags.reveal ? value : hidden(value, isSecretName));
    if (await print(call, hide, (page) => storedHistory(call.session, kind, key, page))) return;
    const found = await call.reader.find(key, { machines: [`entity:${kind}`] });
    call.warn(found.length === 0 ? missingEntity(call.target) : noSteps(call));
  },
};

function noSteps({ target }: BaseCall): NoEffectError {
  const hint =
    'A kind keeps its transitions while it has the option `history`, and for its `keepMs`.';
  return new NoEffectError(`the store has no history of ${target}`, hint);
}

/** Resolves to whether there was any step. */
async function print({ printer }: BaseCall, hide: Hide['value'], read: ReadPage): Promise<boolean> {
  let after = 0;
  while (!printer.unread?.aborted) {
    const stored = await read({ after, limit: HISTORY.maxPageEntries });
    const last = stored.at(-1);
    if (last === undefined) break;
    after = last.seq;
    // The nodes have hidden secret fields before the write, but not secrets in texts of errors.
    const entries = stored.map((entry) => ({
      ...entry,
      event: hide(entry.event),
      emitted: entry.emitted.map(hide),
    }));
    printer.list(
      entries,
      {
        seq: ({ seq }) => seq,
        at: ({ at }) => at.toISOString(),
        event: ({ event }) => String(fieldsOf(event).type),
        state: ({ to }) => positionText(to),
        by: ({ by }) => by ?? '',
        with: detailsOf,
      },
      ['seq', 'at'],
    );
  }
  return after > 0;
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
