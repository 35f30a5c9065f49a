import { types } from 'node:util';
import { cut, preview } from '../errors.ts';

/** An error may hold a text of any length, which must not travel to another node as a whole. */
const MAX_LENGTH = 1_000;

/** `instanceof` fails for errors of another realm, such as a test file of Jest. */
export const isError = (value: unknown): value is Error =>
  value instanceof Error || types.isNativeError(value);

/** The text in at most `maxLength` characters and an ellipsis, as well-formed Unicode. */
export function shortened(text: string, maxLength = MAX_LENGTH): string {
  return cut(text, maxLength).toWellFormed();
}

/** The thrown value as a short text. Never throws, not even for a throwing getter. */
export function textOf(thrown: unknown): string {
  return safely(() => String(thrown));
}

/** The same without the name of an error. */
export function thrownText(thrown: unknown): string {
  return safely(() => (isError(thrown) ? thrown.message : String(thrown)));
}

/** Adds the value behind a broken rule, if any. */
export function withGiven(rule: string, given: readonly unknown[]): string {
  return given.length === 0 ? rule : `${rule}, got ${preview(given[0])}`;
}

function safely(read: () => string): string {
  try {
    return shortened(read());
  } catch {
    return 'something without a text was thrown';
  }
}
