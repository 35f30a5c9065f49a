import { preview } from '../errors.ts';
import { InvalidArgumentError } from './actors.ts';

/** Validates the option of `create` that entities and rooms share. */
export function checkIfExists(ifExists: unknown): void {
  if (ifExists === undefined || ifExists === 'keep' || ifExists === 'replaceFinished') return;
  const reason = `ifExists must be 'keep' or 'replaceFinished', got ${preview(ifExists)}`;
  throw new InvalidArgumentError(reason, 'ifExists');
}
