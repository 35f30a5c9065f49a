/** Finds the mistake in invalid JSON. `JSON.parse` names a position only for some mistakes. */

/** The position of the first character that no valid JSON could have, as `line 3, column 7`. */
export function positionOfMistake(json: string): string {
  let [good, bad] = [0, json.length + 1];
  while (bad - good > 1) {
    const middle = Math.floor((good + bad) / 2);
    if (isBeginning(json.slice(0, middle))) good = middle;
    else bad = middle;
  }
  const lines = json.slice(0, good).split('\n');
  return `line ${lines.length}, column ${(lines.at(-1) ?? '').length + 1}`;
}

/** Whether the text is valid JSON, or only ends too early. */
function isBeginning(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch (error) {
    const { message } = error as SyntaxError;
    const [, position] = /JSON at position (\d+)(?: \(.*\))?$/.exec(message) ?? [];
    return message.startsWith('Unexpected end') || Number(position) >= text.length;
  }
}
