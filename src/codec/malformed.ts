/** The bytes of a peer are no valid value. */
export class MalformedError extends Error {}
