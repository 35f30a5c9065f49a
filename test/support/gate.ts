/** What differs between `npm test` and the gate. */

/**
 * Chooses how many random cases a test has. `npm test` has few, and the step `cases` of
 * `.ci/run --full` repeats each file that calls this function with all of them.
 */
export function inGate<T>(full: T, short: T): T {
  return process.env.CHARTMESH_GATE === undefined ? short : full;
}
