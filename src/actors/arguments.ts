/** Validates arguments and options before a call has any effect. */

import { InvalidArgumentError } from '../errors/actors.ts';
import { unknownName } from '../errors/unknown-name.ts';
import { InvalidClusterConfigError, preview } from '../errors.ts';
import { fieldsOf } from '../fields.ts';
import { ActorRefBase } from './association/actor-ref-base.ts';
import type { Placement } from './placement.ts';
import { Ref } from './refs/ref.ts';

/** @throws InvalidArgumentError */
export function checkRef(name: string, value: unknown): void {
  if (!(value instanceof Ref)) refuse(name, 'must be a reference to an actor', value);
}

export function isOptionsObject(input: unknown): input is object {
  return typeof input === 'object' && input !== null && !Array.isArray(input);
}

/** @throws InvalidArgumentError */
export function checkOptions(call: string, options: object, known: readonly string[]): void {
  if (!isOptionsObject(options)) {
    const message = `the ${call} options must be an object, got ${preview(options)}`;
    throw new InvalidArgumentError(message);
  }
  const problem = unknownName(Object.keys(options), known, `${call} option`);
  if (problem !== null) throw new InvalidArgumentError(problem);
}

/** @throws InvalidArgumentError */
export function checkText(name: string, value: unknown): void {
  if (typeof value === 'string' && value !== '') return;
  refuse(name, 'must be a non-empty string', value);
}

/** @throws InvalidArgumentError for an object such as a `NodeInfo`, which would match no id */
export function checkNodeId(value: unknown, name = 'nodeId'): void {
  if (typeof value !== 'object' || value === null) return;
  throw new InvalidArgumentError(`${name} must be a string: use the \`id\` of the node`, name);
}

/**
 * Validates the option `on`. A function is wrapped, so that its result is validated too.
 *
 * @throws InvalidArgumentError
 */
export function checkedPlacement(on: Placement | undefined): Placement | undefined {
  checkNodeId(on, 'on');
  if (typeof on !== 'function') return on;
  return (nodes) => {
    const chosen = on(nodes);
    checkNodeId(chosen, 'the result of `on`');
    return chosen;
  };
}

/** @throws InvalidArgumentError */
export function checkScope(scope: unknown): void {
  if (scope !== 'cluster' && scope !== 'node') {
    refuse('scope', "must be 'cluster' or 'node'", scope);
  }
}

/** @throws InvalidArgumentError */
export function checkObserver(value: unknown): void {
  if (typeof value === 'function' || typeof fieldsOf(value).next === 'function') return;
  const rule = 'must be a function or an observer with a method next, such as `inspector.inspect`';
  refuse('observer', rule, value);
}

function refuse(name: string, rule: string, value: unknown): never {
  throw new InvalidArgumentError(`${name} ${rule}, got ${preview(value)}`, name);
}

/** @throws InvalidArgumentError for a reference, whose `stop` would end the actor itself */
export function checkMonitor(value: unknown): void {
  const isMonitor = !(value instanceof ActorRefBase) && fieldsOf(value).ref instanceof ActorRefBase;
  if (isMonitor && typeof fieldsOf(value).stop === 'function') return;
  const message =
    'demonitor() takes the value that monitor(ref, ...) returned, not the reference itself';
  throw new InvalidArgumentError(message, 'monitor');
}

/** @throws InvalidArgumentError for a reference, since `conceal` needs the actor itself */
export function checkNoReference(actor: unknown): void {
  if (!(actor instanceof ActorRefBase)) return;
  const message = 'conceal() takes the actor that you passed to expose(), not its reference';
  throw new InvalidArgumentError(message, 'actor');
}

/** @throws InvalidClusterConfigError */
export function refuseUnknown(kind: string, options: object, known: readonly string[]): void {
  const problem = unknownName(Object.keys(options), known, kind);
  if (problem !== null) throw new InvalidClusterConfigError(problem);
}
