/**
 * Completes the restore of an entity with the parts that XState does not restore: delayed events,
 * pending effects, and values such as the context, which may contain references to actors.
 */
import type { AnyActorRef } from 'xstate';
import { UnreadableRecordError } from '../../errors/durable.ts';
import { asDelayMs } from '../../support/temporal.ts';
import { isValidDelay } from '../../xstate/actions.ts';
import { rename } from '../../xstate/actors.ts';
import { isTarget, relay } from '../../xstate/systems.ts';
import { now } from '../machine/now.ts';
import type {
  EntityRecord,
  StoredActor,
  StoredDelay,
  StoredEffect,
} from '../record/entity-record.ts';
import type { ActorTree } from './actor-tree.ts';
import type { Delay, Spent } from './delays.ts';
import type { ActionNames } from './logic/action-names.ts';
import type { Effect, EffectHost } from './logic/effects.ts';
import { invoking, MIGRATE_EVENT } from './logic/new-invocations.ts';
import { isMarked, repeatedWithout, unmarked } from './logic/trimmed.ts';
import { invalidDelay } from './logic/valid-delays.ts';
import { own } from './migration/migrations.ts';
import type { Start } from './migration/reconcile.ts';

const VALUES = ['context', 'input', 'output', 'error'] as const;

/**
 * Copies the stored context, input, output and error into the snapshots of the actor and its
 * descendants, with stored actor references turned into live actors. It also checks that XState has
 * restored each actor.
 */
export function linkValues(actor: AnyActorRef, stored: StoredActor, tree: ActorTree): void {
  const snapshot = actor.getSnapshot();
  if (snapshot.status !== stored.status) {
    const cause: unknown = snapshot.error;
    throw new UnreadableRecordError(`'${actor.id}' does not fit the machine`, { cause });
  }
  for (const key of VALUES) {
    if (stored[key] !== undefined) snapshot[key] = tree.restored(stored[key]);
  }
  if (isMarked(stored.output) || isMarked(stored.error)) {
    // The actor has ended, and parts of its output or error could not be stored. Make `getSnapshot`
    // return a view that warns when the application reads the incomplete value. XState persists the
    // original snapshot, not the view, so later records still mark the value as incomplete.
    const view = unmarked(snapshot, actor.id, tree.warn);
    actor.getSnapshot = () => view;
  }
  for (const [id, child] of Object.entries(stored.children ?? {})) {
    const restored: AnyActorRef | undefined = snapshot.children?.[id];
    if (restored === undefined) {
      throw new UnreadableRecordError(`the machine has no actor logic '${child.src}' for '${id}'`);
    }
    // XState allows numeric actor ids, but the keys of `children` are strings. So the record stores
    // a numeric id separately, in `child.id`; give it back to the actor. If it does not match the
    // key, a new machine version has renamed the child, and the old number is ignored.
    if (child.id !== undefined && String(child.id) === id) rename({ self: restored }, child.id);
    linkValues(restored, child.snapshot, tree);
  }
}

export function restoredDelays(stored: readonly StoredDelay[], tree: ActorTree): readonly Delay[] {
  return stored.map(({ from, to, event, ...delay }): Delay => {
    const source = tree.find(from);
    const target = 'ref' in to ? to.ref : tree.find(to);
    if (source === undefined || !isTarget(target)) {
      throw new UnreadableRecordError(`the actor of the delayed event '${event.type}' is missing`);
    }
    return { ...delay, from: source, to: target, event: tree.restored(event) };
  });
}

export function restoredSpent({ spent }: EntityRecord, tree: ActorTree): readonly Spent[] {
  return (spent ?? []).flatMap(({ id, from: path }) => {
    const from = tree.find(path);
    return from ? { id, from } : [];
  });
}

/**
 * Starts the delays and invocations that a migration lists under `start` or `reschedule`, or that
 * `reopen` needs, as if the actor had just entered their state with `event`.
 */
export function startWork(
  { at, delays, invocations }: Start,
  tree: ActorTree,
  host: EffectHost,
  event = { type: MIGRATE_EVENT },
) {
  const self = tree.find(at);
  if (self === undefined) return;
  const { context } = self.getSnapshot();
  const args = { context, event, self, system: self.system };
  const computed = (name: string, given: unknown): unknown => {
    try {
      return typeof given === 'function' ? given(args) : given;
    } catch (cause) {
      const reason = `a migration starts '${name}', but its input or delay function threw on the event '${MIGRATE_EVENT}'`;
      throw new UnreadableRecordError(reason, { cause });
    }
  };
  for (const { name, type, node } of delays) {
    const given = computed(name, own(node.machine.implementations.delays, name) ?? name);
    const delay = isNumeric(given) ? Number(given) : asDelayMs(given, () => now(self));
    if (!isValidDelay(delay)) {
      throw new UnreadableRecordError(invalidDelay(`the delay '${name}'`, given).reason);
    }
    host.schedule(self, { id: type, event: { type }, delay });
  }
  const all = invocations.flatMap(({ definition, logic }) => {
    const { id, systemId, onSnapshot } = definition;
    const src = String(definition.src);
    const options = { id, src, syncSnapshot: Boolean(onSnapshot), ...(systemId && { systemId }) };
    return logic ? { ...options, logic, input: computed(src, definition.input) } : [];
  });
  if (all.length > 0) self.send(invoking(all));
}

/** Migrations accept a delay such as `"5000"`, as database drivers return it for large integers. */
function isNumeric(delay: unknown): boolean {
  return typeof delay === 'bigint' || (typeof delay === 'string' && delay.trim() !== '');
}

interface Repeating {
  readonly host: EffectHost;
  readonly actions: ActionNames;
  readonly tree: ActorTree;
  /**
   * The effects that were queued, but not run, when XState restored the actors. There is one
   * `start` effect for each invocation that was running.
   */
  readonly held: readonly Effect[];
}

/** Rebuilds an effect from its stored form. Null if its actor has ended. */
export function effectOf(
  stored: StoredEffect,
  { host, actions, tree, held }: Repeating,
): Effect | null {
  if ('trimmed' in stored) {
    const what = stored.kind === 'action' ? `The action '${stored.name}'` : 'An event';
    host.warn(repeatedWithout(what, String(stored.trimmed)));
  }
  if (stored.kind === 'action') return actions.again(stored, host, tree.at);
  if (stored.kind === 'send') return sendEffect(tree.root, stored.to, stored.event);
  // The remaining kinds of effect start an invoked child (`start`) or send it an event (`tell`).
  // They never refer to the root actor, whose path is empty. Storage format 1 uses an empty path
  // here for a child that has ended.
  const self = stored.at.length === 0 ? undefined : tree.find(stored.at);
  if (self === undefined) return null;
  if (stored.kind === 'start') {
    return held.find((effect) => effect.kind === 'start' && effect.self === self) ?? null;
  }
  const event = tree.restored(stored.event);
  return {
    self,
    transition: null,
    kind: 'other',
    run: () => self.send(event),
    store: () => stored,
  };
}

/** Creates an effect that sends a message to an actor outside the entity. */
export function sendEffect(
  self: AnyActorRef,
  to: unknown,
  event: Extract<StoredEffect, { kind: 'send' }>['event'],
): Effect {
  const run = () => {
    if (isTarget(to)) relay(self.system, self, to, event);
  };
  return { self, transition: null, kind: 'other', run, store: () => ({ kind: 'send', to, event }) };
}
