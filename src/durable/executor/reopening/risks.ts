/**
 * Lists the risks that an operator must accept before a finished entity is reopened, such as steps
 * that may run a second time.
 */

import type { AnyStateMachine } from 'xstate';
import { fieldsOf, isPlain } from '../../../fields.ts';
import { spawnedNameOf } from '../../../xstate/actions.ts';
import { isMachine, logicAt, type StateNode } from '../../../xstate/machines.ts';
import { kindStartedBy } from '../../machine/start-entity.ts';
import { rulesOf } from '../../machine/step.ts';
import type { EntityRecord } from '../../record/entity-record.ts';
import { type Outgoing, readMessage } from '../../record/message.ts';
import { partsOf } from '../../sequence/parts.ts';
import { pathString } from '../migration/reconcile-states.ts';
import { enterableFrom, type Target, transitionsOf } from './targets.ts';

/**
 * A risk of reopening an entity, which you must acknowledge by listing its name in the option
 * `accept`. These names exist:
 *
 * - The name of each actor that could run again: any that the machine can invoke, or start with
 *   `spawnChild`, in the target state or a later one, regardless of guards. Each `start` part of a
 *   sequence that could run again is listed too. An inline actor is listed by its id.
 * - `start:KIND` for each `startEntity` that the machine can reach, and for each `ifFailed` of a
 *   sequence.
 * - `entry:STATE` for a target state whose entry actions do not run, and `entry` for those of the
 *   root.
 * - `stopped:ID` for a spawned child, which stays stopped.
 * - `new:context.PATH` for each field of `changes` that the context lacks.
 * - `:overdue` for a deadline that has already passed.
 * - `:parent` for the parent of a `runEntity`, which gets no second output.
 */
export interface ReopenRisk {
  readonly name: string;
  readonly text: string;
}

/**
 * Lists the risks of reopening an entity into the target states. `record` and `messages` are what
 * `reopen` would store.
 */
export function risksOf(
  machine: AnyStateMachine,
  { nodes }: Target,
  record: EntityRecord,
  messages: readonly Outgoing[],
): readonly ReopenRisk[] {
  const risks = new Map<string, string>();
  const isSequence = partsOf(machine) !== undefined;
  const mayRun = (src: string, id: string) =>
    risks.set(src.startsWith('xstate.') ? id : src, repetitionText(machine, src));
  const mayStart = (kind: string, name = `start:${kind}`) =>
    risks.set(name, `may start entities of ${kind} again`);
  const enterable = enterableFrom(nodes);
  for (const node of new Set([...nodes, ...enterable])) {
    for (const { id, src } of node.invoke) mayRun(String(src), id);
    for (const action of actionsIn(node, machine, isSequence || enterable.has(node))) {
      const [kind, spawned] = [kindStartedBy(action), spawnedNameOf(action)];
      if (kind) mayStart(kind, isSequence && node.type !== 'final' ? node.key : undefined);
      if (spawned) mayRun(spawned, spawned);
    }
  }
  // The machine's definition does not show which entities `enqueueActions` starts. But those that
  // it starts immediately appear among the messages of the first write.
  for (const { kind, body } of isSequence ? [] : messages)
    if (readMessage(body).type === 'create') mayStart(kind);
  for (const node of isSequence ? [] : nodes) {
    if ([node.config.entry ?? []].flat().length === 0) continue;
    const name = node.parent ? `entry:${pathString(node)}` : 'entry';
    risks.set(name, 'these entry actions do not run, so a timer that they start is missing');
  }
  for (const [id, { src, snapshot }] of Object.entries(record.root.children ?? {})) {
    if (snapshot.status === 'active') mayRun(src, id);
    if (snapshot.status === 'stopped') risks.set(`stopped:${id}`, 'this child stays stopped');
  }
  if (record.delays.some(({ due }) => due <= record.at))
    risks.set(':overdue', 'a deadline has passed, so its delay fires at once');
  if (record.parent) risks.set(':parent', 'the parent gets no second output');
  return [...risks].map(([name, text]) => ({ name, text }));
}

/**
 * Reports each field of `changes` that the context lacks as a risk. It may be misspelt, and the
 * mistake could not be corrected by repeating the call, because it has used up its `once`.
 */
export function newFieldsIn(changes: unknown, stored: unknown, path = 'context'): ReopenRisk[] {
  if (!isPlain(changes) || !isPlain(stored)) return [];
  return Object.entries(changes).flatMap(([field, value]) =>
    Object.hasOwn(stored, field)
      ? newFieldsIn(value, stored[field], `${path}.${field}`)
      : {
          // The command line separates the accepted names by commas.
          name: `new:${path}.${field}`.replaceAll(',', '%2C'),
          text: 'adds a field that the context lacks; check its spelling',
        },
  );
}

function repetitionText(machine: AnyStateMachine, src: string): string {
  const logic = logicAt(machine, src);
  if (logic && isMachine(logic)) return 'may run again from its start, with all its steps';
  const { key, atMostOnce } = (logic && rulesOf(logic)) ?? {};
  const how = key
    ? 'under the key that it computes, so its provider may repeat the old answer'
    : 'under a new idempotency key';
  return `${atMostOnce ? 'has `atMostOnce`, and ' : ''}may run again, ${how}`;
}

function actionsIn(
  node: StateNode,
  machine: AnyStateMachine,
  mayEnter: boolean,
): readonly unknown[] {
  const transitions = [...transitionsOf(node), ...(node.type === 'compound' ? [node.initial] : [])];
  const entry = mayEnter ? node.entry : [];
  const actions = [...entry, ...node.exit, ...transitions.flatMap((each) => each.actions)];
  return actions.map((action) => {
    if (typeof action === 'function') return action;
    const name = typeof action === 'string' ? action : String(fieldsOf(action).type);
    return machine.implementations.actions[name];
  });
}
