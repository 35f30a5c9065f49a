/**
 * Runs the access rules for an event, and records which parts of the state they read. The entity
 * accepts the event only if those parts are still unchanged. So an event cannot run after the
 * caller has lost the permission, and changes to other parts of the state cause no conflict.
 */

import type { StateValue } from 'xstate';
import { copyOf } from '../codec/copy.ts';
import type { Seen } from '../durable/live.ts';
import { fieldsOf } from '../fields.ts';
import type { Expected } from '../sharding/live/expectation.ts';
import type { Caller } from './caller.ts';
import type { Exposure } from './expose.ts';
import { quickContext } from './own-context.ts';

export type Decision = Expected | 'missing' | 'forbidden';

interface Asked {
  readonly caller: Caller;
  readonly key: string;
  readonly event: object;
}

export function decide(
  { mayRead, maySend, mayBegin }: Exposure,
  asked: Asked,
  seen: Seen | null,
): Decision {
  // Give each rule a copy of the event, so that a rule which mutates it, as by sorting an array,
  // cannot change what the machine gets.
  const ownAsked = () => ({ ...asked, event: copyOf(asked.event) });
  if (seen === null) return mayBegin(ownAsked()) ? { life: null } : 'missing';
  const context = fieldsOf(seen.state.context);
  const fields = new Map<string, unknown>();
  const others: { value?: StateValue; wholeContext?: unknown } = {};
  const note = (own: object, name?: string | symbol) => {
    // If the rule lists the fields, or reads a name such as `__proto__` that a message between
    // nodes cannot carry, the whole context must stay unchanged.
    if (name === undefined || name in Object.prototype) others.wholeContext = context;
    else if (typeof name === 'string') fields.set(name, context[name]);
    return own;
  };
  const facts = () => ({
    ...ownAsked(),
    context: new Proxy(fieldsOf(quickContext(context)), {
      get: (own, name) => Reflect.get(note(own, name), name),
      has: (own, name) => name in note(own, name),
      getOwnPropertyDescriptor: (own, name) =>
        Reflect.getOwnPropertyDescriptor(note(own, name), name),
      ownKeys: (own) => Reflect.ownKeys(note(own)),
    }),
    get value() {
      others.value = seen.state.value as StateValue;
      return others.value;
    },
  });
  if (!mayRead(facts())) return 'missing';
  if (!maySend(facts())) return 'forbidden';
  return { life: seen.life, version: seen.version, context: Object.fromEntries(fields), ...others };
}

/**
 * Runs the rules on a state that this process already has, which saves a read. That state may be
 * outdated, so it can only allow an event: the owner still checks what the rules have read. For a
 * denial or an error this returns undefined, and the rules must run again on a fresh state.
 */
export function allowedWithoutRead(exposure: Exposure, asked: Asked): Expected | undefined {
  const { live } = exposure;
  const seen = live.localState?.(asked.key);
  if (!seen || seen.version !== live.version) return undefined;
  try {
    const decision = decide(exposure, asked, seen);
    return typeof decision === 'string' ? undefined : decision;
  } catch {
    return undefined;
  }
}

/** The parts of the state that the rules have read, for the log. */
export function partsOf({ context = {}, value, wholeContext }: Exclude<Decision, string>): string {
  if (wholeContext !== undefined) return 'the whole context';
  const fields = Object.keys(context).map((name) => `context.${name}`);
  return [...fields, ...(value === undefined ? [] : ['value'])].join(', ');
}
