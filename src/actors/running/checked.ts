import { isPlainPrototype } from '../../codec/realm.ts';
import { fieldsOf } from '../../fields.ts';
import type { ActorHost, LocalActor } from '../association/actor-table.ts';
import { ReplyTo } from '../association/reply-to.ts';
import { Ref } from '../refs/ref.ts';
import type { Launch } from './launch.ts';
import { type Checked, check, type StandardSchema } from './standard-schema.ts';

/** Adds a schema, if any, to a launch. `passes` exempts messages such as events of monitors. */
export function checked(
  launch: Launch,
  schema: StandardSchema | null,
  passes: (message: unknown) => boolean = () => false,
): Launch {
  if (schema === null) return launch;
  return (host, ready) => {
    launch(host, (localActor) => ready(checkedActor(localActor, schema, passes, host)));
  };
}

/** Wraps an actor, so that it receives only valid messages, as the schema outputs them. */
function checkedActor(
  localActor: LocalActor,
  schema: StandardSchema,
  passes: (message: unknown) => boolean,
  host: ActorHost,
): LocalActor {
  return {
    isSerial: localActor.isSerial === true,
    receive: (message, from) => {
      if (passes(message)) return localActor.receive(message, from);
      const replyTo = replyToOf(message);
      const result = replyTo ? checkPassedOn(schema, message, replyTo) : check(schema, message);
      if (result.ok) localActor.receive(result.value, from);
      else host.deadLetter('invalid', message, from, new TypeError(result.problem));
    },
    receiveAsk: (message, replyTo, from) => {
      const result = check(schema, message);
      if (result.ok) localActor.receiveAsk(ownCopy(result.value), replyTo, from);
      else replyTo.fail('invalid', 'no', new TypeError(result.problem));
    },
    snapshot: () => localActor.snapshot(),
    observe: (changed) => localActor.observe?.(changed) ?? (() => {}),
    stop: (error) => localActor.stop(error),
    isWaiting: () => localActor.isWaiting?.() === true,
    mailboxLength: () => localActor.mailboxLength?.() ?? 0,
    unfinishedSends: () => localActor.unfinishedSends?.() ?? 0,
    markSends: () => localActor.markSends?.(),
    settled: async () => localActor.settled?.(),
  };
}

/** Validates a forwarded ask. It has a `replyTo` field, which a strict schema would reject. */
function checkPassedOn(schema: StandardSchema, message: unknown, replyTo: object): Checked {
  const whole = check(schema, message);
  const { replyTo: _, ...others } = fieldsOf(message);
  const result = whole.ok ? whole : check(schema, others);
  if (!result.ok) return whole;
  const value = ownCopy(result.value);
  const isBare = typeof value === 'object' && value !== null && !('replyTo' in value);
  if (isBare) Object.assign(value, { replyTo });
  return { ok: true, value };
}

function replyToOf(message: unknown): object | null {
  if (typeof message !== 'object' || message === null || !('replyTo' in message)) return null;
  const { replyTo } = message;
  return replyTo instanceof ReplyTo || replyTo instanceof Ref ? replyTo : null;
}

/** Copies a plain object to add `replyTo`: a schema may return a frozen or shared object. */
function ownCopy(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  return isPlainPrototype(Object.getPrototypeOf(value)) ? { ...value } : value;
}
