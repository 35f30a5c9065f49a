/** Recognises the errors that indicate a bug, and finds where the application has thrown them. */
import { applicationFrameOf } from '../errors/application-frame.ts';
import { shortened } from '../errors/short-text.ts';
import { fieldsOf } from '../fields.ts';

const BUILT_IN_ERRORS: readonly unknown[] = [
  'TypeError',
  'ReferenceError',
  'RangeError',
  'SyntaxError',
];

/** Whether JavaScript itself throws errors of this type for mistakes in a program. Never throws. */
export function isBug(error: unknown): boolean {
  try {
    return BUILT_IN_ERRORS.includes(fieldsOf(error).name);
  } catch {
    // The error is the application's own object, whose getters may throw.
    return false;
  }
}

/** The innermost stack frame outside Node.js, installed packages and chartmesh. Never throws. */
export function thrownLocationOf(error: unknown): string | undefined {
  const frame = applicationFrameOf(error);
  return frame === null ? undefined : shortened(frame);
}
