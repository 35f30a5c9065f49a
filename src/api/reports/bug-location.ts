/**
 * Finds the location in the application's code at which a built-in error, such as a TypeError, was
 * thrown. The messages of such errors do not say where the bug is.
 */
import { fieldsOf } from '../../fields.ts';

const BUILT_IN_ERRORS: readonly unknown[] = [
  'TypeError',
  'ReferenceError',
  'RangeError',
  'SyntaxError',
];
const FRAME = /^ +at (.{1,500}:\d+:\d+\)?)$/gm;
const LIBRARY = /\bnode:|[/\\]node_modules[/\\]/;

/** The innermost stack frame outside Node.js and installed packages, if `error` is such a bug. */
export function bugLocationOf(error: unknown): string | undefined {
  const { name, message, stack } = fieldsOf(error);
  if (!BUILT_IN_ERRORS.includes(name) || typeof stack !== 'string') return undefined;
  // The stack begins with the message, which may quote users' text that looks like a frame.
  const frames = stack.replace(String(message), '').matchAll(FRAME);
  return Array.from(frames, ([, frame = '']) => frame).find((frame) => !LIBRARY.test(frame));
}
