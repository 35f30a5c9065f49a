/** Follows the writes of a run, and so knows each entity's stored state without waking it. */
import type { AnyEventObject, StateValue } from 'xstate';
import { withMatches } from '../../actors/refs/matches.ts';
import { RecordForm } from '../../durable/executor/record-form.ts';
import { isQueuedDue } from '../../durable/record/due-times.ts';
import type { EntityRecord, StoredActor } from '../../durable/record/entity-record.ts';
import { EnvelopeCodec } from '../../durable/record/envelope.ts';
import { readEntry } from '../../durable/record/transition-entry.ts';
import type { StoredReceipt, WriteRequest } from '../../durable/store/entity-store.ts';
import { InertReferences } from '../../durable/versions/inert-references.ts';
import { coarse, formatEvent, formatState, formatValue } from './format.ts';

const envelopes = new EnvelopeCodec();
const form = new RecordForm(new InertReferences().codec);

export function decodeEvent(bytes: Uint8Array): unknown {
  return form.readEvent(bytes);
}

interface Stored {
  readonly write: WriteRequest;
  /** Null for a deleted entity. */
  readonly record: EntityRecord | null;
  /** The idempotency keys of the events that the entity has processed, with their expiry. */
  readonly receipts: readonly StoredReceipt[];
}

export class StoredEntities {
  readonly #entities = new Map<string, Stored>();
  /** The random id of each generation, and the suffix that stands for it. */
  readonly #generations = new Map<string, string>();

  /** Records a committed write, and returns its lines for the trace. */
  add(write: WriteRequest): string[] {
    const id = `${write.kind}/${write.key}`;
    const before = this.#entities.get(id);
    const record = write.body && form.read(envelopes.read(write.body).record);
    const receipts = [...(before?.receipts ?? []), ...write.once];
    this.#entities.set(id, { write, record, receipts });
    if (record && !this.#generations.has(record.life)) {
      this.#generations.set(record.life, before ? `/${this.#generations.size}` : '');
    }
    const changes = changesOf(write, before?.write, before?.record ?? null, record);
    return changes.map((change) => `    ${id}${this.normalize(change)}`);
  }

  state(kind: string, key: string): unknown {
    const { write, record } = this.#entities.get(`${kind}/${key}`) ?? {};
    if (!write || !record) return undefined;
    const { revision, halted } = write.columns;
    return withMatches({
      ...form.state(record.root),
      revision,
      ...(halted !== null && { halted }),
    });
  }

  /** A line for each entity, with its state and context. */
  get summary(): string[] {
    return [...this.#entities].flatMap(([id, { record }]) => {
      if (record === null) return [];
      const { value, context } = record.root;
      const parts = [formatState(value as StateValue), formatValue(context)];
      return `${id}: ${parts.filter((part) => part !== '' && part !== '{}').join(', ')}`;
    });
  }

  /** The latest write of each entity. */
  get writes(): readonly WriteRequest[] {
    return [...this.#entities.values()].map(({ write }) => write);
  }

  get hasQueuedStep(): boolean {
    return this.writes.some(({ due }) => isQueuedDue(due));
  }

  /** Removes the random generation ids from idempotency keys, which then are equal in all runs. */
  normalize(text: string): string {
    let result = text;
    for (const [life, suffix] of this.#generations) result = result.replaceAll(`/${life}`, suffix);
    return result;
  }

  /** All that decides what the entities do next. Times are relative to `now`, and rounded. */
  fingerprint(now: number): unknown {
    const sorted = [...this.#entities].sort(([a], [b]) => (a < b ? -1 : 1));
    return sorted.map(([id, { write, record, receipts }]) => {
      if (record === null) return id;
      const { root, delays, deferred, effects, asks, counter } = record;
      return [
        [id, write.columns.halted !== null, counter, effects, withoutTimes(root)],
        (write.due ?? 0) > now && coarse((write.due ?? 0) - now),
        receipts.map(({ id, until }) => [id, coarse(until - now)]),
        delays.map(({ due, ...delay }) => [delay, coarse(due - now)]),
        deferred?.waiting.map(({ event, once }) => [event, once]),
        asks.filter(({ answer }) => answer === null).map(({ back }) => back?.id),
      ];
    });
  }
}

function withoutTimes({ step, children = {}, ...actor }: StoredActor): unknown {
  const inner = Object.entries(children).map(([id, { snapshot }]) => [id, withoutTimes(snapshot)]);
  return [actor, step && [step.status, step.attempt, step.uncounted, step.progress], inner];
}

function changesOf(
  { key, history = [], refused = [], columns }: WriteRequest,
  previous: WriteRequest | undefined,
  before: EntityRecord | null,
  after: EntityRecord | null,
): string[] {
  const transitions = history.map(({ body }) => {
    const { event, from, to } = readEntry(key, body);
    const [source, target] = [formatState(from ?? undefined), formatState(to)];
    const { type, replyTo: _, ...payload } = event as AnyEventObject;
    const hasPayload = !type.startsWith('xstate.') && Object.keys(payload).length > 0;
    const data = hasPayload ? `, with ${formatValue(payload)}` : '';
    return `: ${formatEvent(type)}${source === target ? '' : ` -> ${target}`}${data}`;
  });
  const known = new Set(factsOf(before));
  const hasHalted = columns.halted !== null && !previous?.columns.halted;
  return [
    ...transitions,
    ...factsOf(after).filter((fact) => !known.has(fact)),
    ...refused.map(({ reason, error }) => {
      const why = reason === 'threw' ? `the machine threw "${error}"` : reason;
      return ` refuses an event, which becomes a dead letter: ${why}`;
    }),
    ...(hasHalted ? [` halts: ${columns.halted?.split('\n')[0]}`] : []),
    ...(before && !after ? [' is deleted'] : []),
  ];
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
