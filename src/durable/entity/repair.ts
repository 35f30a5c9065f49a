/**
 * Lets an operator change the context of a halted or unreadable entity. A repair is a `retry` whose
 * machine is restored from the changed record, so the ordinary write stores it atomically.
 */
import { isDeepStrictEqual } from 'node:util';
import { EntityRef } from '../../actors/refs/entity-ref.ts';
import { isPlain } from '../../fields.ts';
import { isSecretName, shown, shownPart } from '../../inventory/redaction.ts';
import { isMachine } from '../../xstate/machines.ts';
import type { Execution } from '../executor/execution.ts';
import { halts } from '../executor/migration/incompatibilities.ts';
import { type Reconciliation, reconcileRecord } from '../executor/migration/reconcile.ts';
import type { EntityRecord } from '../record/entity-record.ts';
import { eventHash } from '../record/event-hash.ts';
import type { EntityHost } from './entity-host.ts';
import type { EntityKind } from './kind.ts';
import { failed, type Outcome } from './outcome.ts';
import { merged, type Work, withContext } from './repair/inputs.ts';
import type { Repair } from './repair/request.ts';
import { withWaiting } from './repair/waiting.ts';
import type { StoredEntity } from './stored-entity.ts';

/** The event type of a repair in the history and in feeds. No machine receives it. */
const REPAIR_EVENT = 'chartmesh.repair';

/**
 * Maximum number of waiting events in a repair plan, which must fit in a message. An entity may
 * have thousands.
 */
const MAX_EVENTS = 100;

/** A value that a repair changes. */
export interface Difference {
  /** The value's path, such as `context.address.zip` or `input of charge.currency`. */
  readonly path: string;
  /** The old value. Both values are shortened, and redacted unless the repair sets `reveals`. */
  readonly from: unknown;
  readonly to: unknown;
  /**
   * Types such as `BigInt` and `Date` that `from` has and `to` lacks, which JSON would not show.
   */
  readonly lostTypes?: readonly string[];
}

/** An unfinished invocation, or a waiting action, event or output, as a repair would leave it. */
export interface PlannedWork
  extends Pick<
    Work,
    'name' | 'part' | 'key' | 'isChanged' | 'doubt' | 'event' | 'due' | 'receiver'
  > {
  /**
   * The value that this work continues with after the repair, shortened and redacted for display.
   */
  readonly value: unknown;
}

/** What a repair would change. Its values are shortened and redacted for display. */
export interface RepairPlan {
  /**
   * Identifies what the plan was made for: it is a hash of the stored record and the kind's
   * version.
   */
  readonly stamp: string;
  readonly differences: readonly Difference[];
  /** The further changes that the migration of an unreadable entity makes after the repair. */
  readonly migration?: readonly Difference[];
  /** The unfinished invocations, and also the waiting actions and events and the output. */
  readonly invocations: readonly PlannedWork[];
  /**
   * The number of waiting events that `invocations` leaves out. Events with a `doubt` are listed
   * first. So an omitted event can have a `doubt` only if all listed events have one.
   */
  readonly moreEvents: number;
  /** The names in `inputs` and `newKeys` that match no unfinished invocation. */
  readonly unknownNames: readonly string[];
}

/**
 * A hash that identifies the stored record. Unlike the row's compare-and-swap tag, it stays the
 * same when a write changes only other columns. It includes the kind's version, because the same
 * changes would mean something else after a different migration.
 */
export function stampOf(
  { row }: Pick<StoredEntity, 'row'>,
  { version }: Pick<EntityKind, 'version'>,
  { form }: Pick<EntityHost, 'form'>,
): string {
  return eventHash({ body: row?.body, version }, form.outside);
}

/**
 * The reply to a repair request: the plan if the request has no stamp, or `changed` if its stamp is
 * that of an older record. Null if the stamp matches, so that the repair may start.
 */
export function answerTo(
  repair: Repair,
  stored: StoredEntity,
  kind: EntityKind,
  host: Pick<EntityHost, 'form' | 'inventory'>,
): Outcome | null {
  try {
    const { stamp: seen, reveals } = repair;
    const { envelope } = stored;
    const stamp = stampOf(stored, kind, host);
    if (seen === stamp) return null;
    if (seen !== null || envelope === null) return { type: 'answer', value: 'changed' };
    const change = repaired(host.form.read(envelope.record), envelope.version, kind, repair);
    const isSecret = reveals ? () => false : (host.inventory?.isSecret ?? isSecretName);
    const known = new Set(change.work.flatMap(({ names }) => names));
    const keyed = new Set(change.work.flatMap(({ names, key }) => (key ? names : [])));
    const unknownNames = [
      ...Object.keys(repair.inputs).filter((name) => !known.has(name)),
      ...repair.newKeys.filter((name) => !keyed.has(name)),
    ];
    const plan = { stamp, ...compared(change, isSecret, reveals === true), unknownNames };
    return { type: 'answer', value: plan satisfies RepairPlan };
  } catch (error) {
    return failed('unreadable', 'no', error);
  }
}

/**
 * Applies a repair to the context that `snapshot()` shows: the migrated one, or the stored one if
 * the record is incompatible. So a repair can also supply what a migration needs.
 */
export function repaired(
  record: EntityRecord,
  version: number,
  kind: EntityKind,
  { changes, inputs, newKeys }: Repair,
) {
  const first = reconcileRecord(record, version, kind);
  const isCompatible = !first.misfits.some(halts);
  const before = isCompatible ? first.record : record;
  const { source } = kind.machine;
  const context = merged(before.root.context, changes);
  const counter = before.counter + Math.min(1, newKeys.length);
  const decisions = { inputs, newKeys, number: counter };
  const actors = withContext(before.root, context, isMachine(source) ? source : null, decisions);
  const waiting = withWaiting(before, actors, kind.name, decisions);
  const after = { ...waiting.record, counter };
  const work = [...actors.work, ...waiting.work];
  const fit: Reconciliation = isCompatible
    ? { ...first, record: after }
    : reconcileRecord(after, version, kind);
  const migrated = isCompatible || fit.misfits.some(halts) ? null : valuesOf(fit.record, kind);
  return { fit, from: before.root.context, to: context, work, migrated };
}

/** The context of a record and the values of its unfinished work, without any change. */
function valuesOf(record: EntityRecord, { name }: EntityKind) {
  const { context } = record.root;
  const none = { inputs: {}, newKeys: [], number: 0 };
  const actors = withContext(record.root, context, null, none);
  return { context, work: [...actors.work, ...withWaiting(record, actors, name, none).work] };
}

/** Adds the repair to the history and the feeds, as a transition that keeps the state. */
export function noteRepair({ steps, root }: Execution, repair: Repair): void {
  const { changes, inputs, newKeys, by } = repair;
  const event = {
    type: REPAIR_EVENT,
    changes,
    ...(Object.keys(inputs).length > 0 && { inputs }),
    ...(newKeys.length > 0 && { newKeys }),
  };
  steps?.begin();
  steps?.expect(event, by);
  steps?.end(event, root.getSnapshot(), root.getSnapshot(), false);
}

function compared(
  change: ReturnType<typeof repaired>,
  isSecret: (name: string) => boolean,
  reveals: boolean,
) {
  const between = (
    path: string,
    from: unknown,
    to: unknown,
    names: readonly string[] = [],
  ): Difference[] => {
    if (isDeepStrictEqual(from, to)) return [];
    if (isPlain(from) && isPlain(to)) {
      return Object.keys({ ...from, ...to }).flatMap((name) =>
        between(`${path}.${name}`, from[name], to[name], [...names, name]),
      );
    }
    // Compare arrays item by item. If they were shown whole, the difference could be redacted, or
    // lie beyond the displayed items.
    if (Array.isArray(from) && Array.isArray(to) && from.length === to.length) {
      return from.flatMap((item, at) => between(`${path}[${at}]`, item, to[at], names));
    }
    const show = (value: unknown) => shownPart(reveals ? [] : names, value, isSecret);
    const kept = new Set(typesIn(to));
    const lostTypes = to == null ? [] : [...new Set(typesIn(from))].filter((t) => !kept.has(t));
    const areLists = Array.isArray(from) && Array.isArray(to);
    return [
      { path, from: show(from), to: show(to), ...(lostTypes.length > 0 && { lostTypes }) },
      ...(areLists ? between(`${path}.length`, from.length, to.length, names) : []),
    ];
  };
  const events = change.work.filter(({ part }) => part === 'fields');
  const rank = ({ doubt, isChanged }: Work) => (doubt ? 0 : isChanged ? 1 : 2);
  const unlisted = new Set(events.sort((a, b) => rank(a) - rank(b)).slice(MAX_EVENTS));
  const work = change.work.filter((each) => !unlisted.has(each));
  const differences = [
    ...between('context', change.from, change.to),
    ...work.flatMap(({ name, part, from, to }) => between(`${part} of ${name}`, from, to)),
  ];
  const planned = new Map(change.work.map(({ name, to }) => [name, to]));
  const migration = change.migrated && [
    ...between('context', change.to, change.migrated.context),
    ...change.migrated.work
      // Skip waiting events, since no migration changes their fields.
      .filter(({ part }) => part !== 'fields')
      .flatMap(({ name, part, to }) => between(`${part} of ${name}`, planned.get(name), to)),
  ];
  const invocations = work.map(
    ({ name, part, key, isChanged, to, doubt, event, due, receiver }) => ({
      name,
      part,
      key,
      isChanged,
      value: shown(to, isSecret),
      doubt,
      ...(event !== undefined && { event: shown(event, isSecret) }),
      ...(due !== undefined && { due }),
      ...(receiver !== undefined && {
        receiver:
          receiver instanceof EntityRef
            ? `${receiver.kind}/${receiver.key}`
            : shown(receiver, isSecret),
      }),
    }),
  );
  return { differences, ...(migration && { migration }), invocations, moreEvents: unlisted.size };
}

/** The names of the types in a value that JSON cannot represent. */
function typesIn(value: unknown): readonly string[] {
  if (isPlain(value) || Array.isArray(value)) return Object.values(value).flatMap(typesIn);
  if (value === null || !['object', 'bigint'].includes(typeof value)) return [];
  const tag = Object.prototype.toString.call(value).slice('[object '.length, -1);
  return [tag === 'Object' ? 'reference' : tag];
}
