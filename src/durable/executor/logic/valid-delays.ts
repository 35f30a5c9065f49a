/** Refuses the delays that XState would fire at once, because they are not a number. */
import { InvalidArgumentError } from '../../../errors/actors.ts';
import { preview } from '../../../errors.ts';
import { fieldsOf } from '../../../fields.ts';
import { afterIn, isAfter } from '../../../xstate/ids.ts';

/** Negative and infinite delays are valid: a deadline may have passed, or may not exist. */
export function isValidDelay(delay: unknown): delay is number {
  return typeof delay === 'number' && !Number.isNaN(delay);
}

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
    const known = names();
    const name = afterIn(id, known).delay;
    const subject = `the delay '${name}' of '${machine}'`;
    if (known.includes(name)) throw invalidDelay(subject, delay);
    throw new InvalidArgumentError(`${subject} is not in setup({ delays })`, 'delay');
  }
  if (delay === undefined || delay === null) return;
  throw invalidDelay(`the delay of ${preview(fieldsOf(event).type)} in '${machine}'`, delay);
}

export function invalidDelay(subject: string, delay: unknown): InvalidArgumentError {
  const reason = `${subject} must be a number of milliseconds, got ${preview(delay)}`;
  return new InvalidArgumentError(reason, 'delay');
}
