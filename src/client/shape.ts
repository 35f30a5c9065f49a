/** The types that a client gets from the type of a handler. Nothing here exists at run time. */
import type { AnyStateMachine } from 'xstate';

/** The types that a client knows about a kind. */
export interface Shape {
  machine: AnyStateMachine;
  event: { type: PropertyKey };
  view: unknown;
  answers: unknown;
  delay: string;
  /** The `progress` rules, by step name. */
  progress?: unknown;
  /** The arguments of `create` before its options; `never` if the kind does not expose `create`. */
  creation: readonly unknown[];
}

/** The result of `expose`. */
export interface Exposed<TShape extends Shape = Shape> {
  readonly '~shape'?: TShape;
}

/** A type after a JSON round trip: a Date becomes a string, and a Map loses its contents. */
export type AsJson<T> = T extends { toJSON(): infer TJson }
  ? TJson
  : T extends
        | ReadonlyMap<unknown, unknown>
        | ReadonlySet<unknown>
        | bigint
        | ((...args: never[]) => unknown)
    ? never
    : T extends object
      ? { readonly [TKey in keyof T]: AsJson<T[TKey]> }
      : T;

export type ProgressOf<TShape extends Shape> = {
  readonly [TName in keyof TShape['progress']]?: TShape['progress'][TName] extends (
    ...args: never[]
  ) => infer TShown
    ? AsJson<TShown>
    : never;
};

export type AnswerTo<TShape extends Shape, TType> = TType extends keyof TShape['answers']
  ? TShape['answers'][TType] extends (...args: never[]) => infer TAnswer
    ? AsJson<TAnswer>
    : never
  : undefined;
