/**
 * The constants that `trackPresence` shares with rooms that have `ifThrows: 'keep'`. This module is
 * also loaded in browsers.
 */

/** The id of the delay that expires leases, and so lets callers leave. */
export const PRESENCE_DELAY = 'chartmesh.presence';

/**
 * Marks an actor system in which each `viewer.left` gets a transition of its own, so that it can
 * fail alone. It is a registered symbol, because a machine may import another copy of chartmesh.
 */
export const SEPARATES_DEPARTURES = Symbol.for('chartmesh.separatesDepartures');
