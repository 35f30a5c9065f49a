/** Derives the path of an instance through its chart from its transitions. */
import type { Transition } from '../../protocol/views.ts';

export interface Visit {
  /** The transition that last entered the state. */
  readonly seq: number;
  readonly times: number;
  /** The total time spent in the state, excluding the current stay. */
  readonly spentMs: number;
}

export interface Path {
  readonly visits: ReadonlyMap<string, Visit>;
  readonly edges: ReadonlySet<number>;
}

export function pathOf(transitions: readonly Transition[]): Path {
  const visits = new Map<string, Visit>();
  for (const [index, { seq, at, active }] of transitions.entries()) {
    const stayMs = (transitions[index + 1]?.at ?? at) - at;
    for (const id of active) {
      const known = visits.get(id) ?? { seq, times: 0, spentMs: 0 };
      const isEntered = !transitions[index - 1]?.active.includes(id);
      visits.set(id, {
        seq: isEntered ? seq : known.seq,
        times: known.times + (isEntered ? 1 : 0),
        spentMs: known.spentMs + stayMs,
      });
    }
  }
  return { visits, edges: new Set(transitions.flatMap(({ edges }) => edges)) };
}
