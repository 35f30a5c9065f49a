/**
 * Merges the findings of several kinds that have the same cause, so that one outage is reported
 * once.
 */
import { type Cause, sharedCauses } from '../../inventory/causes.ts';
import type { MachineFinding } from './machine-findings.ts';

/** A cause of halts in several kinds. */
export interface SharedHalt {
  readonly text: string;
  readonly count: number;
  readonly parts: readonly { readonly machine: string; readonly cause: Cause }[];
}

/** `others` omits the halts of `shared`, and the failed attempts of halted entities. */
export function condensed(findings: readonly MachineFinding[]) {
  const halts = findings.flatMap((finding) =>
    finding.type === 'halted'
      ? finding.causes.map((cause) => ({ machine: finding.machine, cause }))
      : [],
  );
  const shared = sharedCauses(halts)
    .filter(({ parts }) => parts.some(({ machine }) => machine !== parts[0]?.machine))
    .sort((a, b) => b.count - a.count) satisfies SharedHalt[];
  const listed = new Set(shared.flatMap(({ parts }) => parts.map(({ cause }) => cause)));
  const others = findings.flatMap((finding): readonly MachineFinding[] => {
    if (
      finding.type === 'failed_attempts' &&
      halts.some(({ machine }) => machine === finding.machine)
    ) {
      const attempts = finding.attempts - (finding.haltedAttempts ?? 0);
      return attempts > 0 ? [{ ...finding, attempts }] : [];
    }
    if (finding.type !== 'halted') return [finding];
    const count = finding.causes.reduce(
      (left, cause) => left - (listed.has(cause) ? cause.count : 0),
      finding.count,
    );
    return count > 0
      ? [{ ...finding, count, causes: finding.causes.filter((cause) => !listed.has(cause)) }]
      : [];
  });
  return { shared, others };
}
