/** The snapshot of an entity in a page. */
import type { SnapshotFrom, StateValue, StateValueFrom, TagsFrom } from 'xstate';
import { fieldsOf, isPlain } from '../fields.ts';
import type { AskError } from './ask-error.ts';
import * as CLIENT from './limits.ts';
import type { State, Visible } from './protocol.ts';
import type { AsJson, ProgressOf, Shape } from './shape.ts';

/**
 * The snapshot of an entity. Its status is never `error`, because `useSelector` would throw for
 * that status.
 *
 * Snapshots are deeply frozen. A state never goes backwards, whichever process serves the next
 * request, unless the store was restored from a backup. A slow client may skip intermediate states,
 * but gets the newest one.
 *
 * A state can be out of date without being `stale`, as when the server is busy. The client notices
 * a silent stream only after twice `pingMs`. If the server process is disconnected from its
 * cluster, the state can lag until the stream ends. If the entity's move to another node fails, the
 * state can lag for up to 48 s.
 *
 * `can` is true for the events that the rule `send` and the guards allow, and that the state does
 * not defer. An event's payload is unknown until the event is sent, so a rule or guard that reads
 * the payload counts as allowing the event. If a rule or guard throws without reading the payload,
 * `can` is false for the event, and the error is logged.
 *
 * `can` is computed at each transition and for each new stream, so it may be a minute late for a
 * guard that reads the clock. Model such a deadline as an `after` transition instead, which updates
 * `can` when it fires. These guards run on one copy of the context for all watchers, so they must
 * not modify it.
 */
export type EntitySnapshot<TShape extends Shape> = {
  /** True while this state may be out of date, because no connection is confirming it. */
  readonly stale: boolean;
  /** Events sent by this page that have no outcome yet. */
  readonly pending: readonly TShape['event'][];
  /** The error of the last failed event. A later event clears it. */
  readonly failure: AskError | undefined;
  /** When each named delay is due, on the clock of `client.now()`. */
  readonly delays: { readonly [TName in TShape['delay']]?: number };
  /** The latest report of each unfinished step, by step name, as the `progress` rule exposes it. */
  readonly progress: ProgressOf<TShape>;
  matches(state: StateValueFrom<TShape['machine']>): boolean;
  hasTag(tag: TagsFrom<TShape['machine']>): boolean;
  /**
   * Whether the entity accepts an event, judged by its type alone. Also true if that depends on the
   * event's data.
   */
  can(event: { type: TShape['event']['type'] }): boolean;
} & (
  | {
      readonly status: 'active' | 'done';
      readonly value: SnapshotFrom<TShape['machine']>['value'];
      readonly context: AsJson<TShape['view']>;
      /**
       * The entity's generation, which distinguishes it from earlier entities with the same key.
       */
      readonly life: string;
      /** Increases within one generation. */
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
    // Frozen, or Solid's store would replace the events with copies that the client cannot remove.
    pending: Object.freeze(own.pending),
    delays,
    progress,
    matches: (wanted: StateValue) => matches(wanted, shown.value),
    hasTag: (tag: string) => tags?.includes(tag) === true,
    can: ({ type }: { type: string }) => can?.includes(type) === true,
  };
}

/** Reimplements XState's `matchesState`, since importing it would bundle much of XState. */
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
 * Structural sharing: returns `next`, reusing the equal objects of `last`, so that selectors do not
 * re-render. The result is frozen, since some bindings mutate what they receive.
 */
export function reusing<T>(last: unknown, next: T): T {
  if (last === next || typeof next !== 'object' || next === null) return next;
  const copy = Array.isArray(next) ? reusingItems(last, next) : reusingFields(last, next);
  if (hasSameParts(copy, last)) return last as T;
  // A frozen value comes from an earlier snapshot, and keeps its identity if it has only moved.
  return Object.isFrozen(next) && hasSameParts(copy, next) ? next : (Object.freeze(copy) as T);
}

/** Follows items that have shifted, so that a sliding window is not compared item by item. */
function reusingItems(last: unknown, next: readonly unknown[]): unknown[] {
  // Both arrays are spread, because the methods of a frozen array are slow.
  const before = Array.isArray(last) ? [...last] : [];
  let shift = 0;
  let searches = 0;
  return [...next].map((item, at) => {
    if (item === before[at + shift] || typeof item !== 'object' || item === null) return item;
    const part = reusing(before[at + shift], item);
    if (part === before[at + shift] || !Object.isFrozen(item)) return part;
    const from = searches++ < CLIENT.maxSearches ? before.indexOf(item) : -1;
    if (from < 0) return part;
    shift = from - at;
    return item;
  });
}

function reusingFields(last: unknown, next: object): object {
  const before = fieldsOf(last);
  return Object.fromEntries(
    Object.entries(next).map(([name, part]) => [
      name,
      reusing(Object.hasOwn(before, name) ? before[name] : undefined, part),
    ]),
  );
}

function hasSameParts(some: object, other: unknown): boolean {
  if (Array.isArray(some)) {
    const isAlike = Array.isArray(other) && some.length === other.length;
    return isAlike && some.every((item, at) => item === other[at]);
  }
  // Key order counts too, since a page that lists an object's keys shows it.
  return (
    isPlain(other) &&
    hasSameParts(Object.keys(some), Object.keys(other)) &&
    hasSameParts(Object.values(some), Object.values(other))
  );
}
