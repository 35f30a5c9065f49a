import { CONFIRMED } from '../../../src/durable/admin.ts';

export const atMostOnce = true;
export const forever = () => new Promise<never>(() => {});
export const fails = (fields: object) => () =>
  Promise.reject(Object.assign(new Error('504'), fields));
/**
 * The `retry` option with which an operator confirms that the calls shown in this snapshot may be
 * repeated.
 */
export const confirming = (state?: { steps?: unknown }) => ({ [CONFIRMED]: state?.steps });
export const INTERRUPTED = /Attempt 1 .* was interrupted before its result was stored/;
