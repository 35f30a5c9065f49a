/** "Did you mean" suggestions for errors about unknown option names. */
import { preview } from '../errors.ts';

/** Describes the first unknown name and suggests the likely one. Null if all names are known. */
export function unknownName(
  names: readonly string[],
  known: readonly string[],
  kind = 'option',
): string | null {
  const unknown = names.find((name) => !known.includes(name));
  return unknown === undefined
    ? null
    : `unknown ${kind} ${preview(unknown)}; ${adviceFor(unknown, known)}`;
}

/** Suggests the known name closest to `unknown`, or lists all known names if none is close. */
export function adviceFor(unknown: string, known: readonly string[]): string {
  const meant = nearest(unknown, known);
  return meant === null ? `known are ${known.join(', ')}` : `did you mean "${meant}"?`;
}

/** Returns the closest candidate, or null if it differs by more than a typo. */
export function nearest(word: string, candidates: readonly string[]): string | null {
  const lower = word.toLowerCase();
  let best: string | null = null;
  let bestChanges = Math.max(1, Math.floor(word.length / 3)) + 1;
  for (const candidate of candidates) {
    const changes = editDistance(lower, candidate.toLowerCase());
    if (changes < bestChanges) {
      best = candidate;
      bestChanges = changes;
    }
  }
  return best;
}

/** Like `nearest`, but also recognizes swapped letters in a short word. */
export function mistyped(word: string, candidates: readonly string[]): string | null {
  const lettersOf = (text: string) => [...text].sort().join('');
  const letters = lettersOf(word);
  return (
    nearest(word, candidates) ?? candidates.find((each) => lettersOf(each) === letters) ?? null
  );
}

/** The Levenshtein distance: insertions, deletions and replacements between two words. */
function editDistance(from: string, to: string): number {
  let row = Array.from({ length: to.length + 1 }, (_, column) => column);
  for (let line = 1; line <= from.length; line++) {
    const next = [line];
    for (let column = 1; column <= to.length; column++) {
      const replaced = cell(row, column - 1) + (from[line - 1] === to[column - 1] ? 0 : 1);
      next.push(Math.min(replaced, cell(row, column) + 1, cell(next, column - 1) + 1));
    }
    row = next;
  }
  return cell(row, to.length);
}

function cell(row: readonly number[], column: number): number {
  return row[column] ?? Number.POSITIVE_INFINITY;
}
