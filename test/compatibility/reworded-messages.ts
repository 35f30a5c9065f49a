/**
 * The parts of messages that the previous release's tests expect, and that have since been
 * reworded. Each pair has the old and the new wording, as it appears in the source of a test. Empty
 * this list after a release.
 */
const REWORDED: readonly (readonly [string, string])[] = [
  ['  connected for', '  connected  up for'],
  ['chartmesh forgetAfterMs has', 'chartmesh forgetAfterMs or forgetSoonerMs has'],
];

/**
 * Makes the source of a released test expect today's wording. Unlike an exemption, this keeps all
 * other checks of the test.
 */
export function withTodaysWording(source: string): string {
  // A long message is split into several literals, which must be joined before a part can match.
  let result = source.replace(/' \+\n\s*'/g, '');
  for (const [old, today] of REWORDED) {
    result = result.replaceAll(old, today.replaceAll("'", "\\'"));
  }
  return result;
}
