import type { AnyStateMachine, StateSchemaFrom } from 'xstate';

/** The union of a machine's state paths, such as `'charging' | 'charging.calling'`. */
export type StatePath<TMachine> = TMachine extends AnyStateMachine
  ? PathsBelow<StateSchemaFrom<TMachine>>
  : // A machine whose tags have the type `never`, as that of `debounced` has, fails the test above.
    TMachine extends { readonly root: unknown }
    ? string
    : never;

/**
 * The paths of the states below `TState`. It falls back to `string` for a machine without `setup`,
 * whose states XState's types omit.
 */
type PathsBelow<TState> = 0 extends 1 & TState
  ? string
  : TState extends { readonly states: infer TInner }
    ? {
        [TKey in keyof TInner & string]: TKey | `${TKey}.${PathsBelow<TInner[TKey]>}`;
      }[keyof TInner & string]
    : 'states' extends keyof TState
      ? string
      : never;
