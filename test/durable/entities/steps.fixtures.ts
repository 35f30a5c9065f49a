import { type AnyActorLogic, type createMachine, setup } from 'xstate';
import { type StepArgs, type StepOptions, step } from '../../../src/machine.ts';
import { EntityNodes, keepError, keepOutput } from './entity-nodes.ts';

/**
 * A machine that invokes `work` on the event `go`, and keeps its output or error in the context.
 */
export function jobOf(work: AnyActorLogic, handlesErrors = true) {
  return setup({ actors: { work } }).createMachine({
    context: ({ input }) => ({ ...(input as { key: string }), result: undefined as unknown }),
    initial: 'idle',
    states: {
      idle: { on: { go: 'working' } },
      working: {
        invoke: {
          id: 'work',
          src: 'work',
          input: ({ context }) => context.key,
          onDone: { target: 'idle', actions: keepOutput },
          ...(handlesErrors && { onError: { target: 'idle', actions: keepError } }),
        },
        on: { cancel: 'idle' },
      },
    },
  } as Parameters<typeof createMachine>[0] as never);
}

export interface Call extends StepArgs<string> {
  readonly at: number;
  resolve(output: unknown): void;
  reject(error: unknown): void;
}

/**
 * `begin` gets each call of the step when it starts, and may settle it. The test settles the other
 * calls.
 */
export async function startJobs(
  options: StepOptions,
  begin: (call: Call) => void = () => {},
  { nodes = 1, handlesErrors = true, maxAwake = 1_000 } = {},
) {
  const calls: Call[] = [];
  const work = step<unknown, string>(
    (args) =>
      new Promise((resolve, reject) => {
        const call = { ...args, at: site.sim.clock.wallNow(), resolve, reject };
        calls.push(call);
        begin(call);
      }),
    options,
  );
  const machine = jobOf(work, handlesErrors);
  const site: EntityNodes = await EntityNodes.start(
    () => [{ name: 'jobs', machine, maxAwake }],
    nodes,
  );
  const tell = async (type: string, ...keys: readonly string[]) => {
    for (const key of keys) await site.sim.settle(site.get('jobs', key).ask({ type }));
    await site.sim.advance(100);
  };
  const state = async (key = 'a') =>
    (await site.sim.settle(site.get('jobs', key).snapshot())) as {
      readonly context: { readonly result: unknown };
      readonly steps?: readonly { readonly status: string; readonly retryAt: number | null }[];
      readonly halted?: string;
    };
  return { site, calls, tell, state, inputs: () => calls.map(({ input }) => input).join(' ') };
}

export const failing = ({ reject, attempt }: Call) => reject(new Error(`503 no. ${attempt}`));
