/** Scans JSON in linear time and without recursion, so that it is safe before `JSON.parse`. */

const NUMBER = /-?\d[\d.eE+-]*/y;

/** Yields the brackets, commas and numbers that are outside of strings. */
export function* tokensOf(json: string): Iterable<string> {
  for (let at = 0; at < json.length; at += 1) {
    const character = json.charAt(at);
    if (character === '"') {
      for (at += 1; at < json.length && json[at] !== '"'; at += 1) if (json[at] === '\\') at += 1;
    } else if ('[]{},'.includes(character)) {
      yield character;
    } else if ('-0123456789'.includes(character)) {
      NUMBER.lastIndex = at;
      const [number = character] = NUMBER.exec(json) ?? [];
      at += number.length - 1;
      yield number;
    }
  }
}
