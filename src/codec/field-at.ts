/**
 * Reads a field in a hot `for in` loop. A direct `record[name]` in such a loop records only the
 * shapes of unusual objects, such as those with integer keys. After one of those, V8 compiles and
 * discards the loop's function over and over, which makes it up to four times slower on Node.js 26.
 */
export function fieldAt(record: Readonly<Record<string, unknown>>, name: string): unknown {
  return record[name];
}
