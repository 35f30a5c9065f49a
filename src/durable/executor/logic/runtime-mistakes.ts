/** Warns of the mistakes that show only while a machine runs. See also `definition-mistakes.ts`. */
import type { AnyStateMachine } from 'xstate';
import { preview } from '../../../errors.ts';
import { type IgnoredMistake, MistakeWatch } from '../../../xstate/ignored-mistakes.ts';
import { partsOf } from '../../sequence/parts.ts';
import type { ActionNames } from './action-names.ts';
import type { EffectHost } from './effects.ts';

type Watched = <T>(host: Pick<EffectHost, 'warn'>, compute: () => T) => T;

/**
 * Returns a function that computes a transition of the machine, and warns once for its kind of each
 * mistake. Null for other logic, and for a sequence, whose guards and actions are chartmesh's own.
 */
export function watchMistakes(
  machine: AnyStateMachine | null,
  name: string,
  names: ActionNames,
): Watched | null {
  if (machine === null || partsOf(machine)) return null;
  const watch = new MistakeWatch(machine);
  return (host, compute) =>
    watch.during(compute, (mistake) => names.warnOnce(host, ...warningOf(mistake, name)));
}

function warningOf(mistake: IgnoredMistake, machine: string): [what: string, remedy: string] {
  if (mistake.type === 'delay') {
    return [
      `An enqueueActions of '${machine}' uses the delay ${preview(mistake.name)}, which is not in setup({ delays }), so its event is sent at once`,
      'Correct the name, or add the delay.',
    ];
  }
  const guard =
    mistake.type === 'guard'
      ? `The guard '${mistake.name}' of '${machine}'`
      : `A guard in state '${machine}${mistake.state}'`;
  return [
    `${guard} returns a promise, which always counts as true`,
    'Get the value from a step or from the event, and return a boolean.',
  ];
}
