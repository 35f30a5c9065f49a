/// <reference lib="esnext.disposable" preserve="true" />
/** Runs kinds with faked steps on one simulated node, for ordinary tests of workflows. */
import { EntityRef } from '../../actors/refs/entity-ref.ts';
import type { AddedTo, QueueKind } from '../../durable/define-queue.ts';
import type { EntitiesOf } from '../../durable/entity-types.ts';
import type { AnyKind } from '../../durable/kind.ts';
import type { Queue } from '../../durable/queue-types.ts';
import { fieldsOf } from '../../fields.ts';
import { assertValid, SPAN } from '../clock/simulation-schema.ts';
import { checkTestOptions } from '../explore/core/arguments.ts';
import type { Fakes } from '../explore/core/scenario.ts';
import { TestNode } from './test-node.ts';
import { TimeDriver } from './time-driver.ts';

export interface TestEntitiesOptions<TKinds extends AnyKind | QueueKind = AnyKind> {
  /**
   * All kinds and queues that take part. A queue calls its own function `run`, which counts as a
   * fake. To replace it, list `definition.provide({ run })`.
   */
  readonly kinds: readonly TKinds[];
  /**
   * A fake for each step and invoked promise, by its name in `setup({ actors })`, including those
   * in child machines. A step keeps its options, such as `retries` and `timeoutMs`, and a promise
   * times out after a minute. For a callback or an observable, pass the logic that replaces it.
   *
   * A `TypeError`, a `ReferenceError` or a failed assertion in a fake makes the call that the test
   * is awaiting reject. Any other error fails the attempt. Before virtual time passes, a fake gets
   * one real second to settle. After that it counts as hanging, and its attempt can time out.
   */
  readonly steps?: NoInfer<Fakes<Exclude<TKinds, QueueKind>, []>>;
}

export interface TestEntities<TKinds extends AnyKind | QueueKind = AnyKind> {
  /**
   * The entities of a kind, with the same methods as in production. Each call resolves once the
   * entities have done all the work that does not wait for a timer. `result()` also advances the
   * clock from one deadline to the next, until the entity finishes. It rejects with the
   * `SimulationError` `not_in_time` if nothing more can happen, if each entity that still has work
   * has passed 2,000 deadlines, or after about 20,000 deadlines of all entities. Waiting for a
   * limit's `rate` counts as a deadline too.
   */
  of<TKind extends Exclude<TKinds, QueueKind>>(kind: TKind): EntitiesOf<TKind>;
  /**
   * The methods of a queue in `kinds`, as in production. Each call resolves once all items have run
   * that do not wait for a timer or for `resume`.
   */
  queue<TQueue extends Extract<TKinds, QueueKind>>(definition: TQueue): Queue<AddedTo<TQueue>>;
  /**
   * Lets virtual time pass. Every delay and retry that falls due in that period runs at its
   * scheduled time.
   */
  skip(ms: number): Promise<void>;
  /** Ends the node. */
  dispose(): Promise<void>;
  /** Calls `dispose` at the end of the block that declares this object with `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * Starts the kinds on one node with a virtual clock and a store in memory. The date begins at
 * 1 January 2026, and does not advance between the calls of the test.
 *
 * Each awaited call takes virtual time, because it waits until the node is idle. A `create` takes
 * about 60 ms, so 1,000 awaited creations take a minute, during which a limit's `rate` lets further
 * attempts start. To create jobs at one moment, await them together with `Promise.all`.
 *
 * @example
 * ```ts
 * import { defineKind } from 'chartmesh/durable';
 * import { testEntities } from 'chartmesh/testing';
 * import { createMachine } from 'xstate';
 *
 * const machine = createMachine({
 *   initial: 'running',
 *   states: { running: { after: { 86400000: 'over' } }, over: {} },
 * });
 * const trials = defineKind({ name: 'trials', machine });
 *
 * const { of, skip, dispose } = await testEntities({ kinds: [trials] });
 * const trial = await of(trials).create('ann');
 * await skip(86_400_000);
 * console.log((await trial.snapshot())?.value); // over
 * await dispose();
 * ```
 *
 * @throws SimulationError `invalid_argument`, also for a step without a fake
 */
export function testEntities<TKinds extends AnyKind | QueueKind>(
  options: TestEntitiesOptions<TKinds>,
): Promise<TestEntities<TKinds>>;
export async function testEntities(options: object): Promise<object> {
  const checked = checkTestOptions(options);
  const node = new TestNode(checked);
  const driver = new TimeDriver(node);
  await driver.call(node.start());
  const dispose = async () => driver.stop();
  return {
    of: ({ name }: AnyKind) => driven(node.handleOf('of', name), driver),
    queue: ({ name }: QueueKind) => driven(node.handleOf('queue', name), driver),
    skip: async (ms: number) => {
      assertValid('the time to skip', SPAN, ms);
      await driver.skip(ms);
    },
    dispose,
    [Symbol.asyncDispose]: dispose,
  };
}

/** Wraps the handle of a kind or an entity, so that each of its calls moves the virtual time. */
function driven<T extends object>(target: T, driver: TimeDriver): T {
  const wrap = (value: unknown) => (value instanceof EntityRef ? driven(value, driver) : value);
  return new Proxy(target, {
    get: (_, name) => {
      const member: unknown = Reflect.get(target, name);
      if (typeof member !== 'function' || name === 'constructor') return member;
      return (...args: unknown[]) => {
        const value: unknown = Reflect.apply(member, target, args);
        // `send` returns no promise, so drive the time for it separately. An error can be ignored
        // here, because it also fails the test's next call.
        if (name === 'send') driver.call(Promise.resolve()).catch(() => {});
        if (!(value instanceof Promise)) return wrap(value);
        if (name !== 'result') return driver.call(value).then(wrap);
        return driver.result(value, String(target), Number(fieldsOf(args[0]).timeoutMs));
      };
    },
  });
}
