/**
 * Generates statecharts from a seed, with nested and parallel states, history and final states,
 * `always`, raised events, transitions on the root, and several guards that lead to one target.
 *
 * Each action folds its name into `context.trace`, and each guard depends on that number. So an
 * action that is lost, repeated or reordered changes the context, and soon the state.
 */
import {
  type AnyStateMachine,
  type AnyStateNodeConfig,
  assign,
  createMachine,
  enqueueActions,
} from 'xstate';
import { seededRandom } from '../src/testing/clock/random.ts';

export const EVENT_TYPES = ['go', 'back', 'skip', 'note.added', 'note.removed'] as const;
/** Without `*`, which would also take the events of finished states, in an endless loop. */
const DESCRIPTORS = [...EVENT_TYPES, 'note.*'];
const MAX_DEPTH = 3;
/**
 * The most raised events and guarded `always` transitions that may follow one event. This rules out
 * endless loops.
 */
const FUEL = 4;

interface Context {
  readonly trace: number;
  readonly fuel: number;
}

/** Only an event from outside has a `roll`. */
export interface RolledEvent {
  readonly type: string;
  readonly roll?: number;
}

interface Facts {
  readonly context: Context;
  readonly event: RolledEvent;
}

interface Outline {
  readonly key: string;
  /** The state as the target of a transition. */
  readonly target: string;
  readonly type: 'atomic' | 'compound' | 'parallel' | 'final' | 'history';
  readonly hasOwnId: boolean;
  readonly children: readonly Outline[];
}

export function fold(trace: number, text: string): number {
  let folded = trace;
  for (const char of text) folded = (folded * 31 + char.charCodeAt(0)) % 1_000_003;
  return folded;
}

const flat = (state: Outline): readonly Outline[] => [state, ...state.children.flatMap(flat)];

export function generatedChart(seed: number): AnyStateMachine {
  const random = seededRandom(seed);
  const below = (bound: number) => Math.floor(random.float() * bound);
  const chance = (share: number) => random.float() < share;
  const pick = <T>(items: readonly T[]) => items[below(items.length)] as T;
  const times = <T>(count: number, make: () => T) => Array.from({ length: count }, make);
  const guards: Record<string, (facts: Facts) => boolean> = {};
  let names = 0;
  const nextName = (prefix: string) => `${prefix}${names++}`;

  function outline(type: Outline['type'], parent: string, depth: number): Outline {
    const key = nextName('s');
    const hasOwnId = depth === 0 || chance(0.2);
    const target = hasOwnId ? `#${key}` : `${parent}.${key}`;
    const types =
      type === 'parallel' ? regionTypes() : type === 'compound' ? childTypes(depth) : [];
    const children = types.map((each) => outline(each, target, depth + 1));
    return { key, target, type, hasOwnId, children };
  }

  const regionTypes = () => times(2 + below(2), () => 'compound' as const);

  function childTypes(depth: number): Outline['type'][] {
    const nests = () => depth + 1 < MAX_DEPTH && chance(0.35);
    return [
      ...times(2 + below(2), () => (nests() ? pick(['compound', 'parallel'] as const) : 'atomic')),
      ...(chance(depth === 0 ? 0.2 : 0.5) ? (['final'] as const) : []),
      ...(depth > 0 && chance(0.35) ? (['history'] as const) : []),
    ];
  }

  const root = outline(chance(0.15) ? 'parallel' : 'compound', '', 0);
  const all = flat(root).slice(1);

  function traced(refuel?: (facts: Facts) => number) {
    const name = nextName('action');
    return assign(({ context, event }: Facts) => ({
      trace: fold(context.trace, name),
      fuel: refuel?.({ context, event }) ?? context.fuel,
    }));
  }

  function raised() {
    const type = pick(EVENT_TYPES);
    return enqueueActions(({ context, enqueue }) => {
      if (context.fuel === 0) return;
      enqueue.assign({ fuel: context.fuel - 1 });
      enqueue.raise({ type });
    });
  }

  /** A named or an inline guard, which passes about half of the time. */
  function guard(needsFuel = false) {
    const name = nextName('guard');
    const passes = ({ context, event }: Facts) =>
      !(needsFuel && context.fuel === 0) && fold(context.trace + (event.roll ?? 0), name) % 7 < 3;
    if (chance(0.3)) return { guard: (facts: Facts) => passes(facts) };
    guards[name] = passes;
    return { guard: name };
  }

  /** The transitions for one event. Often they all have the same target. */
  function alternatives(siblings: readonly Outline[]) {
    const target = () => pick(siblings.length > 0 && chance(0.7) ? siblings : all).target;
    const shared = chance(0.4) ? target() : undefined;
    const count = 1 + below(3);
    return Array.from({ length: count }, (_, index) => ({
      ...((index < count - 1 || chance(0.3)) && guard()),
      ...(chance(0.85) && { target: shared ?? target(), reenter: chance(0.2) }),
      actions: [
        traced(({ context, event }) => (event.roll === undefined ? context.fuel : FUEL)),
        ...(chance(0.2) ? [raised()] : []),
      ],
    }));
  }

  function eventless(state: Outline, siblings: readonly Outline[]) {
    const spend = traced(({ context }) => Math.max(0, context.fuel - 1));
    // Without a guard, an `always` leads only forward, so that it cannot be part of a loop.
    const later = siblings.slice(siblings.indexOf(state) + 1).find(({ type }) => type === 'atomic');
    return [
      { ...guard(true), target: pick(all).target, actions: spend },
      ...(later && state.type === 'atomic' && chance(0.5) ? [{ target: later.target }] : []),
    ];
  }

  function configOf(state: Outline, siblings: readonly Outline[]): AnyStateNodeConfig {
    const { key, type, children } = state;
    const named = { type, ...(state.hasOwnId && { id: key }) };
    if (type === 'history') return { ...named, history: pick(['shallow', 'deep'] as const) };
    const entry = [traced(), ...(chance(0.1) ? [raised()] : [])];
    if (type === 'final') return { ...named, entry };
    // An empty transition forbids an event that an ancestor takes.
    const on = times(state === root ? below(3) : 1 + below(3), () => [
      pick(DESCRIPTORS),
      chance(0.08) ? {} : alternatives(siblings),
    ]);
    const exits = siblings.filter((sibling) => sibling.type === 'atomic');
    const inner = type === 'parallel' ? [] : children;
    return {
      ...{ ...named, entry, exit: traced(), on: Object.fromEntries(on) },
      ...(type === 'compound' && { initial: children[0]?.key }),
      ...(state !== root && chance(0.2) && { always: eventless(state, siblings) }),
      ...(children.length > 0 && exits.length > 0 && { onDone: pick(exits).target }),
      states: Object.fromEntries(children.map((child) => [child.key, configOf(child, inner)])),
    };
  }

  const config = { ...configOf(root, []), context: { trace: seed, fuel: FUEL } };
  // XState cannot infer the types of a config that is assembled at run time.
  return createMachine(config as never, { guards } as never);
}
