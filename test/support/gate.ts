/** What differs between `npm test` and the full CI run (the gate). */

/**
 * Chooses how many random cases a test has. `npm test` has few, and `.ci/run --full` has all.
 */
export function inGate<T>(full: T, short: T): T {
  return process.env.CHARTMESH_GATE ? full : short;
}
