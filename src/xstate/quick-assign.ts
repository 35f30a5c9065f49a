/** Runs `assign` as XState does, but makes no snapshot: that takes most of its time. */
import type { ActionArgs, AnyMachineSnapshot, EventObject, MachineContext } from 'xstate';

export type Info = ActionArgs<MachineContext, EventObject, EventObject>;
type Spawn = (source: unknown, options: unknown) => unknown;
type Assigner = (args: Info & { readonly spawn: Spawn }, params: unknown) => unknown;

/** An action made by `assign`, with the method that XState calls. */
export interface Assign {
  readonly assignment: Assigner | Readonly<Record<string, unknown>>;
  resolve(
    scope: object,
    before: AnyMachineSnapshot,
    info: Info,
    params: unknown,
    action: Pick<Assign, 'assignment'>,
    extra: object,
  ): readonly [next: AnyMachineSnapshot, ...unknown[]];
}

/** Changes the context and the children of `draft`, a copy of the snapshot for one step. */
export function runAssign(
  action: Assign,
  draft: AnyMachineSnapshot,
  scope: object,
  info: Info,
  params: unknown,
): void {
  const { context, event, self, system } = info;
  // XState throws its error.
  if (!context) action.resolve(scope, draft, info, params, action, {});
  let spawned: object | undefined;
  // Only XState's `assign` can spawn. `before` has no children, or each spawn would copy them all.
  const spawn: Spawn = (source, options) => {
    let child: unknown;
    const assignment: Assigner = (args) => {
      child = args.spawn(source, options);
    };
    const before = { ...draft, context, children: {} };
    const [{ children }] = action.resolve(scope, before, info, params, { assignment }, {});
    spawned = Object.assign(spawned ?? {}, children);
    return child;
  };
  const update = updateOf(action, { context, event, spawn, self, system }, params);
  draft.context = Object.assign({}, context, update);
  if (spawned) draft.children = { ...draft.children, ...spawned };
}

function updateOf({ assignment }: Assign, ...[args, params]: Parameters<Assigner>): unknown {
  if (typeof assignment === 'function') return assignment(args, params);
  const update: Record<string, unknown> = {};
  for (const key of Object.keys(assignment)) {
    const value = assignment[key];
    update[key] = typeof value === 'function' ? value(args, params) : value;
  }
  return update;
}
