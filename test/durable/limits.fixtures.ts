import { type LimitOptions, limit } from '../../src/machine.ts';
import { tenantOf } from './permits/provider.ts';

export const limited = (options: LimitOptions) => () => ({
  limit: limit('mail', options),
  group: tenantOf,
});
export const RATE = { count: 20, perMs: 1_000 };
