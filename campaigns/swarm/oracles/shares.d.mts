/** Reads the `plan` and the `diary` of a world, and reports broken rules to its `find`. */
export function judgeShares(world: object): void;
