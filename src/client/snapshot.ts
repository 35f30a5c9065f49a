/** The snapshot of an entity in a page. */
import type { SnapshotFrom, StateValue, StateValueFrom, TagsFrom } from 'xstate';
import { fieldsOf } from '../fields.ts';
import type { AskError } from './ask-error.ts';
import type { State, Visible } from './protocol.ts';
import type { AsJson, ProgressOf, Shape } from './shape.ts';

/** Its status is never `error`, for which `useSelector` would throw. */
export type EntitySnapshot<TShape extends Shape> = {
  /** No connection vouches for this state at the moment. */
  readonly stale: boolean;
  /** The events of this page without an outcome yet. */
  readonly pending: readonly TShape['event'][];
  /** The error of the last event that has failed. A later click clears the error. */
  readonly failure: AskError | undefined;
  /** When they end, by `client.now()`. */
  readonly delays: { readonly [TName in TShape['delay']]?: number };
  /** By the name of each open step: its last report, as the rule `progress` shows it. */
  readonly progress: ProgressOf<TShape>;
  matches(state: StateValueFrom<TShape['machine']>): boolean;
  hasTag(tag: TagsFrom<TShape['machine']>): boolean;
  /** By the type alone. True as well if the outcome depends on the data of the event. */
  can(event: { type: TShape['event']['type'] }): boolean;
} & (
  | {
      readonly status: 'active' | 'done';
      readonly value: SnapshotFrom<TShape['machine']>['value'];
      readonly context: AsJson<TShape['view']>;
      /** Tells the entity from earlier ones with its key. */
      readonly life: string;
      /** Grows within one life. */
      readonly revision: number;
    }
  | {
      readonly status: 'loading' | 'missing' | 'unavailable';
      readonly value?: undefined;
      readonly context?: undefined;
      readonly life?: undefined;
      readonly revision?: undefined;
    }
);

export interface Parts {
  readonly state: State;
  readonly stale: boolean;
  readonly pending: readonly object[];
  readonly failure: AskError | undefined;
}

const NONE = Object.freeze({});

export function snapshotOf({ state, ...own }: Parts): object {
  const {
    can,
    tags,
    delays = NONE,
    progress = NONE,
    ...shown
  }: Partial<Omit<Visible, 'status' | 'life'>> & {
    readonly status: string;
  } = state;
  return {
    ...shown,
    ...own,
    // Solid's store would replace the events with copies, which the client could never remove.
    pending: Object.freeze(own.pending),
    delays,
    progress,
    matches: (wanted: StateValue) => matches(wanted, shown.value),
    hasTag: (tag: string) => tags?.includes(tag) === true,
    can: ({ type }: { type: string }) => can?.includes(type) === true,
  };
}

/** As `matchesState` of XState, whose import would bring a large part of it into the page. */
function matches(wanted: StateValue | undefined, value: StateValue | undefined): boolean {
  if (wanted === undefined || value === undefined) return false;
  if (typeof wanted !== 'string') {
    if (typeof value === 'string') return false;
    return Object.keys(wanted).every((name) => matches(wanted[name], value[name]));
  }
  const [, name = wanted, below] = /^(.*?)\.(.*)$/s.exec(wanted) ?? [];
  if (below !== undefined) return matches({ [name]: below }, value);
  return typeof value === 'string' ? value === name : Object.hasOwn(value, name);
}

/**
 * `next`, with the objects of `last` where they are equal, so that selectors render nothing anew.
 * The result is frozen, since some bindings write into what they get.
 */
export function reusing<T>(last: unknown, next: T): T {
  if (typeof next !== 'object' || next === null) return next;
  const before = fieldsOf(last);
  const entries = Object.entries(next).map(([name, part]): [string, unknown] => [
    name,
    reusing(Object.hasOwn(before, name) ? before[name] : undefined, part),
  ]);
  const names = Object.keys(before);
  const isEqual =
    before === last &&
    Array.isArray(last) === Array.isArray(next) &&
    names.length === entries.length &&
    // A page that lists the keys of an object shows their order.
    entries.every(([name, part], at) => name === names[at] && part === before[name]);
  if (isEqual) return last as T;
  const copy = Array.isArray(next) ? entries.map(([, part]) => part) : Object.fromEntries(entries);
  return Object.freeze(copy) as T;
}
