/** Simulated nodes whose entities each run one step, and a log of its attempts. */
import { onTestFinished } from 'vitest';
import { assign, setup } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { type StepArgs, type StepOptions, step } from '../../../src/machine.ts';
import { createSimulation, type SimulationOptions } from '../../../src/testing/index.ts';

export interface Attempt extends StepArgs<string> {
  readonly node: string;
  readonly at: number;
  /** Resolves after `ms` of virtual time, and rejects if the attempt is aborted first. */
  takes(ms: number): Promise<void>;
}

interface JobsOptions extends StepOptions<string> {
  readonly nodes?: number;
  /** The nodes that start at first. Default: all. */
  readonly running?: readonly string[];
  readonly handOverMs?: number;
  /** The node that has version 2 of the kind. */
  readonly newer?: string;
  readonly config?: SimulationOptions['config'];
  /** Without `onError`, the last error halts the entity. */
  readonly halts?: boolean;
}

function jobMachine(work: ReturnType<typeof step<unknown, string>>, halts: boolean) {
  const onError = { target: 'failed', actions: 'keepError' } as const;
  return setup({
    types: { input: {} as string, context: {} as { name: string; error?: unknown } },
    actors: { work },
    actions: { keepError: assign({ error: ({ event }) => String(event.error) }) },
  }).createMachine({
    context: ({ input }) => ({ name: input }),
    initial: 'working',
    on: { ping: {} },
    states: {
      working: {
        invoke: {
          id: 'work',
          src: 'work',
          input: ({ context }) => context.name,
          onDone: 'done',
          ...(!halts && { onError }),
        },
        on: { cancel: 'cancelled' },
        after: { 3600000: 'cancelled' },
      },
      cancelled: { on: { again: 'working' } },
      failed: { on: { again: 'working' } },
      done: { type: 'final' },
    },
  });
}

export async function startJobs(run: (attempt: Attempt) => unknown, options: JobsOptions = {}) {
  const {
    nodes = 1,
    running,
    handOverMs,
    newer,
    config = {},
    halts = false,
    ...stepOptions
  } = options;
  const attempts: Attempt[] = [];
  /** The `entity.troubled` and `entity.halted` events, each as `type entity: error`. */
  const reports: string[] = [];
  /** The reads and writes of entity records, each as `read key` or `write key`. */
  const statements: string[] = [];
  const kindOn = (node: string) => {
    const { clock } = sim.node(node);
    const work = step<unknown, string>(async (args) => {
      const takes = (ms: number) =>
        new Promise<void>((resolve, reject) => {
          const timer = clock.setTimeout(resolve, ms);
          args.signal.onabort = () => {
            clock.clearTimeout(timer);
            reject(args.signal.reason);
          };
        });
      // A spread would read `progress`, and so turn each report into a checkpoint.
      const attempt = Object.assign(args, { node, at: sim.clock.now(), takes });
      attempts.push(attempt);
      return run(attempt);
    }, stepOptions);
    const upgrade = node === newer && { version: 2, migrate: { 1: {} } };
    return defineKind({ name: 'jobs', machine: jobMachine(work, halts), handOverMs, ...upgrade });
  };
  const served = new Map<string, ReturnType<typeof serve>>();
  const serve = (node: string) => entities(sim.node(node).cluster, kindOn(node));
  const sim = createSimulation({
    nodes,
    config,
    onStart: ({ name, cluster }) => {
      served.set(name, serve(name));
      cluster.events$.subscribe((event) => {
        const isProblem = event.type === 'entity.troubled' || event.type === 'entity.halted';
        if (isProblem) reports.push(`${event.type} ${event.entity}: ${event.error}`);
      });
    },
  });
  onTestFinished(() => sim.dispose());
  const open = sim.store.open.bind(sim.store);
  sim.store.open = async (...args) => {
    const session = await open(...args);
    const [read, write] = [session.read.bind(session), session.write.bind(session)];
    session.read = (request) => {
      statements.push(`read ${request.key}`);
      return read(request);
    };
    session.write = (request) => {
      statements.push(`write ${request.key}`);
      return write(request);
    };
    return session;
  };
  sim.start(running);
  await sim.advance(3_000);
  const jobs = (node = 'n1') => served.get(node) ?? never();
  return {
    sim,
    attempts,
    reports,
    statements,
    jobs,
    create: (...keys: readonly string[]) =>
      sim.settle(Promise.all(keys.map((key) => jobs().create(key, key)))),
    stateOf: async (key: string, node = 'n1') => sim.settle(jobs(node).get(key).snapshot()),
    /** A graceful stop, and a new process. */
    redeploy: async (node = 'n1') => {
      await sim.settle(sim.node(node).cluster.stop());
      sim.kill(node);
      sim.start(node);
      await sim.advance(1_000);
    },
    crash: async (node = 'n1', runsMs = 1_000) => {
      sim.kill(node, { power: false });
      sim.start(node);
      await sim.advance(runsMs);
    },
  };
}

export const keysUpTo = (count: number) => Array.from({ length: count }, (_, n) => `j${n}`);

/** The inputs with more than one attempt. */
export function repeated(attempts: readonly Attempt[]): readonly string[] {
  const inputs = attempts.map(({ input }) => input);
  return [...new Set(inputs.filter((input, index) => inputs.indexOf(input) !== index))];
}

function never(): never {
  throw new Error('the node has not started');
}
