const CONTROLS = /[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu;

/**
 * Escapes control characters and direction marks, so that users' keys and errors can neither forge
 * log lines nor control a terminal. A line of JSON keeps its value.
 */
export function singleLine(text: string): string {
  return text.replace(CONTROLS, escaped);
}

function escaped(sign: string): string {
  return sign === '\n' ? '\\n' : `\\u${sign.charCodeAt(0).toString(16).padStart(4, '0')}`;
}
