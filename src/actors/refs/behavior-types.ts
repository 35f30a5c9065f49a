/** Types for an actor's input and state, inferred from its behavior. */
import type { AnyActorLogic, InputFrom, SnapshotFrom, StateValue } from 'xstate';
import type { Server } from './behavior.ts';

/** What `snapshot()` resolves to. `unknown` for a function, and without a type argument. */
export type StateOf<TBehavior> = TBehavior extends AnyActorLogic
  ? SentSnapshot<SnapshotFrom<TBehavior>>
  : TBehavior extends Server<infer TState, infer _Call, infer _Cast>
    ? TState
    : unknown;

/** A `LogicSnapshot` with the types of the logic. */
type SentSnapshot<TSnapshot> = {
  readonly status: 'active' | 'done' | 'error' | 'stopped';
  readonly value: FieldOf<TSnapshot, 'value'>;
  readonly context: FieldOf<TSnapshot, 'context'>;
  readonly output?: FieldOf<TSnapshot, 'output'>;
  readonly error?: unknown;
  matches(state: StateValue): boolean;
};

type FieldOf<TObject, TName> = TName extends keyof TObject ? TObject[TName] : undefined;

/** The `input` of `spawn`. `unknown` for a function, and without a type argument. */
export type InputOf<TBehavior> = TBehavior extends AnyActorLogic
  ? InputFrom<TBehavior>
  : TBehavior extends { init(input: infer TInput): unknown }
    ? TInput
    : unknown;

/**
 * The values that certainly are not a `TInput`: a primitive of another type, an object with a field
 * of the wrong primitive type, or an object that lacks a required field. Wider types do not count
 * as a mismatch, such as `unknown`, `object`, or `string` where a union of literals is expected.
 * They may hold a valid input, and existing programs pass them.
 */
export type Mismatch<TInput> = unknown extends TInput
  ? never
  :
      | OtherPrimitive<TInput>
      | ([NonNullable<TInput>] extends [object] ? WrongField<NonNullable<TInput>> : never);

type WrongField<TInput, TName = keyof TInput> = TName extends keyof TInput
  ?
      | Record<TName, OtherPrimitive<TInput[TName]>>
      | (Record<TName, OtherPrimitive<TInput[TName]>> & OtherFields)
      | (undefined extends TInput[TName] ? never : Partial<Record<TName, never>> & OtherFields)
  : never;

/** Lets an object literal have further fields. */
type OtherFields = Record<string, unknown>;

type OtherPrimitive<TValue, TKind = string | number | boolean | bigint> = TKind extends TValue
  ? never
  : [Extract<TValue, TKind extends boolean ? boolean : TKind>] extends [never]
    ? TKind
    : never;

/** Not a valid promise, so the compiler reports the `await` of a `spawn` with a wrong input. */
export interface WrongInput<TExpected> {
  then(expectedInput: { readonly input: TExpected }): never;
}
