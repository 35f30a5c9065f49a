/**
 * Reads a field in a hot `for in` loop. On Node.js 24, a direct `record[name]` in such a loop
 * records only the shapes of unusual objects, such as those with integer keys. After one of those,
 * V8 compiles and discards the loop's function over and over.
 */
export function fieldAt(record: Readonly<Record<string, unknown>>, name: string): unknown {
  return record[name];
}
