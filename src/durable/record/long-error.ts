/**
 * Shortens the error in the state of a failed sequence, so that the state fits into a message
 * between nodes. The state contains the error twice: in its context and in its output.
 */
import { fieldsOf } from '../../fields.ts';

/**
 * The number of characters to keep at each end of the error. If the error quotes the output of a
 * program, its start names the command, and its end often gives the cause.
 */
const KEPT_AT_EACH_END = 2_000;

/**
 * Returns a copy of the state with its error shortened. Returns null unless this is the state of a
 * sequence that has failed with a long error.
 */
export function withShortError<TState>(state: TState): TState | null {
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
