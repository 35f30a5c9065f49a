/**
 * `entity` and `askEntity` let a machine address other entities by kind and key, without needing a
 * `cluster` object.
 */
import {
  type ActorRef,
  type AnyActorLogic,
  type AnyEventObject,
  fromPromise,
  type PromiseActorLogic,
  type Snapshot,
} from 'xstate';
import { EntityRef } from '../../actors/refs/entity-ref.ts';
import type { Answer } from '../../actors/refs/messages.ts';
import { InvalidArgumentError } from '../../errors/actors.ts';
import { EntityError } from '../../errors/durable.ts';
import { unknownName } from '../../errors/unknown-name.ts';
import { preview } from '../../errors.ts';
import { fieldsOf } from '../../fields.ts';
import { isInternalEvent } from '../../xstate/logic.ts';

/**
 * Maps each kind's name to its event type, for `entity` and `askEntity`. Applications extend it as
 * shown below. While it is empty, TypeScript accepts any kind name and any event. Use the same type
 * as the machine's `types.events`, so that the two cannot differ. `runEntity` needs no entry.
 *
 *     declare module 'chartmesh/machine' {
 *       interface Kinds { shows: ShowEvent }
 *     }
 */
// biome-ignore lint/suspicious/noEmptyInterface: programs add their kinds to it
export interface Kinds {}

type KindName = [keyof Kinds] extends [never] ? string : keyof Kinds;
type EventOfKind<TName> = TName extends keyof Kinds ? Kinds[TName] : AnyEventObject;
type Payload<TEvent, TType> = TEvent extends { readonly type: infer TOwn }
  ? TType extends TOwn
    ? Omit<TEvent, 'type' | 'replyTo'>
    : never
  : never;

/**
 * An entity as a target for `sendTo`. It may be kept in contexts and events. In plain XState,
 * events sent to it are dropped.
 */
export interface EntityAddress<TEvent extends AnyEventObject>
  extends ActorRef<Snapshot<undefined>, TEvent> {
  readonly kind: string;
  readonly key: string;
}

/**
 * A placeholder for the cluster node that an `EntityRef` normally uses to send messages. References
 * from `entity()` need none: the sending entity intercepts each message, and writes it to the store
 * together with its own new state.
 */
const NO_NODE = { entities: null };

/**
 * The address of an entity, as a target for `sendTo`.
 *
 * The message is stored in the same write as the sender's new state, and the receiver removes it
 * from its inbox in the same write as its own new state. So each message runs once, and the
 * messages from one sender to one receiver keep their order. Use the address only with `sendTo` and
 * only in entities, because events that are sent to it from anywhere else are dropped.
 *
 * After a crash, it can take up to 15 s until a node finds a waiting message. Messages wait while
 * their receiver is halted, or while no node serves its kind. If no node serves the kind,
 * `MESSAGES_WAIT` is reported once the messages have waited at least 10 s, and `chartmesh doctor`
 * names the kind. Messages between kinds in different stores need two nodes running at the same
 * time: one that serves the sender's store, and one that serves the receiver's kind.
 *
 * @throws InvalidArgumentError
 */
export function entity<TName extends KindName>(
  kind: TName,
  key: string,
): EntityAddress<EventOfKind<TName>> {
  checkKind(kind);
  if (typeof key !== 'string' || key === '') {
    const reason = `the key of an entity of ${preview(kind)} must be a non-empty string, got ${preview(key)}`;
    throw new InvalidArgumentError(reason, 'key');
  }
  return new EntityRef(NO_NODE, kind, key);
}

export interface AskEntityOptions {
  /**
   * After this time `onError` gets an `EntityError` with the reason `timeout`. The deadline is
   * stored, and survives crashes. The receiver may still run the event. Default: no timeout.
   */
  readonly timeoutMs?: number | undefined;
}

/** The arguments of an `askEntity` call, which are attached to its logic. */
export interface Asked extends AskEntityOptions {
  readonly kind: string;
  readonly type: string;
}

/**
 * The property under which `askEntity` attaches its arguments to the logic. It is a registered
 * symbol, because a machine may import a second copy of this package.
 */
const ASKED = Symbol.for('chartmesh.askEntity');

/**
 * Creates logic for `invoke` that sends one event to another entity and waits for the reply.
 * `onDone` gets the reply, and `onError` an `EntityError`. The receiver may still process the event
 * after a timeout, or after the machine has left the invoking state. In plain XState, outside an
 * entity, the invocation fails unless `provide` replaces this logic.
 *
 * If the receiver keeps the `replyTo` and finishes without a reply, `onDone` gets the receiver's
 * output. To start a workflow and await its end, use `runEntity`.
 *
 * Its input is `{ key, payload }`, and it sends `{ ...payload, type }`. The receiver gets that
 * event and the machine's `sendTo` events in the order in which they were sent. `onDone` gets
 * undefined if the receiver takes the event without a reply. `onError` gets an
 * `InvalidArgumentError` for an invalid `key` or `payload`, and after `timeoutMs` an error with
 * `delivered: 'maybe'`. A late reply is dropped. Without `onError` the caller halts, and the error
 * is kept until you `resolve` the request or deploy a machine that handles it.
 * `snapshot().questions` lists the pending requests.
 *
 * If the receiver passes the `replyTo` to another entity in a field that is not named `replyTo`,
 * the request stays pending until it gets a reply, or fails as `forgotten` if that entity is
 * deleted. The node warns if that entity drops the `replyTo` or finishes, even if a third one will
 * reply.
 *
 * @example
 * ```ts
 * import { askEntity } from 'chartmesh/machine';
 * import { setup } from 'xstate';
 *
 * export const order = setup({
 *   actors: { hold: askEntity('shows', 'hold', { timeoutMs: 60_000 }) },
 * }).createMachine({
 *   initial: 'reserving',
 *   states: {
 *     reserving: {
 *       invoke: {
 *         id: 'hold',
 *         src: 'hold',
 *         input: { key: 'gig', payload: { seats: 2 } },
 *         onDone: 'reserved',
 *       },
 *     },
 *     reserved: {},
 *   },
 * });
 * ```
 *
 * @throws InvalidArgumentError
 */
export function askEntity<TName extends KindName, TType extends EventOfKind<TName>['type']>(
  kind: TName,
  type: TType,
  options?: AskEntityOptions,
): PromiseActorLogic<
  Answer<EventOfKind<TName>, { readonly type: TType }>,
  { readonly key: string; readonly payload: Payload<EventOfKind<TName>, TType> }
>;
export function askEntity(kind: string, type: string, options?: AskEntityOptions): AnyActorLogic {
  checkKind(kind);
  if (typeof type !== 'string' || isInternalEvent(type)) {
    const reason = `askEntity() takes one of your own event types, got ${preview(type)}`;
    throw new InvalidArgumentError(reason, 'type');
  }
  const timeoutMs = timeoutIn(options);
  const logic = fromPromise(async ({ input }) => {
    const cause = new Error(
      'askEntity works only in an entity: elsewhere, replace it with machine.provide',
    );
    throw new EntityError(`${kind}/${fieldsOf(input).key}`, 'not_used', 'no', { cause });
  });
  return Object.assign({}, logic, { [ASKED]: { kind, type, timeoutMs } });
}

/** The arguments of the `askEntity` call that created this logic; undefined for other logic. */
export function askedBy(logic: AnyActorLogic): Asked | undefined {
  return Reflect.get(logic, ASKED);
}

function timeoutIn(options: AskEntityOptions = {}): number | undefined {
  if (typeof options !== 'object' || options === null) {
    const reason = `the options of askEntity must be an object, got ${preview(options)}`;
    throw new InvalidArgumentError(reason, 'options');
  }
  const unknown = unknownName(Object.keys(options), ['timeoutMs']);
  if (unknown) throw new InvalidArgumentError(unknown, 'options');
  const { timeoutMs } = options;
  if (timeoutMs === undefined || timeoutMs === Number.POSITIVE_INFINITY) return undefined;
  if (typeof timeoutMs === 'number' && timeoutMs > 0) return timeoutMs;
  const reason = `timeoutMs must be a positive number, got ${preview(timeoutMs)}`;
  throw new InvalidArgumentError(reason, 'timeoutMs');
}

/** Checks the name of a kind. @throws InvalidArgumentError */
export function checkKind(kind: unknown): void {
  if (typeof kind === 'string' && kind !== '' && !kind.includes('/')) return;
  const reason = `the name of a kind must be a non-empty string without a slash, got ${preview(kind)}`;
  throw new InvalidArgumentError(reason, 'kind');
}
