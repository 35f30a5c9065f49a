/**
 * Answers `ls` and `show` from the store alone, while no node runs. The definitions of the machines
 * are not available to it.
 */

import { keptOutputsIn } from '../../durable/admin/kept-output-views.ts';
import { KindHealth } from '../../durable/admin/kind-health.ts';
import { deferredIn, delayIn, invocationsIn, linksIn } from '../../durable/admin/stored-kind.ts';
import { checkKey } from '../../durable/entity/kind/checked-strings.ts';
import { readOf } from '../../durable/entity/kind/read-of.ts';
import { RecordForm } from '../../durable/executor/record-form.ts';
import { QUEUE_SUFFIX } from '../../durable/keyed/item.ts';
import { listBacklogs, listItems } from '../../durable/keyed/items-query.ts';
import { listOldestFirst } from '../../durable/query/oldest-first.ts';
import { isCut, valueIn } from '../../durable/query/stored-states.ts';
import { EnvelopeCodec } from '../../durable/record/envelope.ts';
import type { StoreSession } from '../../durable/store/entity-store.ts';
import { thrownText } from '../../errors/short-text.ts';
import { fieldsOf } from '../../fields.ts';
import { failureIn } from '../../inventory/failed-jobs.ts';
import { MAX_ROWS } from '../../inventory/instances.ts';
import { positionText } from '../../inventory/machine-record.ts';
import {
  redactedRow,
  redactedTrouble,
  redactedView,
  unquotedView,
} from '../../inventory/redacted-errors.ts';
import { LONG_STATE } from '../../inventory/stored.ts';
import type {
  ClusterCounts,
  FindOptions,
  FoundView,
  InstanceQuery,
} from '../../operations/inventory/reader.ts';
import type { MachineTotal } from '../../operations/inventory/totals.ts';
import type { KeySource } from '../../operations/queues/keys.ts';
import { secretsOfActor } from '../../redaction/quoted-secrets.ts';
import { redactedText } from '../../redaction/redacted-text.ts';
import { isSecretName, shown } from '../../redaction/redaction.ts';
import { systemClock } from '../../system/clock.ts';
import type { ListFilter } from './arguments.ts';
import type { Reader } from './reader.ts';

const PREFIX = 'entity:';
const NO_NODES = { chart: '', running: 0, ended: 0, edges: {}, shards: {}, nodes: [] };

/**
 * Decodes records for display. A stored reference becomes its joined parts, such as `orders/o-17`.
 */
const form = new RecordForm({
  toParts: () => null,
  fromParts: (parts) => ({ id: parts.join('/') }),
});

const envelopes = new EnvelopeCodec();

export class StoreReader implements Reader {
  readonly #store: StoreSession;
  readonly #kinds: readonly string[];
  readonly #isSecret: (name: string) => boolean;

  /**
   * `secretNames` are the names of secret fields that the nodes have reported, if any node answers.
   */
  constructor(store: StoreSession, kinds: readonly string[], secretNames: readonly unknown[] = []) {
    this.#isSecret = (name) => isSecretName(name) || secretNames.includes(name);
    this.#store = store;
    this.#kinds = kinds;
  }

  async running(): Promise<ClusterCounts> {
    const empty = { ...NO_NODES, total: 0, halted: 0, states: {} };
    return {
      nodes: [],
      machines: this.#kinds.map((kind) => ({ ...empty, machine: PREFIX + kind })),
    };
  }

  async counts(): Promise<ClusterCounts> {
    const machines: MachineTotal[] = [];
    for (const name of this.#kinds) {
      const { states: rows, halted } = await this.#store.count(name);
      // The current version of the kind is unknown without its machine. Assuming version 1 means
      // that no record is counted as outdated.
      const kind = { name, version: 1, feeds: [], queue: await this.queue(name) };
      const trouble = await new KindHealth(kind, this.#store, systemClock).get();
      const states: Record<string, MachineTotal['states'][string]> = {};
      for (const { state, count, since, isCapped } of rows) {
        const id = isCut(state) ? LONG_STATE : `${name}.${textOf(state)}`;
        const { count: others = 0, oldest: at = since } = states[id] ?? {};
        states[id] = {
          ...states[id],
          ...(isCapped && { isCapped }),
          count: others + count,
          oldest: Math.min(at, since),
          usualMs: null,
          stuck: 0,
        };
      }
      machines.push({
        ...NO_NODES,
        machine: PREFIX + name,
        total: rows.reduce((sum, { count }) => sum + count, 0),
        halted,
        states,
        trouble: redactedTrouble(trouble, this.#isSecret),
      });
    }
    return { nodes: [], machines };
  }

  /**
   * Undefined unless the kind is a queue. Any kind may have a name that ends in `.queue`, so one of
   * its records decides, if it has any.
   */
  async queue(kind: string): Promise<KeySource | undefined> {
    if (!kind.endsWith(QUEUE_SUFFIX) || !this.#kinds.includes(kind)) return undefined;
    const [machine, store, isSecret] = [PREFIX + kind, this.#store, this.#isSecret];
    const view = async (key: string) => (await this.find(key, { machines: [machine] }))[0];
    const [first] = (await this.list({ machine })).rows;
    const { turns, lastTurn } = fieldsOf(first && (await view(first.key))?.context);
    if (first && (turns === undefined || lastTurn === undefined)) return undefined;
    const source = { kind: { name: kind }, store, form, isSecret, maxBytes: Infinity };
    return {
      kind,
      view,
      backlogs: (from, limit) => listBacklogs(source, { from, limit }),
      items: (key, page) => listItems(source, { key, ...page }),
      hide: (text) => redactedText(text, isSecret),
    };
  }

  async chart(): Promise<undefined> {
    return undefined;
  }

  async list(query: InstanceQuery & Pick<ListFilter, 'keyPrefix' | 'status' | 'isFailed'>) {
    const { machine, state, olderThanMs = 0, isHalted = false, keyPrefix, after } = query;
    const kind = machine.slice(PREFIX.length);
    const host = { kind, chart: null, store: this.#store, clock: systemClock, form, envelopes };
    const { rows: found, last } = await listOldestFirst(host, {
      state: query.isFailed ? 'failed' : (state ?? null),
      olderThanMs,
      isHalted,
      keyPrefix,
      status: query.status,
      text: null,
      after: after === undefined ? null : JSON.parse(after),
      limit: MAX_ROWS,
    });
    const rows = found.map(({ key, since, due, halted, state: text }) => {
      const row = {
        machine,
        key,
        since,
        halted,
        due: delayIn(due),
        node: null,
        state: textOf(text),
      };
      return redactedRow(row, this.#isSecret);
    });
    const next = last ? JSON.stringify({ since: last.since, key: last.key }) : null;
    if (!query.isFailed) return { rows, next };
    const failed = rows.map(async (row) => {
      const failure = failureIn(await storedRoot(this.#store, kind, row.key), this.#isSecret);
      return failure === undefined ? [] : { ...row, failure };
    });
    return { rows: (await Promise.all(failed)).flat(), next };
  }

  async find(key: string, { machines = [] }: FindOptions = {}): Promise<readonly FoundView[]> {
    const kind = this.#kinds.find((each) => machines.includes(PREFIX + each));
    if (kind === undefined) return [];
    const { body, columns } = await this.#store.read(readOf(kind, checkKey(key)));
    if (body === null || columns === null) return [];
    const { root, delays, deferred, links, envelope, problem } = recordIn(body);
    const halted = columns.halted ?? problem;
    const machine = PREFIX + kind;
    const secrets = secretsOfActor(root, this.#isSecret);
    const view = {
      key,
      node: null,
      state: textOf(columns.state),
      since: columns.since,
      due: delayIn(columns.due),
      halted,
      isUnreadable: columns.halted === null ? problem !== null : columns.status === 'unreadable',
      status: root.status,
      isAwake: false,
      states: {},
      context: shown(root.context, this.#isSecret, secrets),
      delays: delays.map(({ event, due }) => ({ event: event.type, due })),
      ...deferredIn(deferred),
      invocations: invocationsIn(root, machine, key, halted !== null),
      ...links,
      ...keptOutputsIn(envelope, columns.version, form, this.#isSecret, secrets),
      events: [],
      steps: [],
      hasAllSteps: false,
    };
    return [{ ...redactedView(unquotedView(view, secrets), this.#isSecret), machine }];
  }
}

/** The stored root actor of an entity. Undefined if the entity is missing. */
export async function storedRoot(store: StoreSession, kind: string, key: string): Promise<unknown> {
  const { body } = await store.read(readOf(kind, checkKey(key)));
  return body === null ? undefined : recordIn(body).root;
}

function recordIn(body: Uint8Array) {
  try {
    const envelope = envelopes.read(body);
    const record = form.read(envelope.record);
    const { root, delays, deferred } = record;
    return { root, delays, deferred, links: linksIn(record, envelope), envelope, problem: null };
  } catch (error) {
    return {
      root: { status: 'error', context: undefined },
      delays: [],
      deferred: undefined,
      links: {},
      problem: thrownText(error),
    };
  }
}

function textOf(stored: string): string {
  return positionText(valueIn(stored));
}
