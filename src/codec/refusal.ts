import { FIXED } from '../limits.ts';

/**
 * Thrown for a value that cannot be serialized. `payload-fault.ts` finds the path and the reason.
 */
export const REFUSED = Symbol('refused');

/** The highest number of nested containers in one message. */
export const MAX_PAYLOAD_DEPTH = FIXED.maxDecodeDepth - 2;

/** The number of nested causes of an error. Further causes are left out. */
export const MAX_CAUSES = 8;
