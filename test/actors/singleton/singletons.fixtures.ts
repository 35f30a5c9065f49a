import { assign, fromCallback, setup } from 'xstate';
import { reply, type SingletonOptions } from '../../../src/index.ts';
import { createSimulation, type SimulationOptions } from '../../../src/testing/index.ts';
import { outcomeOf } from '../../api/services.ts';

export const NAMES = ['n1', 'n2', 'n3'];
export const seedsUpTo = (length: number) => Array.from({ length }, (_, at) => at + 1);

/** Nodes that are seeds of each other, and offer the singleton `clock` as soon as they run. */
export function site(options: SingletonOptions = {}, simulation: SimulationOptions = {}) {
  const running = new Set<string>();
  const starts: string[] = [];
  const warnings: string[] = [];
  const seen = { most: 0 };
  const sim = createSimulation({
    nodes: NAMES.map((name) => ({ name, seeds: NAMES.filter((other) => other !== name) })),
    maxTraceLines: 1,
    ...simulation,
    onStart: ({ name, cluster }) => {
      const work = fromCallback(() => {
        starts.push(name);
        seen.most = Math.max(seen.most, running.add(name).size);
        return () => void running.delete(name);
      });
      const machine = setup({ actors: { work } }).createMachine({
        context: { count: 0 },
        invoke: { src: 'work' },
        on: {
          tick: {
            actions: [
              assign({ count: ({ context }) => context.count + 1 }),
              reply(({ context }) => `${context.count} on ${name}`),
            ],
          },
          fail: { actions: () => JSON.parse('') },
        },
      });
      if (name !== 'seed')
        cluster.actors.behaviors.register('clock', machine, {
          restart: { when: 'onError', minDelayMs: 400, maxDelayMs: 400 },
        });
      cluster.status$.subscribe(
        (status) =>
          status === 'starting' &&
          cluster.actors.singleton('clock', { handOver: false, ...options }).catch(() => {}),
      );
      cluster.events$.subscribe((event) => {
        if (event.type === 'warning' && /SINGLETON|LOST|DRAIN|INTERNAL/.test(event.code))
          warnings.push(event.message);
      });
    },
  });
  const actorsOf = (name: string) => sim.node(name).cluster.actors;
  const ask = (from: string, type = 'tick') =>
    sim.settle(
      outcomeOf(
        actorsOf(from)
          .singleton('clock')
          .then((clock) => clock.ask({ type })),
      ),
    );
  const kill = (name: string, power = true) => {
    sim.kill(name, { power });
    running.delete(name);
  };
  return { sim, running, starts, warnings, seen, actorsOf, ask, kill };
}
