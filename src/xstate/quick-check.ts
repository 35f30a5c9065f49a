/** Allows quick steps if a small machine shows that the installed XState takes the same steps. */
import { isDeepStrictEqual } from 'node:util';
import {
  type AnyActor,
  type AnyStateMachine,
  assign,
  createActor,
  createMachine,
  type EventObject,
  fromTransition,
  type MachineContext,
} from 'xstate';
import { logicOf } from './actors.ts';
import { stepped, stepQuickly } from './quick-steps.ts';

const XSTATE = { assign, createActor, createMachine, fromTransition };
type XState = typeof XSTATE;

/** Call this before the start of an actor. Does nothing for other logic than a plain machine. */
export const quicken = quickenerOf(XSTATE);

export function quickenerOf(xstate: XState): (actor: AnyActor) => void {
  return (actor) => {
    const logic = logicOf(actor);
    if (!isPlainMachine(logic, actor)) return;
    if (Object.getPrototypeOf(logic) === checkedKind(xstate)) stepQuickly(actor);
  };
}

/** For logic that wraps a plain machine: the machine's `transition`, with quick steps if safe. */
export function transitionOf(machine: AnyStateMachine): AnyStateMachine['transition'] {
  if (Object.getPrototypeOf(machine) !== checkedKind(XSTATE)) return machine.transition;
  return (snapshot, event, scope) =>
    stepped(snapshot, event, scope) ?? machine.transition(snapshot, event, scope);
}

/** A program may wrap a machine, or its transitions. XState binds its own to the machine. */
function isPlainMachine(logic: unknown, actor: AnyActor): boolean {
  if (Object(logic).transition?.name !== 'bound transition') return false;
  return Object(actor.getSnapshot()).machine === logic;
}

// ---- check --------------------------------------------------------------------------------------

const EVENTS = ['stay', 'act', 'go', 'back'];

const kinds = new WeakMap<XState, object | null>();

/** The prototype of the machines of this XState. Null if a step differs. */
function checkedKind(xstate: XState): object | null {
  try {
    if (!kinds.has(xstate)) kinds.set(xstate, check(xstate));
  } catch {
    kinds.set(xstate, null);
  }
  return kinds.get(xstate) ?? null;
}

function check(xstate: XState): object | null {
  const seen: unknown[] = [];
  const machine = sample(xstate, seen);
  const record = (prepare: (actor: AnyActor) => void) => {
    const inspect = (event: object) => addFields(seen, event);
    const actor: AnyActor = xstate.createActor(machine, { id: 'sample', inspect });
    prepare(actor);
    // XState throws the errors of other actors later, outside of this check.
    actor.subscribe({ error: () => {} });
    actor.start();
    for (const type of EVENTS) {
      const before = actor.getSnapshot();
      if (before.status !== 'active') throw new Error('a usual step has failed');
      actor.send({ type });
      addFields(seen, actor.getSnapshot(), before);
      seen.push(actor.getPersistedSnapshot());
    }
    const found = seen.splice(0);
    actor.stop();
    seen.length = 0;
    return found;
  };
  const [quick, slow] = [record(stepQuickly), record(() => {})];
  const isSame = (field: unknown, at: number) =>
    field === slow[at] || isDeepStrictEqual(field, slow[at]);
  const isSafe = quick.length === slow.length && quick.every(isSame);
  return isSafe ? Object.getPrototypeOf(machine) : null;
}

/** Has each kind of step and action that is quick. */
function sample(
  { assign, createMachine, fromTransition }: XState,
  seen: unknown[],
): AnyStateMachine {
  type Args = { readonly context: MachineContext; readonly event: EventObject };
  const say = (args: Args, params?: unknown): void =>
    void seen.push(...Object.keys(args), args.context, args.event, params);
  const add = assign({ n: ({ context }: Args) => context.n + 1, last: 'add' });
  const spawn = assign((args, params) => {
    say(args, params);
    args.spawn('child', { id: 'child' });
    return { last: 'spawn' };
  });
  const params = ({ context }: Args) => context.n;
  const states = {
    one: {
      on: {
        stay: {},
        act: { actions: [say, 'say', { type: 'say', params }, add, spawn] },
        go: { target: 'two', actions: 'add' },
      },
      exit: say,
      tags: 'first',
    },
    two: { on: { back: 'one' }, entry: [say, add], tags: ['second', 'last'], meta: 'two' },
  };
  const child = fromTransition((state: number) => state, 0);
  const [config, implementations] = [
    { context: { n: 0 }, initial: 'in', states: { in: { initial: 'one', states, tags: 'outer' } } },
    { actions: { say, add }, actors: { child } },
  ];
  return createMachine(Object(config), Object(implementations));
}

/** All fields in their order, and which of them are the same as before. */
function addFields(seen: unknown[], value: object, before: object = {}): void {
  seen.push(Object.getPrototypeOf(value));
  for (const key of Reflect.ownKeys(value)) {
    const field: unknown = Reflect.get(value, key);
    seen.push(key, field === Reflect.get(before, key));
    // Each run has actors of its own.
    if (key === 'actorRef' || key === 'sourceRef') seen.push(Object(field).id);
    else if (key === 'children') seen.push(...Object.keys(Object(field)));
    else if (key === 'snapshot') addFields(seen, Object(field));
    else if (key !== 'rootId') seen.push(field);
  }
}
