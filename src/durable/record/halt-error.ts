/**
 * The error of a halted entity is stored twice if it quotes a secret. The column `halted` holds a
 * redacted copy, because lists and statistics read that column without the record, and so could not
 * recognise the secrets. The envelope keeps the whole error for readers of the record.
 */

export interface HaltError {
  /**
   * The value that was written to the column `halted`. An earlier release may have changed that
   * column and kept the envelope, so `whole` is valid only while the two are equal.
   */
  readonly redacted: string;
  readonly whole: string;
}

/** The error that the column `halted` stands for. Null if the entity is not halted. */
export function wholeError(column: string | null, kept: HaltError | undefined): string | null {
  return kept?.redacted === column ? kept.whole : column;
}
