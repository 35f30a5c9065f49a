/** The words in which the console and the commands report what has become of resumed entities. */

const WORDS = {
  wentOn: 'went on',
  haltedAgain: 'halted again',
  failedAgain: 'failed again',
  /** After `resolve`, which repeats nothing. */
  failed: 'failed',
  cancelled: 'cancelled',
  inBackoff: 'waiting for another attempt',
  running: 'still running',
  waiting: 'still waiting',
  deleted: 'deleted since',
  unknown: 'not known',
} as const;

export type Fate = keyof typeof WORDS;
export type FateCounts = Readonly<Partial<Record<Fate, number>>>;

export interface FailureGroup {
  readonly cause: string;
  readonly count: number;
  /** Some of the entities. */
  readonly ids: readonly string[];
}

/** Whether the outcome may be known in a moment. */
export const isUnderWay = (fate: Fate | undefined): boolean =>
  fate === 'running' || fate === 'waiting';

/** Whether the entity may still go on or halt without anybody's help. */
export const isOpen = (fate: Fate): boolean =>
  isUnderWay(fate) || fate === 'inBackoff' || fate === 'unknown';

export function countFates(fates: Iterable<Fate>): FateCounts {
  const counts: Partial<Record<Fate, number>> = {};
  for (const fate of fates) counts[fate] = (counts[fate] ?? 0) + 1;
  return counts;
}

/**
 * As in "6 went on, 4 halted again". Entities that may not have been retried may be in their old
 * halt, so `isRetried: false` leaves out the word "again".
 */
export function fatesText(counts: FateCounts, isRetried = true): string {
  return Object.entries(WORDS)
    .flatMap(([fate, words]) => {
      const count = counts[fate as Fate];
      const said = isRetried ? words : words.replace(' again', '');
      return count ? `${count.toLocaleString('en')} ${said}` : [];
    })
    .join(', ');
}

/** Whether the retry was in vain. */
export const isSetback = (fate: Fate | undefined): boolean =>
  fate === 'haltedAgain' || fate === 'failedAgain';

/**
 * A line for each cause, as in "4 halted: no such street (such as parcels/x1)". `failures` are
 * those of the action itself.
 */
export function causeLines(halts: readonly FailureGroup[], failures: readonly FailureGroup[]) {
  return Object.entries({ halted: halts, failed: failures }).flatMap(([what, groups]) =>
    groups.map(
      ({ count, cause, ids }) =>
        `${count.toLocaleString('en')} ${what}: ${cause} (such as ${ids.join(', ')})`,
    ),
  );
}

/** The sentence for a single entity. */
export function fateSentence(fate: Fate): string {
  return {
    wentOn: 'It went on.',
    haltedAgain: 'It has halted again.',
    failedAgain: 'It has failed again.',
    failed: 'It has ended as failed.',
    cancelled: 'It has been cancelled.',
    inBackoff: 'Its step has failed again, and waits for its next attempt.',
    running: 'Its work is still running, so the outcome is not known yet.',
    waiting: 'It is waiting, as for a permit or another entity, so the outcome is not known yet.',
    deleted: 'It has been deleted since, by an operator or because it has finished.',
    unknown: 'It could not be read afterwards, so the outcome is not known yet.',
  }[fate];
}
