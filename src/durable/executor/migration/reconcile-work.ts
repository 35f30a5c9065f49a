/** Matches each stored delay and child of a machine to an `after` or `invoke` of its chart. */

import type { AnyActorLogic, AnyStateMachine } from 'xstate';
import { afterIn, placeInId, placeInSrc } from '../../../xstate/ids.ts';
import {
  coreOf,
  invokedBy,
  isMachine,
  logicIn,
  namesInvoke,
  type StateNode,
  statesOf,
} from '../../../xstate/machines.ts';
import type { Policies } from '../../compat/policies.ts';
import type { StoredActor, StoredChild } from '../../record/entity-record.ts';
import * as incompatibilities from './incompatibilities.ts';
import {
  type Leaf,
  migratedChild,
  own,
  type Path,
  renamed,
  type Stage,
  started,
} from './migrations.ts';
import { givesInput, hasFixedInput } from './reconcile-inputs.ts';
import { chartOf, pathString, type Traced } from './reconcile-states.ts';

/** What is known about one actor of an entity while it is reconciled. */
export interface Scene {
  /** The actor's current machine. Null for logic without states. */
  readonly machine: AnyStateMachine | null;
  /** The states that the actor is in. */
  readonly nodes: readonly StateNode[];
  /** The stored leaf states. The current machine may have new states inside them. */
  readonly leaves: readonly Leaf[];
  /**
   * States that XState may have entered although the stored value omits them (see
   * `Chart.hiddenBeside`). Their stored work continues, but no new work is started in them.
   */
  readonly hidden: readonly StateNode[];
  /** The actor's context after the migrations. */
  readonly context: unknown;
  readonly stages: readonly Stage[];
  /** False for a finished actor, which waits for nothing and gets no new work. */
  readonly isActive: boolean;
  readonly removedWork: Policies['removedWork'];
  /** True for a downgrade: a newer version wrote the record, and may be deployed again. */
  readonly isWayDown: boolean;
  /**
   * True for `check`, which also searches for ambiguous invocations that would not halt the entity.
   * A normal load skips that search.
   */
  readonly reportsAmbiguities: boolean;
  tell(incompatibility: incompatibilities.Incompatibility): void;
}

/**
 * Pairs stored delays or children one-to-one with their places in the chart: its `after` or
 * `invoke` entries.
 */
class Pairs<TWork, TPlace> {
  readonly placeOf = new Map<TWork, TPlace>();
  readonly free: Set<TPlace>;

  constructor(places: readonly TPlace[]) {
    this.free = new Set(places);
  }

  pair(work: TWork, place: TPlace): void {
    if (!this.placeOf.has(work) && this.free.delete(place)) this.placeOf.set(work, place);
  }

  /** Pairs each unpaired item with the free place that suits it, if there is exactly one. */
  pairSingle(all: readonly TWork[], suits: (work: TWork, place: TPlace) => boolean): void {
    for (const work of all) {
      if (this.placeOf.has(work)) continue;
      const [only, ...others] = [...this.free].filter((place) => suits(work, place));
      if (only !== undefined && others.length === 0) this.pair(work, only);
    }
  }
}

const NOWHERE: Traced = { node: undefined, path: null, before: '' };

function traceIn({ machine, nodes, stages }: Scene, stateId: string): Traced {
  if (machine === null) return NOWHERE;
  return chartOf(machine).tracer([stateId], stages, (node) => nodes.includes(node))(stateId);
}

// ---- delays -------------------------------------------------------------------------------------

/** An `after` of an active state. */
export interface After {
  readonly name: string;
  /** The type of the event that the delay sends. */
  readonly type: string;
  readonly node: StateNode;
}

interface FittedDelays {
  /** Maps each stored event type to its current `after`. A delay that is not listed is dropped. */
  readonly afters: ReadonlyMap<string, After>;
  /** The current event types of the delays that have already fired. */
  readonly spent: readonly string[];
  readonly starts: readonly After[];
}

/**
 * Matches an actor's stored delays to the `after` entries of its states. `waiting` has the event
 * types of the pending delays, and `spent` those of the fired ones, or null if the record does not
 * list them.
 */
export function reconcileDelays(
  scene: Scene,
  waiting: readonly string[],
  spent: readonly string[] | null,
): FittedDelays {
  const { stages, tell } = scene;
  const places = scene.isActive ? scene.nodes.flatMap(aftersOf) : [];
  const hidden = scene.hidden.flatMap(aftersOf);
  const known = [
    ...[...places, ...hidden].map(({ name }) => name),
    ...stages.flatMap(({ names }) => Object.keys(names.delays ?? {})),
  ];
  const read = (type: string) => {
    // Delay names and state ids may both contain dots, so prefer an `after` with this exact type.
    const same = [...places, ...hidden].find((place) => place.type === type);
    const { delay, stateId } = afterIn(type, same ? [same.name] : known);
    const name = renamed('delays', delay, stages);
    return name === null ? [] : [{ type, name, state: traceIn(scene, stateId) }];
  };
  // Deduplicate the event types. They may repeat, because XState starts a delay again when it
  // re-enters its state without leaving it.
  const [running, fired] = [[...new Set(waiting)].flatMap(read), [...new Set(spent)].flatMap(read)];
  const pairs = new Pairs<(typeof running)[number], After>([...places, ...hidden]);
  pairs.pairSingle(
    [...running, ...fired],
    ({ name, state }, place) => name === place.name && state.node === place.node,
  );
  for (const place of hidden) pairs.free.delete(place);
  // If a delay has no match in its own state, it continues in another state that has a delay of the
  // same name. The most similar paths are paired first, so that parallel states keep their own
  // delays.
  for (const delays of [running, fired]) {
    const ways = delays.flatMap((delay) =>
      [...pairs.free]
        .filter(({ name }) => name === delay.name)
        .map((place) => ({
          delay,
          place,
          distance: distanceOf(delay.state.path, place.node.path),
        })),
    );
    ways.sort((a, b) => a.distance - b.distance);
    for (const { delay, place } of ways) pairs.pair(delay, place);
  }

  const names = started('delays', stages);
  const starts = [...pairs.free].filter(({ name }) => names.includes(name));
  const idle = [...pairs.free].filter((place) => !starts.includes(place));
  const afters = new Map<string, After>();
  for (const delay of scene.isActive ? running : []) {
    const place = pairs.placeOf.get(delay);
    const state = delay.state.path?.join('.') ?? null;
    if (place) afters.set(delay.type, place);
    // The delay has no match. Halt if the policy `removedWork` says so. Also halt if the chart has
    // an unmatched `after`, which may be this delay under a new name. Otherwise drop the delay.
    else if (scene.removedWork === 'halts' || idle.length > 0) {
      tell(incompatibilities.unknownDelay(delay.name, delay.type, state));
    } else tell(incompatibilities.droppedDelay(delay.name, state));
  }
  for (const delay of scene.isActive && scene.isWayDown ? fired : []) {
    if (pairs.placeOf.has(delay)) continue;
    tell(
      incompatibilities.forgottenWork('delays', delay.name, delay.state.path?.join('.') ?? null),
    );
  }
  const over = fired.flatMap((delay) => pairs.placeOf.get(delay) ?? []);
  for (const place of idle) {
    if (spent === null && mayStay(place)) over.push(place);
    else tell(incompatibilities.notStarted('delays', place.name, pathString(place.node)));
  }
  return { afters, spent: over.map(({ type }) => type), starts };
}

/** The delays of a state. An `after` with several guarded transitions counts as one delay. */
function aftersOf(node: StateNode): readonly After[] {
  const names = new Map(node.after.map(({ eventType, delay }) => [eventType, String(delay)]));
  return [...names].map(([type, name]) => ({ name, type, node }));
}

/** Whether the delay can fire without leaving its state. */
function mayStay({ node, type }: After): boolean {
  const isInside = (target: StateNode | undefined): boolean =>
    target !== undefined && (target === node || isInside(target.parent));
  const transitions = node.after.filter(({ eventType }) => eventType === type);
  return (
    transitions.every(({ guard }) => guard !== undefined) ||
    transitions.some(({ target = [], reenter }) => !reenter && target.every(isInside))
  );
}

/** The number of positions at which the paths of two states differ. */
function distanceOf(one: Path | null, other: Path): number {
  const [longer, shorter] = one && one.length > other.length ? [one, other] : [other, one];
  return longer.filter((key, at) => key !== shorter?.[at]).length;
}

// ---- children -----------------------------------------------------------------------------------

/** An `invoke` of an active state. */
export interface Invocation {
  readonly definition: StateNode['invoke'][number];
  readonly logic: AnyActorLogic | undefined;
  readonly node: StateNode;
  readonly index: number;
}

/** A stored child under its current names. Its own states and work are not reconciled yet. */
export interface ReconciledChild {
  readonly storedId: string;
  readonly id: string;
  readonly child: StoredChild;
  readonly logic: AnyActorLogic;
  readonly stages: readonly Stage[];
}

/**
 * Matches an actor's stored children to the current chart. Returns them under their current names,
 * with the invocations that a migration starts.
 *
 * @throws IncompatibilityError when a migration function fails
 */
export function reconcileChildren(scene: Scene, stored: Readonly<Record<string, StoredChild>>) {
  const read = Object.entries(stored).flatMap(([id, child]) => readChild(scene, id, child) ?? []);
  const all = read.map((child) => tracedToRoot(scene, child, read));
  const pairs = pairInvocations(scene, all);
  for (const [child, place] of scene.isActive ? pairs.placeOf : []) {
    if (isRunning(child)) reportAmbiguities(scene, child, place, pairs);
  }
  const children = new Map<string, ReconciledChild>();
  for (const each of all) {
    const fitted = reconcileChild(scene, each, pairs.placeOf.get(each));
    if (fitted === null) continue;
    if (children.has(fitted.id))
      scene.tell(incompatibilities.unknownInvocation(each.src, each.id, null));
    children.set(fitted.id, fitted);
  }
  const names = started('actors', scene.stages);
  const starts: Invocation[] = [];
  for (const place of scene.isActive ? pairs.free : []) {
    const src = String(place.definition.src);
    if (names.includes(src) && !children.has(idAt(place))) starts.push(place);
    else scene.tell(incompatibilities.notStarted('actors', src, pathString(place.node)));
  }
  return { children: [...children.values()], starts };
}

type Child = NonNullable<ReturnType<typeof readChild>>;

function readChild(scene: Scene, id: string, stored: StoredChild) {
  const migrated = migratedChild(stored.src, stored.snapshot, scene.stages);
  if (migrated === null) return null;
  const traced = (place: ReturnType<typeof placeInId>) =>
    place && { index: place.index, ...traceIn(scene, place.stateId) };
  const made = placeInId(id);
  const inline = traced(placeInSrc(migrated.src));
  // Storage format 1 has no `isInvoked`, so infer it from the id that XState generates for an
  // `invoke`. In such a record, children with custom ids count as spawned.
  const machineIds = [scene.machine?.id, '(machine)'];
  const isMade =
    traced(made)?.node !== undefined ||
    machineIds.some((each) => `${made?.stateId}.`.startsWith(`${each}.`) && made !== null);
  const isInvoked = stored.isInvoked ?? (isMade || inline !== null);
  return { ...migrated, id, stored, inline, isInvoked, byId: isInvoked ? traced(made) : null };
}

/**
 * Assigns a child to the root state if the child's generated id names an unknown state, and no
 * other state could own it. The id of an invoke at the root contains only the machine id, which a
 * new version may have changed. This matters when the root invokes one actor several times, because
 * such invokes are matched by their state.
 */
function tracedToRoot({ nodes }: Scene, child: Child, all: readonly Child[]): Child {
  const [root] = nodes;
  const { byId, src } = child;
  if (root === undefined || byId === null || byId.node !== undefined) return child;
  const countIn = ({ invoke }: StateNode) => invoke.filter((each) => each.src === src).length;
  const isServed = (node: StateNode) => all.some((c) => c.src === src && c.byId?.node === node);
  const unserved = nodes.filter((node) => countIn(node) > 0 && !isServed(node));
  const isOfRoot = countIn(root) > 1 && unserved.length === 1 && unserved[0] === root;
  return isOfRoot ? { ...child, byId: { ...byId, node: root } } : child;
}

/**
 * The id of an `invoke` as a string. XState allows numeric ids, but a record has them as string
 * keys.
 */
const idAt = ({ definition }: Invocation) => String(definition.id);
// Whether a child's generated id points to this `invoke`. An unknown state id without a path may be
// the machine's previous id, and so matches the root state.
const isAt = (at: Child['byId'], { node, index }: Invocation) =>
  at?.index === index && (at.node === node || (at.path === null && node.parent === undefined));
const hasId = ({ id, byId }: Child, place: Invocation) =>
  byId?.node ? isAt(byId, place) : id === idAt(place);

function pairInvocations(scene: Scene, all: readonly Child[]): Pairs<Child, Invocation> {
  const pairs = new Pairs<Child, Invocation>(scene.nodes.flatMap((n) => invocationsOf(scene, n)));
  const hasActor = (child: Child, place: Invocation) => {
    const src = String(place.definition.src);
    if (child.inline === null) return child.src === src;
    return placeInSrc(src) !== null && (hasId(child, place) || isAt(child.inline, place));
  };
  const isSame = (child: Child, place: Invocation) =>
    child.id === idAt(place) && hasActor(child, place);
  pairs.pairSingle(all, (c, place) => isSame(c, place) && namesInvoke(place.node, place.index));
  pairDuplicates(scene, all, pairs);
  pairs.pairSingle(all, (child, place) => hasId(child, place) && hasActor(child, place));
  for (const place of scene.hidden.flatMap((node) => invocationsOf(scene, node))) {
    const isTaken = scene.nodes.some(({ invoke }) =>
      invoke.some((i) => i.id === place.definition.id),
    );
    const child = all.find((each) => !isTaken && isSame(each, place));
    if (child && !pairs.placeOf.has(child)) pairs.placeOf.set(child, place);
  }
  // Match the remaining invoked children to invokes that have moved, starting with running ones.
  const movable = all
    .filter(({ isInvoked }) => isInvoked)
    .sort((a, b) => Number(isRunning(b)) - Number(isRunning(a)));
  pairs.pairSingle(movable, (c, place) => hasActor(c, place) && c.byId?.node === place.node);
  pairs.pairSingle(movable, (c, place) => hasActor(c, place) && !hasRival(scene, c, place));
  // Finally match by id alone, since the state may invoke another actor now. A running child then
  // continues with the old logic, which `setup` must still have. An ended child is matched only if
  // its logic is gone, since that logic may have been renamed.
  const keepsPlace = (child: Child) =>
    isRunning(child)
      ? child.byId === null || scene.removedWork === 'continues'
      : !logicOf(scene, child.src);
  pairs.pairSingle(all.filter(keepsPlace), hasId);
  return pairs;
}

/**
 * Whether an `invoke` of an inactive state suits the child equally well, as when its state was
 * split into several that use the same actor. The child's result must not go to the wrong `invoke`.
 */
function hasRival({ machine, leaves }: Scene, child: Child, place: Invocation): boolean {
  const has = (around: StateNode | null | undefined, isRival: (id: string) => boolean) =>
    (around ? statesOf(around) : []).some(
      ([, node]) =>
        node !== place.node && node.invoke.some(({ id, src }) => src === child.src && isRival(id)),
    );
  if (child.byId !== null) return has(child.byId.node, () => true);
  const isStored = ({ path }: StateNode) =>
    leaves.some((leaf) => path.every((key, at) => key === leaf.path[at]));
  let split = place.node;
  while (split.parent && !isStored(split)) split = split.parent;
  if (split !== place.node && has(split, () => true)) return true;
  return has(machine && coreOf(machine).root, (id) => String(id) === child.id);
}

/**
 * Reports a running child that may belong to another `invoke` than the one it was paired with. A
 * new version may have split work among states anywhere in the machine, so every other `invoke` of
 * the same actor is a candidate.
 *
 * A pairing that an id or a migration confirms is trusted, unless the stored input points to
 * another candidate. Any other pairing needs a stored input that matches. In an unchanged machine
 * the ids match, so ordinary loads report nothing.
 */
function reportAmbiguities(
  scene: Scene,
  child: Child,
  place: Invocation,
  pairs: Pairs<Child, Invocation>,
): void {
  const { machine, context, reportsAmbiguities } = scene;
  const { id, src, snapshot } = child;
  const { definition, node, index } = place;
  if (machine === null || definition.src !== src) return;
  const all = chartOf(machine).invokesOf(src);
  if (all.length < 2) return;
  const hasStayed = hasId(child, place) || child.byId?.node === node;
  const state = reportsAmbiguities || !hasStayed ? { context } : undefined;
  if (state === undefined && !hasFixedInput(definition)) return;
  const isOwn = givesInput(definition, snapshot, state);
  // Accept a child that has not moved if its input matches. Also accept it if it has no stored
  // input, since its `invoke` may simply have gained an input.
  if (hasStayed && (isOwn || snapshot.input === undefined)) return;
  const served = [...pairs.placeOf]
    .filter(([other, at]) => other === child || givesInput(at.definition, other.snapshot, state))
    .map(([, at]) => at.definition);
  // Leave out other invokes without ids in the same state, since `pairDuplicates` reports those.
  const isTwin = (other: (typeof all)[number]) =>
    other.node === node && child.byId?.node === node && !namesInvoke(node, other.index);
  const rivals = all.filter((each) => !served.includes(each.definition) && !isTwin(each));
  const likely = rivals.filter((each) => givesInput(each.definition, snapshot, state));
  const hasWord = hasStayed || isLedTo(scene, node);
  const fitsHere = hasWord ? isOwn || likely.length === 0 : isOwn && likely.length === 0;
  const rival = likely[0] ?? rivals[0];
  if (fitsHere || rival === undefined) return;
  // Halt only if the child certainly belongs to another `invoke`, and otherwise just warn. If the
  // child's id or state is unchanged, only constant inputs can prove that, since an input function
  // may return something else by now. A matching explicit id never halts.
  const isSure = hasStayed
    ? scene.removedWork === 'halts' &&
      likely.some((each) => hasFixedInput(each.definition)) &&
      hasFixedInput(definition) &&
      !(namesInvoke(node, index) && idAt(place) === id)
    : isOwn === false && likely.length > 0;
  const incompatibility = isSure
    ? incompatibilities.movedInvocation
    : incompatibilities.rivalInvocation;
  scene.tell(incompatibility(src, id, pathString(node), pathString(rival.node)));
}

/** Whether the last migration maps one of this actor's stored states to the state `node`. */
function isLedTo({ stages, leaves }: Scene, node: StateNode): boolean {
  return Object.entries(stages.at(-1)?.names.states ?? {}).some(
    ([from, to]) =>
      to === pathString(node) &&
      leaves.some(({ before }) => `${before.join('.')}.`.startsWith(`${from}.`)),
  );
}

/**
 * Pairs the children of a state that invokes one actor several times without ids. They are matched
 * by their inputs and their order.
 */
function pairDuplicates(
  scene: Scene,
  all: readonly Child[],
  pairs: Pairs<Child, Invocation>,
): void {
  const open = all.filter((child) => !child.inline && !pairs.placeOf.has(child));
  for (const first of open) {
    const { src, id, byId } = first;
    const twins = open.filter((each) => each.src === src && each.byId?.node === byId?.node);
    if (byId?.node === undefined || twins[0] !== first) continue;
    const places = [...pairs.free].filter((p) => p.node === byId.node && p.definition.src === src);
    if (places.length === 0 || places.length + twins.length === 2) continue;
    const unnamed = places.filter(({ node, index }) => !namesInvoke(node, index));
    const matching = [unnamed, places].find(({ length }) => length === twins.length);
    twins.sort((a, b) => (a.byId?.index ?? 0) - (b.byId?.index ?? 0));
    if (matching) pairInOrder(twins, matching, pairs);
    const matters = twins.some(isRunning) || started('actors', scene.stages).includes(src);
    if (!scene.isActive || !matters || matching?.length === 1) continue;
    // If the numbers of children and invokes differ, halt only if the version has changed. Within
    // one version they may differ merely because the machine has used `stopChild`.
    const isChanged = !matching && scene.removedWork === 'halts' && scene.stages.length > 0;
    const incompatibility = isChanged
      ? incompatibilities.unknownTwin
      : incompatibilities.twinsByOrder;
    scene.tell(incompatibility(src, id, pathString(byId.node)));
  }
}

/**
 * Pairs children with invokes of the same actor in order. A matching constant input takes
 * precedence over the order, which a new version may have changed.
 */
function pairInOrder(
  twins: readonly Child[],
  places: readonly Invocation[],
  pairs: Pairs<Child, Invocation>,
): void {
  const suits = (twin: Child, place: Invocation) => givesInput(place.definition, twin.snapshot);
  for (const [at, twin] of twins.entries()) {
    const place = places[at];
    if (place && suits(twin, place)) pairs.pair(twin, place);
  }
  // Move a child to another invoke only if the invoke at its position has a different constant
  // input. If that invoke has an input function, an equal input elsewhere may be a coincidence.
  const moved = twins.filter((twin, at) => places[at] && suits(twin, places[at]) === false);
  pairs.pairSingle(moved, (twin, place) => places.includes(place) && suits(twin, place) === true);
  const free = places.filter((place) => pairs.free.has(place));
  for (const [at, twin] of twins.filter((each) => !pairs.placeOf.has(each)).entries()) {
    const place = free[at];
    if (place) pairs.pair(twin, place);
  }
}

function invocationsOf(scene: Scene, node: StateNode): readonly Invocation[] {
  return node.invoke.map((definition, index) => {
    const src = invokedBy(node)[index];
    return { definition, node, index, logic: typeof src === 'string' ? logicOf(scene, src) : src };
  });
}

function logicOf({ machine }: Scene, src: string): AnyActorLogic | undefined {
  const entry = machine && own(coreOf(machine).implementations.actors, src);
  return entry ? logicIn(entry) : undefined;
}

const isRunning = ({ snapshot }: Child) => snapshot.status === 'active';

/**
 * Returns a stored child under its current id, name and logic. Null for a child that is
 * incompatible, or that has ended and is no longer needed.
 */
function reconcileChild(
  scene: Scene,
  child: Child,
  place: Invocation | undefined,
): ReconciledChild | null {
  const { id, stored, snapshot, stages } = child;
  const { definition } = place ?? {};
  const isInline = child.inline !== null && placeInSrc(String(definition?.src)) !== null;
  const src = isInline ? String(definition?.src) : child.src;
  const logic = isInline ? place?.logic : logicOf(scene, src);
  const state = (child.byId ?? child.inline)?.path?.join('.') ?? null;
  const isUseless = child.isInvoked ? place === undefined : !scene.isActive && !logic;
  if (isUseless && !isRunning(child)) {
    if (scene.isActive && scene.isWayDown)
      scene.tell(incompatibilities.forgottenWork('actors', src, state));
    return null;
  }
  if (logic === undefined) scene.tell(incompatibilities.unknownLogic(src, id, state));
  else if (child.isInvoked && place === undefined && scene.isActive) {
    scene.tell(incompatibilities.unknownInvocation(src, id, state));
  } else if (!isSameSort(snapshot, logic))
    scene.tell(incompatibilities.otherSort(child.src, state));
  else {
    const listening = definition && {
      systemId: definition.systemId,
      syncSnapshot: definition.onSnapshot !== undefined,
    };
    // Drop the `systemId` of an ended child. XState would register it, although another actor may
    // be using that id by now.
    const ended = !isRunning(child) && { systemId: undefined };
    const fitted = { ...stored, ...listening, ...ended, src, snapshot };
    return { storedId: id, id: place ? idAt(place) : id, child: fitted, logic, stages };
  }
  return null;
}

/**
 * Whether the stored snapshot is of the same type of logic. A machine has a state value, invoked
 * code has a `key`, and `fromTransition` logic has neither.
 */
function isSameSort(snapshot: StoredActor, logic: AnyActorLogic): boolean {
  // Accept an actor that failed at its start. It has only an error, so its type is unknown.
  if (snapshot.status === 'error' && snapshot.value === undefined) return true;
  if (isMachine(logic)) return snapshot.value !== undefined;
  return snapshot.value === undefined && 'key' in snapshot === (logic.start !== undefined);
}
