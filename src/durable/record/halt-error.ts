/**
 * Lists and statistics read the column `halted` without the record, so they could not hide the
 * secrets that the error quotes. The column is therefore redacted, and the envelope keeps the whole
 * error for readers of the record.
 */

export interface HaltError {
  /** The value of the column. Earlier releases may change the column and keep the envelope. */
  readonly redacted: string;
  readonly whole: string;
}

/** The error that the column `halted` stands for. Null if the entity is not halted. */
export function wholeError(column: string | null, kept: HaltError | undefined): string | null {
  return kept?.redacted === column ? kept.whole : column;
}
