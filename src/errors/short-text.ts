import { types } from 'node:util';
import { preview } from '../errors.ts';
import {
  explainedText,
  safely,
  stringOf,
  wholeNestedText,
  withNestedText,
} from './explained-text.ts';

export { explainedText, shortened } from './explained-text.ts';

/** `instanceof` fails for errors of another realm, such as a test file of Jest. */
export const isError = (value: unknown): value is Error =>
  value instanceof Error || types.isNativeError(value);

/** Describes a thrown value in a short string. Never throws, even if a getter does. */
export function textOf(thrown: unknown): string {
  return safely(() => stringOf(thrown));
}

/** Like `textOf`, but hides secrets first, because shortening could cut one of them in two. */
export function redactedTextOf(thrown: unknown, hide: (text: string) => string): string {
  return safely(() => hide(stringOf(thrown)));
}

/** Like `redactedTextOf`, but without the error's name. */
export function thrownText(thrown: unknown, hide = (text: string) => text): string {
  return safely(() =>
    hide(isError(thrown) ? withNestedText(thrown.message, thrown) : stringOf(thrown)),
  );
}

/** Describes only the errors inside an `AggregateError` or a `SuppressedError`. */
export function nestedText(thrown: unknown): string {
  return safely(() => wholeNestedText(thrown));
}

/** Like `explainedText`, but begins with the error's name. */
export function namedText(thrown: unknown, hide: (text: string) => string): string {
  return safely(() => explainedText(thrown, isError(thrown) ? thrown.name : '', hide));
}

/** Appends the offending value, if any, to the description of a broken rule. */
export function withGiven(rule: string, given: readonly unknown[]): string {
  return given.length === 0 ? rule : `${rule}, got ${preview(given[0])}`;
}
