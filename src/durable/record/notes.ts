/**
 * Notes record what has happened to an entity between two transitions: halts, and calls of `retry`
 * and `resolve`. They are not history entries of their own, so sequence numbers have no gaps, and
 * feeds see nothing new. They are stored with the entity's record until they are attached to its
 * next history entry.
 */

import { MAX_NOTES } from '../../limits/notes.ts';

type NoteOf<TTime> = { readonly at: TTime } & (
  | {
      readonly type: 'halted';
      /** The error's message and causes, shortened and with secrets redacted. */
      readonly error: string;
    }
  | { readonly type: 'retried'; readonly by: string | null }
  | {
      readonly type: 'resolved';
      readonly by: string | null;
      /** The name or path that was passed to `resolve`. */
      readonly step: string;
      /** Set if the step was ended with an error. */
      readonly error?: string;
    }
);

/**
 * A halt of an entity, or a call of `retry` or `resolve`. `by` is the value of the option `by` in
 * that call.
 */
export type HistoryNote = NoteOf<Date>;

/** A note with its time in milliseconds since 1970. */
export type StoredNote = NoteOf<number>;

export function withNotes(
  stored: readonly StoredNote[] = [],
  added: readonly StoredNote[],
): readonly StoredNote[] {
  return [...stored, ...added].slice(-MAX_NOTES);
}

export function historyNoteOf(note: StoredNote): HistoryNote {
  return { ...note, at: new Date(note.at) };
}
