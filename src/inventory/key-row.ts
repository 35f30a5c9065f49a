/** A key of a queue, as operators see it. The console's browser code imports this type too. */
export interface KeyRow {
  readonly key: string;
  /** Null if the key is not stored, as before its first turn. */
  readonly state: string | null;
  readonly since: number | null;
  readonly halted: string | null;
  /** Why the key's work is not running, as a clause, if its node knows. */
  readonly held: string | null;
  /** The next three fields are those of the key's context, with the error redacted. */
  readonly settings: {
    readonly perKey?: number | undefined;
    readonly keyRate?: { readonly count: number; readonly perMs: number } | undefined;
  };
  readonly failure: {
    readonly item: string;
    readonly attempts: number;
    readonly error: string;
  } | null;
  readonly retryAt: number;
  /** The number of unfinished items, and whether there are more than were counted. */
  readonly count: number;
  readonly isCapped: boolean;
  readonly oldestAt: number | null;
  /** Explains a key that the application has not chosen. */
  readonly note: string | null;
}
