/**
 * The parts of messages that code searches for. Do not reword them: most are read from the store or
 * from another node, so other releases must keep recognizing them.
 */

/** Ends the message of a node that refuses a request because its release does not support it. */
export const OLDER_RELEASE = 'its release may be older';

/** Begins the error of an unreadable record, which is stored without its error code. */
export const UNREADABLE_RECORD = 'The stored entity cannot be restored';

/** Precedes the list of differences between a record and its machine. */
export const INCOMPATIBLE_MACHINE = 'does not fit the machine';

/** Precedes the version in the error of a migration that has failed. */
export const FAILED_MIGRATION = 'the migration from version';

/** Follows the id of a node that has answered at the address of another node. */
export const WRONG_PEER = 'answers there';

/** Says that a machine has spawned logic by reference, and not by its name. */
export const UNNAMED_SPAWN = 'spawns logic that is not in setup';

/** Begins the stored error of an entity that stays halted after `resolve`. */
export const STILL_HALTED = 'The entity stays halted, because the outcome of ';

/** Precedes the original error in a message that begins with `STILL_HALTED`. */
export const ORIGINAL_HALT = ' It had halted with: ';

/** Begins the refusal to retry a failed job whose debounced key has moved on. */
export const SUPERSEDED = 'the failed job is superseded';

/** Ends the reply that a deleted entity sends to those that wait for it. */
export const REMOVED = 'was removed before it answered';
