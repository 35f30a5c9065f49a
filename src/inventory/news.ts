/** An event of a node, as the console and the commands show it. */
export interface NewsItem {
  /** When the event happened, in milliseconds since 1970. */
  readonly at: number;
  /** The event's type in `events$`. */
  readonly type: string;
  /** The node, address, seed, entity or store that the event is about. */
  readonly about: string | null;
  /** The event's message, as the log has it. */
  readonly text: string;
  /** How often the event has occurred. Only the latest of equal events is kept. */
  readonly times: number;
}

export interface NewsSource {
  /** Returns the recent events, newest first. */
  latest(): readonly NewsItem[];
}
