/**
 * A test that repeats itself for many seeds, sizes or releases runs only a few of those cases in
 * `npm test` and in the ordinary gate. `CHARTMESH_CASES=all` or `few` overrides that.
 */
export const runsAllCases = process.env.CHARTMESH_CASES !== 'few';

export function allOrFew<T>(all: T, few: T): T {
  return runsAllCases ? all : few;
}
