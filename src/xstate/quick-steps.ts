/**
 * The most usual steps of machines, with the effects and the order of XState: a state stays, or
 * gives way to its sibling, with plain actions and `assign`. XState finds out anew for each event,
 * with many sets and lists, which states a machine leaves and enters. It takes all other steps.
 */
import type {
  AnyActor,
  AnyActorScope,
  AnyMachineSnapshot,
  AnyStateMachine,
  AnyStateNode,
  AnyTransitionDefinition,
  EventObject,
  ExecutableActionObject,
  MachineContext,
  StateValue,
  UnknownAction,
} from 'xstate';
import { tellMicrostep } from './inspection.ts';
import { type Assign, runAssign } from './quick-assign.ts';

type Exec = NonNullable<ExecutableActionObject['exec']>;

type Call = {
  readonly action: UnknownAction;
  readonly type: string;
} & (
  | { readonly isAssign: true; readonly run: Assign }
  | { readonly isAssign: false; readonly run: Exec }
);

interface Move {
  /** Null when the state stays. */
  readonly target: AnyStateNode | null;
  /** Of the state that ends, the transition and the state that begins. */
  readonly actions: readonly UnknownAction[];
  /** Of all states that are active afterwards. */
  readonly tags: readonly string[];
  /** The actions as they were last found. */
  calls: readonly Call[] | null;
}

/** The hidden members of an XState actor. */
interface Stepping {
  logic: unknown;
  readonly mailbox: { _process: (event: EventObject) => void };
  _process(event: EventObject): void;
}

/** Of transitions, states and machines. */
const FIELDS = new Set([
  ...['target', 'actions', 'guard', 'reenter', 'source', 'eventType', 'toJSON'],
  ...['id', 'type', 'initial', 'states', 'on', 'after', 'always', 'invoke', 'entry', 'exit'],
  ...['onDone', 'history', 'route', 'output', 'tags', 'meta', 'description'],
  ...['context', 'types', 'schemas', 'version', 'options'],
]);

/** Null for transitions that are left to XState. */
const moves = new WeakMap<AnyTransitionDefinition, Move | null>();

/** The actor must run a machine. */
export function stepQuickly(actor: AnyActor): void {
  const stepping: Stepping = Object(actor);
  stepping.mailbox._process = take.bind(stepping);
}

function take(this: Stepping, event: EventObject): void {
  this.logic = QUICK;
  this._process(event);
}

/**
 * Stands for the machine only while XState looks for the function that takes a step. So all others
 * find the machine itself in the actor.
 */
const QUICK = {
  transition(snapshot: AnyMachineSnapshot, event: EventObject, scope: AnyActorScope) {
    const { machine } = snapshot;
    const stepping: Stepping = Object(scope.self);
    stepping.logic = machine;
    return stepped(snapshot, event, scope) ?? machine.transition(snapshot, event, scope);
  },
};

/** Null for a step that is left to XState. No code of the machine has run then. */
export function stepped(
  snapshot: AnyMachineSnapshot,
  event: EventObject,
  scope: AnyActorScope,
): AnyMachineSnapshot | null {
  const { status, machine, _nodes: nodes } = snapshot;
  const transition = nodes[nodes.length - 1]?.transitions.get(event.type)?.[0];
  if (transition === undefined || status !== 'active') return null;
  const move = moveOf(transition, snapshot, event);
  const calls = move && callsOf(move, machine);
  if (!calls) return null;

  const { target, tags } = move;
  let next: AnyMachineSnapshot = snapshot;
  for (const { action, type, isAssign, run } of calls) {
    const { context } = next;
    const info = { context, event, self: scope.self, system: scope.system };
    const params = paramsOf(action, context, event);
    if (isAssign) {
      if (next === snapshot) next = copyOf(snapshot);
      runAssign(run, next, scope, info, params);
    } else {
      scope.actionExecutor({ type, info, params, exec: run });
    }
  }
  if (target && next === snapshot) next = copyOf(snapshot);
  if (next !== snapshot) {
    if (target) next._nodes = withLast(nodes, target);
    next.value = stateValue(target ?? transition.source);
    next.tags = tags.length > 0 ? new Set(tags) : new Set();
  }
  tellMicrostep(scope, event, next, [transition]);
  return next;
}

/** V8 takes several times as long to spread an object that came from a spread. */
function copyOf(snapshot: AnyMachineSnapshot): AnyMachineSnapshot {
  const { status, output, error, machine, context, _nodes, value, tags, children } = snapshot;
  const { historyValue, matches, hasTag, can, getMeta, toJSON } = snapshot;
  const copy = {
    status,
    output,
    error,
    machine,
    context,
    _nodes,
    value,
    tags,
    children,
    historyValue,
    matches,
    hasTag,
    can,
    getMeta,
    toJSON,
  };
  return copy as AnyMachineSnapshot;
}

/** Several times as fast as `with` of arrays. */
function withLast(nodes: readonly AnyStateNode[], last: AnyStateNode): AnyStateNode[] {
  const next = nodes.slice();
  next[next.length - 1] = last;
  return next;
}

function stateValue({ path }: AnyStateNode): StateValue {
  let value: StateValue = path[path.length - 1] ?? {};
  for (let depth = path.length - 2; depth >= 0; depth -= 1) value = { [path[depth] ?? '']: value };
  return value;
}

// ---- plans --------------------------------------------------------------------------------------

/** Without guards and parallel states, XState's first choice for an event holds for ever. */
function moveOf(
  transition: AnyTransitionDefinition,
  snapshot: AnyMachineSnapshot,
  event: EventObject,
): Move | null {
  const known = moves.get(transition);
  if (known !== undefined) return known;
  const plan = planned(transition);
  const isChosen = plan && snapshot.machine.getTransitionData(snapshot, event)[0] === transition;
  const move = isChosen
    ? { ...plan, tags: tagsFrom(plan.target ?? transition.source), calls: null }
    : null;
  moves.set(transition, move);
  return move;
}

function tagsFrom({ parent, tags }: AnyStateNode): readonly string[] {
  return parent ? [...tagsFrom(parent), ...tags] : tags;
}

function planned(transition: AnyTransitionDefinition): Pick<Move, 'target' | 'actions'> | null {
  const { eventType, guard, source, target: targets, actions } = transition;
  // XState has rules of its own for its events, and for wildcards.
  if (guard !== undefined || /^xstate\.|\*$/.test(eventType)) return null;
  if (!isKnown(transition) || !isPlain(source)) return null;
  for (let { parent } = source; parent; { parent } = parent) {
    if (parent.always || parent.type === 'parallel' || !isKnown(parent.config)) return null;
  }
  if (targets === undefined) return { target: null, actions };
  const [target] = targets;
  if (target === undefined || targets.length > 1 || target === source) return null;
  if (target.parent !== source.parent || !isPlain(target)) return null;
  return { target, actions: [...source.exit, ...actions, ...target.entry] };
}

/** Nothing but actions happens when such a state begins, stays or ends. */
function isPlain({ type, always, invoke, config }: AnyStateNode): boolean {
  if (type !== 'atomic' || always || invoke.length > 0) return false;
  return !config.states && !config.initial && isKnown(config);
}

/** A later version of XState may give a meaning to more fields. */
function isKnown(part: object): boolean {
  return Object.keys(part).every((field) => FIELDS.has(field));
}

/** Null if XState has to run one of the actions. Programs may replace actions at any time. */
function callsOf(move: Move, machine: AnyStateMachine): readonly Call[] | null {
  if (!move.calls?.every(({ action, run }) => run === functionOf(action, machine))) {
    const calls = move.actions.map((action) => callOf(action, functionOf(action, machine)));
    move.calls = calls.every((call) => call !== null) ? calls : null;
  }
  return move.calls;
}

function functionOf(action: UnknownAction, { implementations }: AnyStateMachine): unknown {
  return typeof action === 'function' ? action : implementations.actions[typeOf(action)];
}

function callOf(action: UnknownAction, run: unknown): Call | null {
  if (typeof run !== 'function') return null;
  const isAssign = 'resolve' in run;
  if (isAssign && Reflect.get(run, 'type') !== 'xstate.assign') return null;
  return { action, type: typeOf(action), isAssign, run: Object(run) };
}

function typeOf(action: UnknownAction): string {
  if (typeof action === 'string') return action;
  return typeof action === 'function' ? action.name || '(anonymous)' : action.type;
}

function paramsOf(action: UnknownAction, context: MachineContext, event: EventObject): unknown {
  if (typeof action !== 'object') return undefined;
  return typeof action.params === 'function' ? action.params({ context, event }) : action.params;
}
