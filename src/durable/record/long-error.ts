/**
 * Until 1.3.0 is gone: it reads no reply in pieces. So the error in the state of a failed sequence
 * is shortened for it, until the state fits into one message. The state contains the error twice:
 * in its context and in its output.
 */
import { fieldsOf } from '../../fields.ts';

/**
 * The number of characters to keep at each end of the error. If the error quotes the output of a
 * program, its start names the command, and its end often gives the cause.
 */
const KEPT_AT_EACH_END = 2_000;

/** Shortens the state in a reply, or the items of a `list`. Null if there is nothing to shorten. */
export function withShortErrors<TAnswer>(answer: TAnswer): TAnswer | null {
  const { state, value, isResult } = fieldsOf(answer);
  const shorter = withShortError(state);
  if (shorter) return { ...answer, state: shorter };
  const { items } = fieldsOf(value);
  if (!isResult || !Array.isArray(items) || !items.some(withShortError)) return null;
  const page = { ...fieldsOf(value), items: items.map((item) => withShortError(item) ?? item) };
  return { ...answer, value: page };
}

/**
 * Returns a copy of the state with its error shortened. Returns null unless this is the state of a
 * sequence that has failed with a long error.
 */
function withShortError<TState>(state: TState): TState | null {
  const { context, output } = fieldsOf(state);
  const { outcome, error } = fieldsOf(output);
  if (outcome !== 'failed' || typeof error !== 'string') return null;
  const isSequence = fieldsOf(fieldsOf(context).end).error === error;
  if (!isSequence || error.length <= 3 * KEPT_AT_EACH_END) return null;
  // Cut between words, since redaction would not recognize a part of a quoted secret.
  const head = error.slice(0, KEPT_AT_EACH_END).replace(/\S{1,200}$/, '');
  const tail = error.slice(-KEPT_AT_EACH_END).replace(/^\S{1,200}/, '');
  const omitted = (error.length - head.length - tail.length).toLocaleString('en');
  const text = `${head}… (${omitted} more characters, which result() delivers) …${tail}`;
  const end = { ...fieldsOf(output), error: text.toWellFormed() };
  return { ...state, context: { ...fieldsOf(context), end }, output: end };
}
