/** Shortens the error of a failed sequence, whose state has it twice, to fit a message. */
import { fieldsOf } from '../../fields.ts';

/** A program's output names the command at its start, and often the cause at its end. */
const KEPT_AT_EACH_END = 2_000;

/** Null unless this is the state of a sequence that has failed with a long error. */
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
