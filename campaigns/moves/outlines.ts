/** Makes a machine from a config in JSON, whose actions, guards, delays and actors are only names. */
import {
  type AnyEventObject,
  type AnyStateMachine,
  assign,
  createMachine,
  fromPromise,
  raise,
} from 'xstate';
import { fold } from '../../harness/generated-chart.ts';
import type { Clock } from '../../src/ports.ts';

type Actions = readonly (string | { raise: string })[];
type Transitions = readonly { target?: string[]; guard?: string; actions?: Actions }[];

export interface Outline {
  readonly entry?: Actions;
  readonly exit?: Actions;
  readonly on?: Record<string, Transitions>;
  readonly after?: Record<string, Transitions>;
  readonly always?: Transitions;
  readonly onDone?: Transitions;
  readonly invoke?: readonly { onDone?: Transitions; onError?: Transitions }[];
  readonly states?: Record<string, Outline>;
}

type Facts = { context: { trace: number }; event: AnyEventObject };

const mapValues = <T>(
  all: Record<string, T> | undefined,
  map: (value: T, key: string) => unknown,
) => Object.fromEntries(Object.entries(all ?? {}).map(([key, value]) => [key, map(value, key)]));

const actionsOf = (list: Actions = []) =>
  list.map((name) =>
    typeof name === 'string'
      ? assign({ trace: ({ context }) => fold(context.trace, name) })
      : raise({ type: name.raise }),
  );

const transitionsOf = (list: Transitions = []) =>
  list.map(({ guard, actions, ...rest }) => ({
    ...rest,
    actions: actionsOf(actions),
    guard:
      guard &&
      (({ context, event }: Facts) => fold(context.trace + (event.roll ?? 0), guard) % 7 < 3),
  }));

export function outlinedMachine(root: Outline, clock: Clock, roundMs: number): AnyStateMachine {
  const delays: Record<string, () => number> = {};
  let slots = 0;
  /** Each delay and promise ends at its own time in the next round, so that no two of them race. */
  const nextSlot = () => {
    const offsetMs = 500 + 40 * slots++;
    return () => (Math.floor(clock.now() / roundMs) + 1) * roundMs + offsetMs;
  };
  const call = fromPromise<void, { at: number; fails: boolean }>(async ({ input }) => {
    await new Promise<void>((resolve) => clock.setTimeout(resolve, input.at - clock.now()));
    if (input.fails) throw new Error('declined');
  });
  const configOf = (state: Outline): object => ({
    ...state,
    entry: actionsOf(state.entry),
    exit: actionsOf(state.exit),
    on: mapValues(state.on, transitionsOf),
    after: mapValues(state.after, (list, name) => {
      const dueAt = nextSlot();
      delays[name] = () => dueAt() - clock.now();
      return transitionsOf(list);
    }),
    always: state.always && transitionsOf(state.always),
    onDone: state.onDone && transitionsOf(state.onDone),
    invoke: state.invoke?.map(({ onDone, onError, ...rest }) => {
      const [dueAt, mayFail] = [nextSlot(), onError?.some(({ guard }) => !guard)];
      return {
        ...rest,
        src: 'call',
        input: ({ context }: Facts) => ({ at: dueAt(), fails: mayFail && context.trace % 3 === 0 }),
        onDone: onDone && transitionsOf(onDone),
        onError: onError && transitionsOf(onError),
      };
    }),
    states: mapValues(state.states, configOf),
  });
  // Random guards can make a chart loop.
  const config: object = {
    ...configOf(root),
    context: { trace: 1 },
    options: { maxIterations: 200 },
  };
  return createMachine(config, { actors: { call }, delays });
}
