/**
 * Marks internal promise logic that needs no idempotency key, so that invoking it does not advance
 * the entity's counter. It is a registered symbol, because a kind may come from a second copy of
 * this package.
 */
export const KEYLESS = Symbol.for('chartmesh.keyless');
