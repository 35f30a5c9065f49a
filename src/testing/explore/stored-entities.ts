/** Follows the writes of a run, and so knows each entity's stored state without waking it. */
import type { StateValue } from 'xstate';
import { withMatches } from '../../actors/refs/matches.ts';
import { RecordForm } from '../../durable/executor/record-form.ts';
import { isQueuedDue } from '../../durable/record/due-times.ts';
import type { EntityRecord, StoredActor } from '../../durable/record/entity-record.ts';
import { EnvelopeCodec } from '../../durable/record/envelope.ts';
import { readEntry } from '../../durable/record/step-entry.ts';
import type { WriteRequest } from '../../durable/store/entity-store.ts';
import { InertReferences } from '../../durable/versions/inert-references.ts';
import { EXPLORE } from '../../limits.ts';
import { formatEvent, formatState, serialize } from './format.ts';

const envelopes = new EnvelopeCodec();
const form = new RecordForm(new InertReferences().codec);

export function decodeEvent(bytes: Uint8Array): unknown {
  return form.readEvent(bytes);
}

interface Stored {
  readonly write: WriteRequest;
  /** Null for a deleted entity. */
  readonly record: EntityRecord | null;
  /** The idempotency keys of the events that the entity has processed. */
  readonly receipts: readonly string[];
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
    const receipts = [...(before?.receipts ?? []), ...write.once.map((receipt) => receipt.id)];
    this.#entities.set(id, { write, record, receipts });
    if (record && !this.#generations.has(record.life)) {
      this.#generations.set(record.life, before ? `/${this.#generations.size}` : '');
    }
    const changes = changesOf(write, before?.write, before?.record ?? null, record);
    return changes.map((change) => `    ${id}${change}`);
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
        [id, write.columns.halted !== null, counter, receipts, effects, withoutTimes(root)],
        delays.map(({ due, ...delay }) => [delay, coarse(due - now)]),
        deferred?.waiting.map(({ event, once }) => [event, once]),
        asks.filter(({ answer }) => answer === null).map(({ back }) => back?.id),
      ];
    });
  }
}

export function coarse(ms: number): number {
  return Math.round(ms / EXPLORE.timeGrainMs);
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
    return `: ${formatEvent(event.type)}${source === target ? '' : ` -> ${target}`}`;
  });
  const known = new Set(factsOf(before));
  const hasHalted = columns.halted !== null && !previous?.columns.halted;
  return [
    ...transitions,
    ...factsOf(after).filter((fact) => !known.has(fact)),
    ...refused.map(({ reason }) => ` refuses an event, which becomes a dead letter: ${reason}`),
    ...(hasHalted ? [' halts'] : []),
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
        ...(step?.progress === undefined ? [] : [`${name} reports ${serialize(step.progress)}`]),
        ...below(snapshot, name),
      ];
    });
  const deferred = record?.deferred?.waiting.map(({ event }) => ` defers ${event.type}`) ?? [];
  return record ? [...below(record.root, ''), ...deferred] : [];
}
