/** The times and limits of `trackPresence` and of the rule `present`. */
export const PRESENCE = {
  /** A handler collects the changes of a key for this long, and sends one report. */
  gatherMs: 500,
  renewMs: 10_000,
  /** A lease outlasts one lost report. */
  leaseMs: 30_000,
  /** What the callers of an expired lease get, so that they can be reported after an outage. */
  extensionMs: 15_000,
  /** A caller whose streams have ended stays this long, which covers a reload. */
  graceMs: 5_000,
  /** A machine that ends a grace period this late has missed reports, and extends it once. */
  lateMs: 2_000,
  /** How long a page that polls or was cut off has to return. A hidden page polls every 15 s. */
  returnMs: 20_000,
  /** How long a stopping node waits for its last reports. */
  lastReportMs: 500,
  /** The callers in one report. Each is in the context twice. */
  maxCallers: 1_000,
  /** The keys of a kind that one handler reports to. Polls are not bounded by open streams. */
  maxKeys: 100_000,
} as const;
