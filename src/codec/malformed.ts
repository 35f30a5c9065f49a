/** Thrown when received bytes are not a valid value. */
export class MalformedError extends Error {}
