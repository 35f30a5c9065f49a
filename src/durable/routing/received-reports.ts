/**
 * Rebuilds the live progress reports of an entity's steps from the patches that its node sends
 * during one long poll. `service/report-sender.ts` is the sending side.
 */
import { type Patch, patched } from '../../codec/patch.ts';
import { isPlain } from '../../fields.ts';
import type { LiveReport } from '../machine/live-reports.ts';

/**
 * `patch` changes the list of `LiveReport`s, which belongs to the stored state with this `tag`.
 * `index` counts the notices of a poll. The one with index 0 has the whole list.
 */
export type ReportNotice = readonly [tag: number | null, index: number, patch: Patch];

export const NO_REPORTS: readonly LiveReport[] = [];

export class ReceivedReports {
  #tag: unknown;
  #count = 0;
  #reports = NO_REPORTS;

  /**
   * Applies a notice. Returns false if an earlier notice was lost, in which case the caller must
   * start a new poll.
   */
  take(notice: unknown): boolean {
    const [tag, index, patch]: readonly unknown[] = Array.isArray(notice) ? notice : [];
    if (typeof index !== 'number') return true;
    // A poll that is sent again, as after a reconnect, counts from 0 again.
    if (index !== 0 && index !== this.#count) return false;
    const reports = patched(this.#reports, patch);
    this.#reports = Array.isArray(reports) && reports.every(isReport) ? reports : NO_REPORTS;
    this.#count = index + 1;
    this.#tag = tag;
    return true;
  }

  /** The reports of the state with this tag. Undefined if the last notice was for another state. */
  of(tag: number | null): readonly LiveReport[] | undefined {
    return tag === this.#tag ? this.#reports : undefined;
  }
}

function isReport(value: unknown): value is LiveReport {
  return isPlain(value) && typeof value.id === 'string';
}
