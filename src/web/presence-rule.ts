/** Refuses the rules and machines with which presence would be lost or could be forged. */
import type { AnyStateMachine } from 'xstate';
import { InvalidWebOptionError } from '../errors/web.ts';
import { preview } from '../errors.ts';
import { fieldsOf } from '../fields.ts';
import { PRESENCE_EVENT, tracksPresence } from '../sharding/live/presence-event.ts';
import { covers, statesOf, takes } from '../xstate/machines.ts';

/** Checks the machine of a kind with the rule `present`. @throws InvalidWebOptionError */
export function checkTracking(machine: AnyStateMachine): void {
  if (!tracksPresence(machine)) {
    throw new InvalidWebOptionError(
      '`present` needs `on: { presence: { actions: trackPresence() } }` at the root of the machine, without a guard',
    );
  }
  for (const [, state] of statesOf(machine.root)) {
    if (!takes(state, PRESENCE_EVENT) || tracksPresence(machine, state)) continue;
    throw new InvalidWebOptionError(
      `the state ${preview(state.id)} would take the event \`presence\` before trackPresence(): give it \`presence: { actions: trackPresence() }\` too`,
    );
  }
  // A computed context is checked by `trackPresence` itself.
  const { context } = machine.config;
  if (typeof context !== 'function' && !Array.isArray(fieldsOf(context).online)) {
    throw new InvalidWebOptionError('`present` needs `online: []` in the context of the machine');
  }
}

/**
 * Refuses to expose the events of `trackPresence` to clients, who could otherwise forge presence.
 * This applies even without the rule `present`, because another handler of the kind may have it.
 *
 * @throws InvalidWebOptionError
 */
export function checkNotForgeable(machine: AnyStateMachine, events: readonly string[]): void {
  const type = events.find((each) => each === PRESENCE_EVENT || covers('viewer.*', each));
  if (type === undefined || !tracksPresence(machine)) return;
  throw new InvalidWebOptionError(
    `the event ${preview(type)} cannot be exposed: \`presence\` and \`viewer.*\` belong to trackPresence()`,
  );
}
