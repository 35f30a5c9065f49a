/** Simulated workers of one queue, whose calls are recorded. */
import { onTestFinished } from 'vitest';
import { defineQueue, type Queue, type QueueOptions, queue } from '../../../src/durable/index.ts';
import { createSimulation } from '../../../src/testing/index.ts';

export const [MINUTE_MS, HOUR_MS] = [60_000, 3_600_000];

export const range = (length: number) => Array.from({ length }, (_, index) => index);

export const failing = (fields: object = {}) => Object.assign(new Error('status 503'), fields);

export interface Call {
  /** The input, or with `batch` the list of inputs. */
  readonly input: unknown;
  readonly key: string;
  readonly queueKey: string;
  readonly attempt: number;
  readonly signal: AbortSignal;
  /** Lets virtual time pass, unless the call is aborted. */
  takes(ms: number): Promise<void>;
}

type Options = Partial<QueueOptions> & { batch?: number | undefined; run?(call: Call): unknown };

export async function startQueue({ run, ...first }: Options = {}) {
  let options = first;
  const calls: Call[] = [];
  /** The inputs whose calls have succeeded. */
  const done: unknown[] = [];
  const logged: string[] = [];
  let handle: Queue;
  const note = (_: unknown, text: string) => void logged.push(text);
  const sim = createSimulation({
    seed: 1,
    nodes: 1,
    config: { logger: { debug() {}, info() {}, warn: note, error: note } },
    onStart: ({ cluster, clock }) => {
      const recorded = async ({ items, ...args }: Call & { items?: Call[] }) => {
        const input = items?.map((item) => item.input) ?? args.input;
        const takes = (ms: number) =>
          new Promise<void>((resolve, reject) => {
            clock.setTimeout(resolve, ms);
            args.signal.addEventListener('abort', () => reject(args.signal.reason));
          });
        const call = { ...args, input, takes };
        calls.push(call);
        await run?.(call);
        done.push(input);
      };
      handle = queue(cluster, defineQueue({ name: 'hooks', ...options, run: recorded } as never));
    },
  });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.advance(8_000);
  const settle = <T>(promise: Promise<T>) => sim.settle(promise, { withinMs: 10 * MINUTE_MS });
  /** The queue, each of whose calls lets time pass until it has settled. */
  const hooks = new Proxy({} as Queue, {
    get:
      (_, method) =>
      (...args: unknown[]) =>
        settle(Reflect.get(handle, method)(...args)),
  });
  return {
    ...{ sim, calls, done, logged, hooks, settle },
    unsettled: () => handle,
    async add(key: string | null, inputs: readonly unknown[], thenMs = 1_000) {
      const options = key === null ? {} : { key };
      await settle(Promise.all(inputs.map((input) => handle.add(input, options))));
      await sim.advance(thenMs);
    },
    /** The dead letters, oldest first, as `input reason`. */
    letters: async () =>
      (await hooks.deadLetters({ limit: 1_000 }))
        .map(({ event, reason }) => `${event?.input} ${reason}`)
        .reverse(),
    states: async () => (await hooks.list()).map(({ key, value }) => `${key} ${value}`),
    async deploy(changes: Options = {}) {
      options = { ...options, ...changes };
      await settle(sim.node('n1').cluster.stop());
      sim.kill('n1');
      sim.start('n1');
      await sim.advance(8_000);
    },
  };
}
