/** Makes text from untrusted users, such as keys, safe to show in a suggested command line. */

const DIRECTION_MARKS = /\p{Bidi_Control}/gu;
const codeOf = (mark: string) => `\\u${mark.charCodeAt(0).toString(16).padStart(4, '0')}`;

/** Direction marks would reverse the text around them, and make two keys look alike. */
export const escapeDirectionMarks = (text: string): string => text.replace(DIRECTION_MARKS, codeOf);

/** Quotes a word for a POSIX shell, so that it does not run as a command when it is pasted. */
export function quoted(word: string): string {
  if (/^[\w@:./-]+$/.test(word)) return word;
  // Direction marks are shown as escapes, which bash and zsh read in `$'...'`.
  const escaped = (mark: string) => `'$'${codeOf(mark)}''`;
  return `'${word.replaceAll("'", "'\\''").replace(DIRECTION_MARKS, escaped)}'`;
}
