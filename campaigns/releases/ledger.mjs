// A file to which all processes of a run append their notes. It gives the notes one order, and can
// be read while their author is blocked or after it has exited.
import { appendFileSync, readFileSync } from 'node:fs';

/** The id of a call whose caller has changed its input object after making the call. */
export const CHANGED_ID = -1;

export function writeNote(path, note) {
  appendFileSync(path, `${JSON.stringify(note)}\n`);
}

export function readNotes(path) {
  // The text after the last line break is empty, or a note that is being written.
  const lines = readFileSync(path, 'utf8').split('\n').slice(0, -1);
  return lines.map((line) => JSON.parse(line));
}
