/** The alternatives that a run has at a write, and before each move. */
import type { Agenda, Move } from './agenda.ts';
import type { Alternative } from './choices.ts';

export const DELAYED = 'it is delayed';
/**
 * Like `DELAYED`, but not counted as a fault. It is offered for an action of `will` whose event is
 * refused in the run without faults.
 */
export const POSTPONED = 'it is tried later';

export interface Crash extends Alternative {
  readonly when: 'before' | 'after';
  readonly isLong: boolean;
}

export function crashesAt(entity: string): readonly Crash[] {
  return [false, true].flatMap((isLong) =>
    (['before', 'after'] as const).map((when) => {
      const name = `the process crashes ${when} a write of ${entity}${isLong ? ', and stays down' : ''}`;
      return { label: `${when} ${isLong}`, name, cost: 'fault', when, isLong };
    }),
  );
}

export interface Turn extends Alternative {
  readonly move: Move;
  readonly fault?: string;
  /** The move happens just before the next deadline. */
  readonly isRace?: boolean;
}

interface Situation {
  readonly choiceCost: Alternative['cost'];
  /** Whether there is an upcoming deadline just before which a move can be tried. */
  readonly mayRace: boolean;
  mayPostpone(move: Move): boolean;
}

/**
 * Lists the alternatives to the next default move. Replay tokens depend on their order, so add new
 * alternatives at the end.
 */
export function turnsOf({ next, late, optional }: Agenda, situation: Situation): readonly Turn[] {
  const instead = (cost: Turn['cost']) => (move: Move) => {
    return { move, label: move.name, name: move.subject ?? move.name, cost };
  };
  const anyTime = [...late.map(instead(null)), ...optional.map(instead(situation.choiceCost))];
  const [move] = next;
  if (move === undefined) {
    const races = situation.mayRace ? anyTime.map((turn) => ({ ...turn, isRace: true })) : [];
    return [...anyTime, ...races];
  }
  const withFault = (fault: string, cost: Turn['cost']) => {
    return { move, label: fault, name: `${move.subject ?? move.name}: ${fault}`, cost, fault };
  };
  return [
    ...[...(move.faults?.() ?? []), DELAYED].map((fault) => withFault(fault, 'fault')),
    ...anyTime,
    ...(situation.mayPostpone(move) ? [withFault(POSTPONED, null)] : []),
  ];
}
