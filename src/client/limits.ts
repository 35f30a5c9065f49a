/**
 * The limits of `chartmesh/client`. They stand apart from the limits of servers, since bundlers
 * would put several tables of those into each page.
 */
export const CLIENT = {
  /** Until an event gives up. Longer than the takeover of an entity after a crash. */
  timeoutMs: 30_000,
  /** One request without an answer. Longer than `askMs` of the handler. */
  attemptMs: 15_000,
  /** The pause after a first failure. It doubles with each further one. */
  minPauseMs: 250,
  /** A page finds a server that is back within this time. */
  maxPauseMs: 5_000,
  /** The same for an event: somebody waits for it, and its repetitions end with `timeoutMs`. */
  maxEventPauseMs: 1_000,
  /** Events of one entity without an outcome. More are a loop in the page. */
  maxPending: 1_000,
  /** An event is not sent after it has waited this share of `timeoutMs` for earlier events. */
  waitShare: 0.99,
  /** Streams of all tabs. HTTP/1.1 gives them six connections; two stay free for other requests. */
  slots: 4,
  /** A stream that stops for so long before or inside its first frames is held back by a proxy. */
  helloMs: 4_000,
  /** The client then polls for this time, before it tries a stream again. */
  pollInsteadMs: 60_000,
  /** Between two polls of a visible page. */
  pollMs: 2_000,
  /** Between two polls of a hidden page, which nobody looks at. */
  hiddenPollMs: 15_000,
  /** The components of one render subscribe within this time, and share a request. */
  gatherMs: 10,
  /**
   * After so many requests in a row without first states, the next one waits for those of the last.
   */
  maxUnfinished: 3,
  /** A component that subscribes again within this time needs no new request. */
  lingerMs: 1_000,
  /** A stream that has not told the state of an answer after this time may have skipped it. */
  confirmMs: 2_000,
  /** A smaller change of the server's time is the delay of the network: countdowns ignore it. */
  clockSlackMs: 1_000,
} as const;
