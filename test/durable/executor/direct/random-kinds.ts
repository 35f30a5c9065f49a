/** Jobs whose input says how each of their functions behaves. Each call is noted. */
import type { AnyStateMachine } from 'xstate';
import { defineKind } from '../../../../src/durable/index.ts';
import {
  ifFailed,
  limit,
  now,
  receivedAt,
  runEntity,
  type StepArgs,
  sequence,
  step,
} from '../../../../src/machine.ts';
import type { Clock } from '../../../../src/ports.ts';

export const WAYS = [
  ...['empty', 'retry', 'fatal', 'slow', 'report', 'reportAtOnce', 'throwAtOnce', 'checkpoint'],
  ...['instance', 'unstorable', 'rich', 'mutate', 'mutateAndFail'],
];
export const FUNCTIONS = ['first input', 'input', 'key', 'priority', 'output'];
export const KIND_SETS = [
  ['three', 'parent'],
  ['three'],
  ['once'],
  ['local'],
  ['one', 'alerting'],
  ['late'],
  ['sleeping', 'once'],
];

export interface Job {
  readonly id: string;
  readonly ms: number;
  /** What the first attempt of each step does. */
  readonly ways: readonly string[];
  /** The names of the functions that throw, and that change the job's data in place. */
  readonly throws: string;
  readonly mutates: string;
  readonly listens: boolean;
  readonly list: unknown[];
}

export type Note = (what: string, ...values: unknown[]) => void;

class Receipt {
  readonly amount = 1;
}

const OUTPUTS: Record<string, () => unknown> = {
  empty: () => undefined,
  instance: () => new Receipt(),
  unstorable: () => ({ later: Promise.resolve() }),
  rich: () => new Map([[1n, new Date(5)]]),
};

function workOf(clock: Clock, note: Note, index: number, slowMs = 700) {
  return async (args: StepArgs<Job>) => {
    const { input, key, attempt, report } = args;
    const planned = slowMs > 700 && input.ms % 3 === 0 ? 'slow' : (input.ways[index] ?? 'ok');
    const way = attempt > 1 && planned !== 'slow' ? 'ok' : planned;
    note('call', index, key, attempt, input, now(), planned === 'checkpoint' && args.progress);
    if (input.listens) args.signal.onabort = () => note('abort', key, args.signal.reason.reason);
    if (way === 'reportAtOnce' || way === 'checkpoint') report('early');
    if (way === 'throwAtOnce') throw new Error('at once');
    await new Promise<void>((done) => clock.setTimeout(done, way === 'slow' ? slowMs : input.ms));
    if (way === 'report') report('half');
    if (way.startsWith('mutate')) input.list.push(index);
    note('return', key);
    if (['retry', 'mutateAndFail', 'checkpoint'].includes(way)) throw new Error('again');
    if (way === 'fatal') throw Object.assign(new Error('never'), { retryable: false });
    return (OUTPUTS[way] ?? (() => ({ index })))();
  };
}

export function randomKinds(clock: Clock, note: Note, names: readonly string[], options: object) {
  const work = (index: number) => workOf(clock, note, index);
  const called = <T>(name: string, job: Job, result: T): T => {
    note(name, job);
    if (job.mutates === name) job.list.push(name);
    if (job.throws === name) throw new Error(`${name} has thrown`);
    return result;
  };
  const quick = { timeoutMs: 500, minDelayMs: 100, maxDelayMs: 300, reportMs: 50, retries: 2 };
  const under = (name: string) => ({ ...quick, limit: limit(name, { concurrency: 2 }) });
  const key = ({ input }: { input: Job }) => called('key', input, `key-${input.id}`);
  const priority = ({ input }: { input: Job }) => called('priority', input, input.ms % 2);
  const stamped = (name: string) => (job: Job) => called(name, job, { ...job, at: receivedAt() });
  const start = sequence<Job>();
  const machines: Record<string, AnyStateMachine> = {
    one: start.step('x', work(0), under('one')).done(),
    once: start
      .step('x', work(0), { ...under('once'), atMostOnce: true })
      .step('y', work(1), { ...quick, atMostOnce: true })
      .done(),
    late: start.step('x', workOf(clock, note, 0, 60_400), { retries: 2 }).done(),
    local: start.step('x', work(0), { ...quick, concurrency: 1, mayFail: true, key }).done(),
    three: start
      .invoke('x', stamped('first input'), step(work(0), quick))
      .step('y', work(1), { ...under('three'), priority, key })
      .endUnless('y')
      .invoke('z', stamped('input'), step(work(2), quick))
      .done((job) => called('output', job, [job.z, now()])),
    sleeping: start
      .step('x', work(0), quick)
      .sleep('rest', 50)
      .step('y', work(1), { ...quick, concurrency: 1 })
      .done(),
    alerting: ifFailed(start.step('x', work(0), { ...quick, mayFail: 'always' }), 'one', (job) => ({
      input: { ...job, ways: [] },
    })).done(),
    parent: start
      .invoke(
        'x',
        (job) => ({ key: `child-${job.id}`, input: job }),
        runEntity('three', { cancel: { type: 'cancel' } }),
      )
      .done(),
  };
  return Object.entries(machines)
    .filter(([name]) => names.includes(name))
    .map(([name, machine]) => defineKind({ name, machine, forgetAfterMs: 3_600_000, ...options }));
}
