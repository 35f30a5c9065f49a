export const LAST_FIXED_SEED: number;
export function versionSeeds(count: number, version?: string): [first: number, last: number];
