/** Refuses the delays that XState would fire at once, because they are not a number. */
import { InvalidArgumentError } from '../../../errors/actors.ts';
import { preview } from '../../../errors.ts';
import { fieldsOf } from '../../../fields.ts';
import { isValidDelay } from '../../../xstate/actions.ts';
import { afterIn, isAfter } from '../../../xstate/ids.ts';

/**
 * Checks the resolved parameters of a `raise` or `sendTo`. XState implements `after` as a `raise`.
 * `names` are the delays of the machine's `setup`.
 *
 * @throws InvalidArgumentError
 */
export function checkDelay(params: unknown, machine: string, names: () => readonly string[]): void {
  const { delay, id, event } = fieldsOf(params);
  if (isValidDelay(delay)) return;
  if (typeof id === 'string' && isAfter(id)) {
    throw invalidDelay(`the delay '${afterIn(id, names()).delay}' of '${machine}'`, delay);
  }
  if (delay === undefined || delay === null) return;
  throw invalidDelay(`the delay of ${preview(fieldsOf(event).type)} in '${machine}'`, delay);
}

export function invalidDelay(subject: string, delay: unknown): InvalidArgumentError {
  const reason = `${subject} must be a number of milliseconds, got ${preview(delay)}`;
  return new InvalidArgumentError(reason, 'delay');
}
