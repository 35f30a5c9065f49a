/** Describes what one write changes, for the trace and the findings. */
import type { AnyEventObject, StateValue } from 'xstate';
import type { EntityRecord, StoredActor } from '../../../durable/record/entity-record.ts';
import { isFeedKind, readEntry } from '../../../durable/record/transition-entry.ts';
import type { InboxRow, WriteRequest } from '../../../durable/store/entity-store.ts';
import { slotInId } from '../../../xstate/ids.ts';
import { contentOf, recordOf } from './decode.ts';
import { formatEvent, formatState, formatValue } from './format.ts';
import { entryOf, type TraceEntry } from './trace.ts';

/** A write that an entity is about to make. */
export interface Write {
  readonly request: WriteRequest;
  /** Inbox rows that the entity has read, among them those that the write refuses. */
  readonly inbox: readonly InboxRow[];
  /**
   * The revision that the write replaces. It is set when several runs share a cached write. They
   * reach it after different numbers of writes, so only the difference between this and the new
   * revision is valid in all of them.
   */
  readonly replaces?: number;
}

export interface Changes {
  readonly entity: string;
  readonly entries: readonly TraceEntry[];
  /** Set if the entity halts with this write. */
  readonly halt: { readonly where: string; readonly error: string } | null;
  /** The refused events whose senders get no notice of the refusal. */
  readonly deadLetters: readonly DeadLetter[];
}

interface DeadLetter {
  readonly event: string;
  readonly reason: string;
  readonly from: string | null;
}

/** `previous` is the entity's write before this one. `normalize` removes random ids. */
export function changesOf(
  { request, inbox }: Write,
  previous: WriteRequest | undefined,
  normalize: (text: string) => string,
): Changes {
  const { kind, key, body, columns, sent = [], refused = [] } = request;
  const entity = normalize(`${kind}/${key}`);
  const [before, after] = [previous?.body ? recordOf(previous.body) : null, body && recordOf(body)];
  const line = (type: TraceEntry['type'], text: string, to: string | null = null) =>
    entryOf(type, entity + normalize(text), { from: entity, to });
  const known = new Set(factsOf(before));
  const refusals = refused.map(({ id, reason, error }) => {
    const bytes = inbox.find((row) => row.id === id)?.body;
    const { name = 'an event', from = null, isRequest = false } = bytes ? contentOf(bytes) : {};
    const why = reason === 'threw' ? `the machine threw "${error}"` : reason;
    return { event: name, reason, from, isRequest, why };
  });
  const error = previous?.columns.halted ? undefined : columns.halted?.split('\n')[0];
  const state = formatState(after?.root.value as StateValue | undefined);
  const where = state === '' ? entity : `${entity} in ${state}`;
  const entries = [
    ...transitionsOf(request, before).map((text) => line('transition', text)),
    ...factsOf(after).flatMap((fact) => (known.has(fact) ? [] : line('note', fact))),
    ...refusals.map(({ event, why }) =>
      line('note', ` refuses ${event}, which becomes a dead letter: ${why}`),
    ),
    ...sent.flatMap((row) => {
      const to = normalize(`${row.kind}/${row.key}`);
      if (isFeedKind(row.kind)) return [];
      return line('send', ` sends ${contentOf(row.body).name} to ${to}`, to);
    }),
    ...(error === undefined ? [] : [line('note', ` halts: ${error}`)]),
    ...(before && !after ? [line('note', ' is deleted')] : []),
  ];
  return {
    entity,
    entries,
    halt: error === undefined ? null : { where, error: normalize(error) },
    deadLetters: refusals.filter(({ isRequest }) => !isRequest),
  };
}

function transitionsOf({ key, history = [] }: WriteRequest, before: EntityRecord | null): string[] {
  return history.map(({ body }) => {
    const { event, from, to } = readEntry(key, body);
    const [source, target] = [formatState(from ?? undefined), formatState(to)];
    const { type, replyTo: _, ...payload } = event as AnyEventObject;
    const hasPayload = !type.startsWith('xstate.') && Object.keys(payload).length > 0;
    const data = hasPayload ? `, with ${formatValue(payload)}` : '';
    const move = source === target ? '' : ` -> ${target}`;
    return `: ${formatEvent(type)}${causeOf(type, before)}${move}${data}`;
  });
}

/** Names the invocation behind an `onDone` or `onError`, by its name in `setup` if it is known. */
function causeOf(type: string, before: EntityRecord | null): string {
  const [, id] = /^xstate\.(?:done|error)\.actor\.(.*)$/s.exec(type) ?? [];
  if (id === undefined) return '';
  const src = before?.root.children?.[id]?.src;
  return ` of ${src === undefined || src.startsWith('xstate.') ? (slotInId(id)?.stateId ?? id) : src}`;
}

/** What the history leaves out: deferred events, progress, and the states of child machines. */
function factsOf(record: EntityRecord | null): string[] {
  const below = ({ children = {} }: StoredActor, path: string): string[] =>
    Object.values(children).flatMap(({ src, snapshot }) => {
      const { value, step } = snapshot;
      const name = `${path}/${src}`;
      return [
        ...(value === undefined ? [] : [`${name} is ${formatState(value as StateValue)}`]),
        ...(step?.progress === undefined ? [] : [`${name} reports ${formatValue(step.progress)}`]),
        ...below(snapshot, name),
      ];
    });
  const deferred = record?.deferred?.waiting.map(({ event }) => ` defers ${event.type}`) ?? [];
  return record ? [...below(record.root, ''), ...deferred] : [];
}
