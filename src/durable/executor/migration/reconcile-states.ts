/** Maps the stored states of one machine, active or in its history, to the current chart. */
import type { AnyStateMachine, StateValue } from 'xstate';
import { doneType, escapedId } from '../../../xstate/ids.ts';
import { coreOf, type StateNode, statesOf, takes } from '../../../xstate/machines.ts';
import type { StoredHistory } from '../../record/entity-record.ts';
import {
  droppedHistory,
  type Incompatibility,
  IncompatibilityError,
  twoStates,
  unknownState,
} from './incompatibilities.ts';
import { type Leaf, movedPath, own, type Path, type Stage } from './migrations.ts';

/** The result of looking up a stored state id. */
export interface Traced {
  /** The state in the current machine. Undefined if the machine has no such state. */
  readonly node: StateNode | undefined;
  /**
   * The state's path after the migrations. Null if the state was not found and its stored id
   * contains no path, as with a custom `id`.
   */
  readonly path: Path | null;
  /**
   * The state's name before the last migration, such as `form.address` or `#customId`. An error
   * message uses it to suggest an entry for that migration's `states`, which maps old names to new.
   */
  readonly before: string;
}

export const pathString = ({ path }: { readonly path: Path }): string => path.join('.');

const charts = new WeakMap<AnyStateMachine, Chart>();

export function chartOf(machine: AnyStateMachine): Chart {
  return charts.getOrInsertComputed(machine, () => new Chart(coreOf(machine).root));
}

export class Chart {
  readonly #root: StateNode;
  readonly #byId: ReadonlyMap<string, StateNode>;
  readonly #byPath: ReadonlyMap<string, StateNode>;
  readonly #histories: readonly StateNode[];
  readonly #invokes: readonly {
    node: StateNode;
    index: number;
    definition: StateNode['invoke'][number];
  }[];
  /**
   * Each state that contains a transition to its own history state. For example, `form` is listed
   * if `form.address` has a transition to `form.hist`. Such a transition can make XState enter two
   * children of a non-parallel state at once (see `#mayOverlap`).
   */
  readonly #loops: readonly StateNode[];

  constructor(root: StateNode) {
    const nodes = statesOf(root).map(([, node]) => node);
    this.#root = root;
    this.#byId = new Map(nodes.map((node) => [String(node.id), node]));
    this.#byPath = new Map(nodes.map((node) => [pathString(node), node]));
    this.#histories = nodes.filter(isHistory);
    this.#invokes = nodes.flatMap((node) =>
      node.invoke.map((definition, index) => ({ node, index, definition })),
    );
    this.#loops = nodes
      .flatMap(({ transitions, always = [] }) => [...transitions.values(), always].flat())
      .flatMap(({ source, target = [] }) =>
        target.flatMap(({ type, parent }) =>
          type === 'history' && parent && isWithin(source, parent) ? parent : [],
        ),
      );
  }

  /** Each `invoke` of the actor with this name, in all states. */
  invokesOf(src: string) {
    return this.#invokes.filter(({ definition }) => definition.src === src);
  }

  /** Whether any state has a transition for this event type. */
  takes(type: string): boolean {
    return [...this.#byPath.values()].some((node) => takes(node, type));
  }

  /**
   * Whether a quirk of XState may make two children of this state active at once, although the
   * state is not parallel. The quirk occurs when one event triggers two transitions. The first
   * leads to a history state from inside its parent, such as from `form.address` to `form.hist`.
   * The second is in a parallel region.
   */
  #mayOverlap(node: StateNode): boolean {
    return this.#loops.some((loop) => isWithin(loop, node) || isWithin(node, loop));
  }

  /**
   * The states that may be active although the stored state value does not list them. Through a
   * quirk, XState can enter two children of a non-parallel state at once (see `#mayOverlap`), and
   * list only one of them. The unlisted child may still have running delays and invocations.
   */
  hiddenBeside(present: readonly StateNode[]): readonly StateNode[] {
    if (this.#loops.length === 0) return [];
    return present
      .filter((node) => node.type === 'compound' && this.#mayOverlap(node))
      .flatMap((node) => Object.values<StateNode>(node.states))
      .filter((node) => !present.includes(node))
      .flatMap((node) => statesOf(node).map(([, each]) => each));
  }

  /**
   * Returns a function that maps the stored state ids of one machine to its current states.
   *
   * XState builds a state's id from the machine's id and the state's path, as in `shop.paying`. To
   * get the path, the machine's old id must be cut off. But that id is not stored, and may contain
   * dots: `shop.v1.paying` could be `v1.paying` in `shop`, or `paying` in `shop.v1`. So it is
   * guessed:
   * - First assume the machine's current id, or one segment if a stored id starts differently. Keep
   *   this guess if at least one of `ids` then names an existing state.
   * - Otherwise try `shop`, `shop.v1` and so on, until all `ids` name states that `suit` accepts.
   */
  tracer(ids: readonly string[], stages: readonly Stage[], suit: (node: StateNode) => boolean) {
    const by = (machine?: string) => (id: string) => this.#trace(id, stages, machine);
    const made = ids.filter((id) => id.includes('.') && !this.#isChosen(id));
    const usual = by();
    if (made.some((id) => usual(id).node)) return usual;
    const parts = made[0]?.split('.') ?? [];
    for (let length = 1; length < parts.length; length += 1) {
      const trace = by(parts.slice(0, length).join('.'));
      if (made.map(trace).every(({ node }) => node && suit(node))) return trace;
    }
    return usual;
  }

  /** Whether the application has set this id explicitly on a state or on the machine. */
  #isChosen(id: string): boolean {
    const chosen = this.#byId.get(id)?.config.id;
    return chosen !== undefined && String(chosen) === id;
  }

  /**
   * Finds the state of the current machine that a stored state id refers to, by applying the
   * migrations. The id is either one that the application has set, or the machine's id followed by
   * the state's path, as in `shop.paying`.
   */
  #trace(id: string, stages: readonly Stage[], machine = this.#root.id): Traced {
    const rest = id.startsWith(`${machine}.`) ? id.slice(machine.length) : id;
    let path: Path | null =
      id.includes('.') && !this.#isChosen(id) ? rest.split('.').slice(1) : null;
    let isMoved = false;
    let before = '';
    const name = () => path?.join('.') ?? `#${id}`;
    for (const { names } of stages) {
      before = name();
      const byId: string | undefined = isMoved ? undefined : own(names.states, `#${id}`);
      const next: Path | null = byId?.split('.') ?? (path && movedPath(path, names));
      isMoved ||= next !== path;
      path = next;
    }
    const known = isMoved ? undefined : this.#byId.get(id);
    const node = known ?? (path ? this.#byPath.get(path.join('.')) : undefined);
    return { node, path: node?.path ?? path, before: before || name() };
  }

  /**
   * Expands an actor's stored leaf states into its state value and the list of all its active
   * states. If the current machine has added children or regions to a stored state, their initial
   * states become active, as in XState.
   *
   * @throws IncompatibilityError
   */
  resolve(leaves: readonly Leaf[]): { value: StateValue; nodes: readonly StateNode[] } {
    const chosen = new Map<StateNode, Set<StateNode>>();
    const incompatibilities = leaves.flatMap((leaf) => this.#choose(leaf, chosen) ?? []);
    if (incompatibilities.length > 0) throw new IncompatibilityError(...incompatibilities);
    const nodes: StateNode[] = [];
    const enter = (node: StateNode): StateValue => {
      nodes.push(node);
      const inner = Object.values<StateNode>(node.states).filter((each) => !isHistory(each));
      const entered = node.type === 'parallel' ? inner : [...(chosen.get(node) ?? [])];
      if (node.type === 'parallel' || entered.length > 1) {
        return Object.fromEntries(entered.map((each) => [each.key, enter(each)]));
      }
      const child = inner.length === 0 ? undefined : (entered[0] ?? initialOf(node, inner));
      if (child === undefined) return {};
      const value = enter(child);
      return child.type === 'atomic' || child.type === 'final' ? child.key : { [child.key]: value };
    };
    return { value: enter(this.#root), nodes };
  }

  #choose({ path, before }: Leaf, chosen: Map<StateNode, Set<StateNode>>): Incompatibility | null {
    let node = this.#root;
    for (const [depth, key] of path.entries()) {
      const child: StateNode | undefined = own(node.states, key);
      // Compute the path that this state had before the last migration. An error suggests it as the
      // key of a new entry in that migration's `states`. If `a.b.c` is stored and `a.b` is missing,
      // the key is `a.b`, because moving a state also moves the states inside it.
      const old = before.slice(0, Math.max(1, before.length - (path.length - 1 - depth))).join('.');
      if (child === undefined || isHistory(child)) {
        return unknownState(path.slice(0, depth + 1).join('.'), old, false);
      }
      const siblings = chosen.get(node) ?? new Set();
      const [other = child] = siblings;
      // Two active children of a non-parallel state are an incompatibility, unless XState itself
      // entered both, as it can after a transition to a history state (see `#mayOverlap`). XState
      // cannot be the cause if:
      // - a migration has moved the state, or
      // - the first child (`other`) is atomic, since XState would then have stored only that child.
      const isOfXState = path === before && other.type !== 'atomic' && this.#mayOverlap(node);
      if (other !== child && node.type !== 'parallel' && !isOfXState) {
        return twoStates(pathString(other), pathString(child), old);
      }
      chosen.set(node, siblings.add(child));
      node = child;
    }
    return null;
  }

  /**
   * Maps the states that each history state remembers to the current chart, and reports those that
   * no longer exist. XState would silently ignore them, and later enter the initial state.
   */
  history(
    stored: StoredHistory,
    stages: readonly Stage[],
    report: (incompatibility: Incompatibility) => void,
  ) {
    // Convert the state ids to strings, since XState allows numeric ones.
    const ids = Object.entries(stored).map(
      ([id, states]) => [id, ...states.map((state) => String(state.id))] as const,
    );
    const trace = this.tracer(ids.flat(), stages, () => true);
    const entries = ids.map(([id, ...states]) => ({
      traced: trace(id),
      remembered: states.map(trace),
    }));
    const free = this.#histories.filter((node) => entries.every((e) => e.traced.node !== node));
    const reconciled: Record<string, readonly { readonly id: string }[]> = {};
    for (const { traced, remembered } of entries) {
      const name = traced.path?.join('.') ?? traced.before;
      const node =
        traced.node && isHistory(traced.node)
          ? traced.node
          : this.#successorOf(traced, remembered, free);
      const gone = remembered.filter((each) => each.node === undefined);
      const nodes = remembered.flatMap((each) => each.node ?? []);
      if (node === undefined) {
        report(this.#renamedParent(traced, gone, free) ?? droppedHistory(name));
      } else if (gone.length > 0) {
        for (const { path, before } of gone) {
          report(unknownState(path?.join('.') ?? before, before, true));
        }
      } else if (nodes.every((each) => isBelow(each, node.parent))) {
        reconciled[node.id] = [...new Set(nodes)].map(({ id }) => ({ id: escapedId(id) }));
      } else report(droppedHistory(name));
    }
    return reconciled;
  }

  /**
   * Guesses the new name of a stored history state that the machine no longer has. `free` lists the
   * machine's history states that match no stored one. If exactly one of them has the same parent
   * as the stored history state, it is returned.
   */
  #successorOf({ path }: Traced, remembered: readonly Traced[], free: readonly StateNode[]) {
    const successors = free.filter(({ parent }) =>
      path
        ? parent !== undefined && pathString(parent) === path.slice(0, -1).join('.')
        : remembered.every(({ node }) => node && isBelow(node, parent)),
    );
    return successors.length === 1 ? successors[0] : undefined;
  }

  /**
   * Detects that the parent of a stored history state was probably renamed. For example, the record
   * has `form.hist`, which remembers `form.address`. The machine has no `form`, but it has
   * `wizard.address` and `wizard.hist`. `free` lists the history states that match no stored one,
   * such as `wizard.hist`. Returns an incompatibility that reports `form` as unknown, or null if
   * there is no sign of a rename.
   */
  #renamedParent({ path, before }: Traced, gone: readonly Traced[], free: readonly StateNode[]) {
    const outer = path?.slice(0, -1);
    if (outer === undefined || this.#byPath.has(outer.join('.'))) return null;
    const keys = gone.flatMap((each) => each.path?.[outer.length] ?? []);
    const isAlike = ({ parent }: StateNode) => keys.some((key) => own(parent?.states, key));
    const old = before.split('.').slice(0, -1).join('.');
    return free.some(isAlike) ? unknownState(outer.join('.'), old, true) : null;
  }
}

/**
 * Finds an active state that a new version of the machine has made final. XState reacts to a final
 * state only on entering it, so the restored machine would be stuck: it would neither finish nor
 * take the enclosing state's `onDone`. A final state is not returned if a machine can normally stay
 * in it, as when that `onDone` is missing, has a guard or has no target.
 */
export function unfinishedIn(nodes: readonly StateNode[]): StateNode | undefined {
  const finals = nodes.filter(({ type }) => type === 'final');
  if (finals.length === 0) return undefined;
  const isDone = (node: StateNode): boolean =>
    node.type === 'parallel'
      ? nodes.every((each) => each.parent !== node || each.type === 'final' || isDone(each))
      : finals.some(({ parent }) => parent === node);
  const leaves = ({ parent, id, transitions }: StateNode) => {
    const ways = transitions.get(doneType(id)) ?? [];
    const isSure = ways.some(({ guard }) => !guard) && ways.every(({ target }) => target?.length);
    return parent === undefined || isSure;
  };
  const done = nodes.find((node) => isDone(node) && leaves(node));
  return done && finals.find((each) => isBelow(each, done));
}

function isWithin(node: StateNode, outer: StateNode): boolean {
  return node === outer || isBelow(node, outer);
}

function isHistory({ type }: StateNode): boolean {
  return type === 'history';
}

export function isBelow({ parent }: StateNode, outer: StateNode | undefined): boolean {
  return parent !== undefined && (parent === outer || isBelow(parent, outer));
}

/**
 * The state's initial child. If that is a history state, the first child is used, because there is
 * no history to go by.
 */
function initialOf(node: StateNode, inner: readonly StateNode[]): StateNode | undefined {
  const [initial] = node.initial.target;
  return initial && inner.includes(initial) ? initial : inner[0];
}
