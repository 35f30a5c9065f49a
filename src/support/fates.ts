/** The words in which the console and the commands report what has become of resumed entities. */

const WORDS = {
  wentOn: 'went on',
  haltedAgain: 'halted again',
  failedAgain: 'failed again',
  inBackoff: 'waiting for another attempt',
  running: 'still running',
  waiting: 'still waiting',
  deleted: 'deleted since',
  unknown: 'not known',
} as const;

export type Fate = keyof typeof WORDS;
export type FateCounts = Readonly<Partial<Record<Fate, number>>>;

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

/** As in "6 went on, 4 halted again". */
export function fatesText(counts: FateCounts): string {
  return Object.entries(WORDS)
    .flatMap(([fate, words]) => {
      const count = counts[fate as Fate];
      return count ? `${count.toLocaleString('en')} ${words}` : [];
    })
    .join(', ');
}

/**
 * Describes a group of failures of an action, as in "4 halted at once: no such street". The group
 * lacks the entities that halted after the reply, so it must not read like their total.
 */
export function failuresText(count: number, cause: string, isRetry: boolean): string {
  const halt = isRetry && /^halted: (.*)$/s.exec(cause)?.[1];
  return `${count.toLocaleString('en')} ${halt ? `halted at once: ${halt}` : `failed: ${cause}`}`;
}

/** The sentence for a single entity. */
export function fateSentence(fate: Fate): string {
  return {
    wentOn: 'It went on.',
    haltedAgain: 'It has halted again.',
    failedAgain: 'It has failed again.',
    inBackoff: 'Its step has failed again, and waits for another attempt.',
    running: 'Its work is still running, so the outcome is not known yet.',
    waiting: 'It is waiting, as for a permit or another entity, so the outcome is not known yet.',
    deleted: 'It has been deleted since, by an operator or because it has finished.',
    unknown: 'It could not be read afterwards, so the outcome is not known yet.',
  }[fate];
}
