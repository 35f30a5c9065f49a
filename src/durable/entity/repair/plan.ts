/**
 * Lets an operator change the context of a halted or unreadable entity. The command
 * `repair` restores the machine from a changed copy of the record, instead of the stored
 * record. The entity's next ordinary write then stores the change atomically.
 */

import { EntityRef } from '../../../actors/refs/entity-ref.ts';
import { isSecretName, shown } from '../../../redaction/redaction.ts';
import { isMachine } from '../../../xstate/machines.ts';
import type { Execution } from '../../executor/execution.ts';
import { halts } from '../../executor/migration/incompatibilities.ts';
import { type Reconciliation, reconcileRecord } from '../../executor/migration/reconcile.ts';
import type { EntityRecord } from '../../record/entity-record.ts';
import { eventHash } from '../../record/event-hash.ts';
import type { EntityHost } from '../host/entity-host.ts';
import type { EntityKind } from '../kind/kind.ts';
import { failed, type Outcome } from '../requests/outcome.ts';
import type { Repair } from '../requests/repair-request.ts';
import type { StoredEntity } from '../storage/stored-entity.ts';
import { merged, type RepairItem, withContext } from './inputs.ts';
import { type Difference, differencesOf } from './value-differences.ts';
import { withWaiting } from './waiting.ts';

/** The event type of a repair in the history and in feeds. No machine receives it. */
const REPAIR_EVENT = 'chartmesh.repair';

/**
 * Maximum number of undelivered events, such as delayed ones, that a repair plan lists. An entity
 * may have thousands, and the plan must fit in one message between nodes.
 */
const MAX_EVENTS = 100;

/**
 * One item of an entity's unfinished work, as it would be after the repair. The item is an
 * invocation, a pending action, an undelivered event or the entity's output.
 */
export interface PlannedWork
  extends Pick<
    RepairItem,
    'name' | 'part' | 'key' | 'isChanged' | 'doubt' | 'event' | 'due' | 'receiver'
  > {
  /**
   * The item's value after the repair, shortened and redacted for display. `part` says which value
   * this is, such as the `input` of an invocation or the `params` of an action.
   */
  readonly value: unknown;
}

/** What a repair would change. Its values are shortened and redacted for display. */
export interface RepairPlan {
  /**
   * A hash of the stored record and of the kind's machine version. The repair is applied only if
   * both are still the same as when this plan was made.
   */
  readonly stamp: string;
  readonly differences: readonly Difference[];
  /**
   * For an entity whose migration fails without the repair: the changes that the migration makes
   * once the repair is applied.
   */
  readonly migration?: readonly Difference[];
  /**
   * All work that the repair may affect: unfinished invocations, pending actions, undelivered
   * events and the entity's output.
   */
  readonly invocations: readonly PlannedWork[];
  /**
   * The number of undelivered events that the list `invocations` omits because there are too many.
   * Events that the operator must confirm or correct are the last to be omitted.
   */
  readonly moreEvents: number;
  /**
   * The names in the repair's options `inputs` and `newKeys` that match no unfinished work, such as
   * misspelled ones. `newKeys` asks for new idempotency keys, so a name in it is also listed if
   * that work has no such key.
   */
  readonly unknownNames: readonly string[];
}

/**
 * Hashes the stored record and the kind's machine version, to detect a change between planning a
 * repair and applying it. The version matters because a repair applies to the migrated context.
 *
 * Neither the row's compare-and-swap tag nor its whole body can serve for this, because they also
 * change in writes that leave the record as it is, such as that of another halt.
 */
export function stampOf(
  { envelope }: Pick<StoredEntity, 'envelope'>,
  { version }: Pick<EntityKind, 'version'>,
  { form }: Pick<EntityHost, 'form'>,
): string {
  return eventHash({ body: envelope?.record, version }, form.outside);
}

/**
 * Returns the reply to a repair request, or null if the caller should apply the repair. A repair
 * takes two requests:
 * - The first asks for a preview (`RepairPlan`), which includes a hash of the record (`stamp`).
 * - The second sends that hash back. If it still matches, this returns null. Otherwise the reply is
 *   `changed`.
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
 * Applies a repair to a record. Normally the record is migrated first, so that the changes apply to
 * the context that the operator sees in `snapshot()`. If the migration fails, the changes apply to
 * the stored context, and the migration is tried again. So a repair can supply a value that a
 * migration needs.
 */
export function repaired(
  record: EntityRecord,
  version: number,
  kind: EntityKind,
  { changes, inputs, newKeys }: Repair,
) {
  const first = reconcileRecord(record, version, kind);
  const isCompatible = !first.incompatibilities.some(halts);
  const before = isCompatible ? first.record : record;
  const { source } = kind.machine;
  const context = merged(before.root.context, changes);
  const counter = before.counter + Math.min(1, newKeys.length);
  const decisions = { inputs, newKeys, number: counter };
  const actors = withContext(before.root, context, isMachine(source) ? source : null, decisions);
  const waiting = withWaiting(before, actors, kind.name, decisions);
  const after = { ...waiting.record, counter };
  const work = [...actors.work, ...waiting.work];
  const reconciliation: Reconciliation = isCompatible
    ? { ...first, record: after }
    : reconcileRecord(after, version, kind);
  const migrated =
    isCompatible || reconciliation.incompatibilities.some(halts)
      ? null
      : valuesOf(reconciliation.record, kind);
  return { reconciliation, from: before.root.context, to: context, work, migrated };
}

/**
 * Returns a record's context and its unfinished work, such as the inputs of invocations.
 * `withContext` and `withWaiting` list that work while they apply a repair, so this calls them with
 * an empty repair (`none`).
 */
function valuesOf(record: EntityRecord, { name }: EntityKind) {
  const { context } = record.root;
  const none = { inputs: {}, newKeys: [], number: 0 };
  const actors = withContext(record.root, context, null, none);
  return { context, work: [...actors.work, ...withWaiting(record, actors, name, none).work] };
}

/** Adds the repair to the history and the feeds, as a transition that keeps the state. */
export function noteRepair({ transitions, root }: Execution, repair: Repair): void {
  const { changes, inputs, newKeys, by } = repair;
  const event = {
    type: REPAIR_EVENT,
    changes,
    ...(Object.keys(inputs).length > 0 && { inputs }),
    ...(newKeys.length > 0 && { newKeys }),
  };
  transitions?.begin(null);
  transitions?.expect(event, by);
  transitions?.end(event, root.getSnapshot(), root.getSnapshot(), false);
}

function compared(
  change: ReturnType<typeof repaired>,
  isSecret: (name: string) => boolean,
  reveals: boolean,
) {
  const between = differencesOf(isSecret, reveals);
  const events = change.work.filter(({ part }) => part === 'fields');
  const rank = ({ doubt, isChanged }: RepairItem) => (doubt ? 0 : isChanged ? 1 : 2);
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
      // Skip undelivered events, whose `part` is `fields`. Migrations never change the fields of an
      // event.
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
