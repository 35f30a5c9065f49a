/** The form of a finding, and the words that all findings share. */
import type { Place } from './place.ts';

type OfEntities = 'halted' | 'dead' | 'failing' | 'late' | 'pile';
type OfNodes = 'silent' | 'lost' | 'cut' | 'mute' | 'refused' | 'seed';

export interface PageFinding {
  readonly kind: OfEntities | OfNodes;
  readonly title: string;
  readonly detail: string;
  /** When it began; null if that is not known. */
  readonly since: number | null;
  readonly place: Place;
}

export const titleOf = (machine: string): string => machine.slice(machine.indexOf(':') + 1);

export const several = (count: number, one: string, more = `${one}s`): string =>
  `${count.toLocaleString('en')} ${count === 1 ? one : more}`;

/** Most kinds of entities have a plural as their name. */
export function instances(count: number, machine: string): string {
  const title = titleOf(machine);
  return several(count, `instance of ${title}`, title.endsWith('s') ? title : `${title}s`);
}
