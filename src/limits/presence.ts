/**
 * The times and limits of presence, which tracks the users (callers) who are watching an entity or
 * a room. A `chartmesh/web` handler reports the callers for its rule `present`, and `trackPresence`
 * keeps each report in the machine under a lease that expires unless it is renewed.
 */
export const PRESENCE = {
  /**
   * A web handler collects the changes of one key's callers for this long, and then sends them in
   * one report.
   */
  gatherMs: 500,
  renewMs: 10_000,
  /** How long a report stays valid. That is long enough to survive the loss of one renewal. */
  leaseMs: 30_000,
  /**
   * An expired lease is extended once by this time, so that its callers stay present until they can
   * be reported again after an outage.
   */
  extensionMs: 15_000,
  /**
   * A caller whose streams have ended still counts as present for this long, which covers a reload
   * of the browser tab.
   */
  graceMs: 5_000,
  /**
   * If a machine handles the end of a caller's grace period at least this late, it has probably
   * missed reports, and extends that period once.
   */
  lateMs: 2_000,
  /**
   * How long a caller stays present after a poll, or after its stream has ended while the watched
   * state was unavailable. Its browser must connect again within this time. A hidden tab polls
   * every 15 s.
   */
  returnMs: 20_000,
  /** How long a stopping node waits for its last reports. */
  lastReportMs: 500,
  /** The most callers in one report. The machine's context stores each caller twice. */
  maxCallers: 1_000,
  /**
   * The most keys of one kind for which a web handler reports presence. The limit on open streams
   * does not bound this, because callers can also poll.
   */
  maxKeys: 100_000,
} as const;
