/**
 * The limits of `chartmesh/client`. They are separate from the server's limits, because bundlers
 * would otherwise include several server tables in every page. They are single constants, which are
 * imported with `import * as CLIENT`, so that a bundler can leave out their names.
 */

/** Default timeout of an event, including retries. Longer than a takeover after a crash. */
export const timeoutMs = 30_000;
/** Timeout of a single HTTP request. Longer than the handler's `askMs`. */
export const attemptMs = 15_000;
/** Backoff after the first failure. It doubles with each further failure. */
export const minPauseMs = 250;
/** Backoff cap: a page reconnects within this time after the server is back. */
export const maxPauseMs = 5_000;
/** Lower backoff cap for events: a user is waiting, and the retries end at `timeoutMs`. */
export const maxEventPauseMs = 1_000;
/** Pending events per entity. More than this indicates a loop in the page. */
export const maxPending = 1_000;
/** A request revokes at most this many abandoned events, as each costs the server a receipt. */
export const maxAbandoned = 16;
/** An event is not sent after it has waited this share of `timeoutMs` for earlier events. */
export const waitShare = 0.99;
/** Streams across all tabs. HTTP/1.1 allows six connections; two stay free for other requests. */
export const slots = 4;
/** Hidden tabs leave this many of those streams to visible tabs. */
export const visibleSlots = 2;
/**
 * A stream that stalls this long before or during its first frames is assumed to be buffered by a
 * proxy. If not even its headers have arrived, a probe first rules out a slow server.
 */
export const helloMs = 4_000;
/** How long the client falls back to polling before it tries a stream again. */
export const pollInsteadMs = 60_000;
/** Polling interval of a visible page. */
export const pollMs = 2_000;
/** Polling interval of a hidden page, from the start of one poll to the start of the next. */
export const hiddenPollMs = 15_000;
/**
 * A hidden page repeats a poll that has received no data for this long. The timeout is short
 * because the server counts a user as present for only 5 s after their stream has ended, and the
 * first poll must arrive within that time.
 */
export const hiddenSilenceMs = 3_000;
/**
 * Delay before the first poll of a page that has just been hidden. A tab is also hidden just
 * before it closes, and an immediate poll would make the server keep counting its user as
 * present.
 */
export const firstHiddenPollMs = 900;
/** Batching window: the components of one render subscribe within it and share a request. */
export const gatherMs = 10;
/**
 * After this many consecutive requests were restarted before their initial states arrived, the
 * next restart waits for those states. Otherwise a page that keeps adding entities would never
 * get a state.
 */
export const maxUnfinished = 3;
/** A component that subscribes again within this time needs no new request. */
export const lingerMs = 1_000;
/**
 * If a stream has not delivered the state from a reply within this time, it may have skipped it,
 * and the client refreshes.
 */
export const confirmMs = 2_000;
/**
 * Smaller changes of the server's clock offset are network jitter, and countdowns ignore them.
 */
export const clockSlackMs = 1_000;
/**
 * How many states from recent responses a page keeps for one entity, as bases for patches. It
 * needs one for each server process behind the proxy.
 */
export const maxAnswers = 8;
/** The most searches for items that have moved within one array, since each scans the array. */
export const maxSearches = 256;
