/** Finds the steps of a machine and of its child machines. */
import type { AnyActorLogic } from 'xstate';
import { childrenOf, isMachine } from '../../xstate/machines.ts';
import type { StepRules } from '../machine/attempts.ts';
import { rulesOf } from '../machine/step.ts';

export function stepsIn(root: AnyActorLogic): Iterable<StepRules> {
  return stepsByPath(root).map(([, rules]) => rules);
}

/**
 * The name of each fixed limit, by the path of its step, such as `/worker/charge`. The paths are
 * escaped as in JSON, because a database may refuse some of the characters in a step's name.
 */
export function limitNamesIn(root: AnyActorLogic): Readonly<Record<string, string>> {
  const names: Record<string, string> = {};
  for (const [path, { limit }] of stepsByPath(root)) {
    if (typeof limit === 'object') names[JSON.stringify(path).slice(1, -1)] = limit.name;
  }
  return names;
}

/** A step that is used in several places is listed once, with the first of its paths. */
function stepsByPath(root: AnyActorLogic): readonly (readonly [string, StepRules])[] {
  const paths = new Map([[root, '']]);
  const steps: [string, StepRules][] = [];
  for (const [logic, path] of paths) {
    const rules = rulesOf(logic);
    if (rules) steps.push([path, rules]);
    // Skip getters, which may return a new machine on every read, so that this loop ends.
    for (const { step, isGetter, read } of isMachine(logic) ? childrenOf(logic) : []) {
      if (!isGetter && !paths.has(read())) paths.set(read(), path + step);
    }
  }
  return steps;
}
