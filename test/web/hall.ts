/** Any machine under any rules, on simulated nodes that each have a handler. */
import { onTestFinished } from 'vitest';
import { type AnyStateMachine, assign, createMachine } from 'xstate';
import { connect } from '../../src/client/index.ts';
import { defineKind } from '../../src/durable/index.ts';
import { createSimulation, type SimulationOptions, seededRandom } from '../../src/testing/index.ts';
import { expose, web } from '../../src/web/index.ts';
import { type Engine, serve } from './engines.ts';
import { callerOf, requestOf } from './web-nodes.ts';

/** Enough rows for patches, both between nodes and to pages. */
export const seats = (length = 100) =>
  Array.from({ length }, (_, id) => ({ id, label: `seat ${id}`.padEnd(50) }));

/** A machine whose event `tick` counts, and merges the result of `change` into the context. */
export function ticking<T extends object>(
  first: () => T,
  change?: (context: T) => unknown,
): AnyStateMachine {
  const tick = assign(({ context }) => ({
    ...Object(change?.(context as T)),
    ticks: context.ticks + 1,
  }));
  return createMachine({
    context: () => ({ ticks: 0, ...first() }),
    on: { tick: { actions: tick } },
  } as object);
}

interface Options extends Pick<SimulationOptions, 'seed' | 'network'> {
  readonly engine?: Engine;
  readonly nodes?: readonly string[];
}

export async function openHall(machine: AnyStateMachine, rules: object, options: Options = {}) {
  const { engine = 'rooms', nodes = ['a', 'b'], ...rest } = options;
  const sim = createSimulation({
    seed: 1,
    nodes: nodes.map((name) => ({ name, seeds: nodes })),
    ...rest,
  });
  const settle = <T>(promise: Promise<T>) => sim.settle(promise, { withinMs: 120_000 });
  const errors: string[] = [];
  const running = new Map<string, ReturnType<typeof launch>>();
  onTestFinished(async () => {
    for (const { api } of running.values()) api.close();
    await sim.dispose();
  });

  function launch(name: string) {
    const halls = serve(engine, sim.node(name).cluster, defineKind({ name: 'halls', machine }));
    const allowed = { read: () => true, send: () => true, events: { tick: null } };
    const exposed = expose(halls, {
      ...allowed,
      view: (): Record<string, unknown> => ({}),
      ...rules,
    });
    const onError = (error: unknown) => errors.push(String(error));
    return { halls, api: web({ caller: callerOf, onError, kinds: { halls: exposed } }) };
  }
  /** The named process, or else the oldest. */
  function on(name = '') {
    const [found] = running.has(name) ? [running.get(name)] : running.values();
    if (!found) throw new Error('no process is running');
    return found;
  }
  async function start(name: string) {
    sim.start(name);
    await sim.advance(1_000);
    running.set(name, launch(name));
    await sim.advance(1_000);
  }
  async function stop(name: string) {
    on(name).api.close();
    running.delete(name);
    await settle(sim.node(name).cluster.stop());
    sim.kill(name);
  }
  let pages = 0;
  async function page(user: string, node?: string) {
    const actor = connect<ReturnType<typeof launch>['api']>('http://hall.test', {
      fetch: (url, init) => on(node).api(new Request(url, init)),
      clock: sim.clock,
      random: seededRandom(++pages),
      headers: () => ({ user }),
    }).entity('halls', 'h');
    actor.subscribe(() => {});
    await sim.advance(300);
    return { ...actor, user, view: () => actor.getSnapshot().context };
  }
  const hall = (node?: string) => on(node).halls.get('h');
  async function tick(times = 1) {
    for (let done = 0; done < times; done += 1) {
      await settle(hall().ask({ type: 'tick' }));
      await sim.advance(200);
    }
  }
  /** The context that server-side rendering gets, which is serialized without patches. */
  async function read(user: string, node?: string) {
    const { state } = await settle(on(node).api.read(requestOf('', {}, { user }), 'halls', 'h'));
    return Reflect.get(state, 'context');
  }

  for (const name of nodes) await start(name);
  await settle(on().halls.create('h'));
  return { sim, settle, errors, start, stop, page, hall, tick, read };
}
