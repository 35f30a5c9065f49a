import { describe, expect, it } from 'vitest';
import { createActor, initialTransition, transition } from 'xstate';
import { getShortestPaths } from 'xstate/graph';
import { clusterMachine } from '../../src/machines/cluster.ts';
import { EVENTS, type EventName, isEventName } from './cluster-rig.ts';
import { eventTable, leafOf } from './event-table.ts';

const RUN = ['start/alone', 'listener.bound'] as const;

const GIVEN: Record<string, readonly EventName[]> = {
  stopped: [],
  binding: ['start'],
  joining: ['start', 'listener.bound', 'seed.settled/other'],
  gathering: ['start/waiting', 'listener.bound'],
  running: RUN,
  draining: [...RUN, 'drain'],
  handingOver: [...RUN, 'drain', 'drain.done'],
  terminating: [...RUN, 'drain', 'drain.done', 'handOver.done'],
  goodbye: [...RUN, 'stop'],
  closing: [...RUN, 'stop', 'goodbye.done'],
};

function reach(names: readonly EventName[]) {
  let [snapshot, actions] = initialTransition(clusterMachine);
  for (const name of names)
    [snapshot, actions] = transition(clusterMachine, snapshot, EVENTS[name]);
  return { snapshot, actions, names: actions.map(({ type }) => type) };
}

describe("the node's lifecycle statechart", () => {
  // A row with the same state in both places: the event causes an action, and the state stays.
  const moves = eventTable(`
                       stopped binding joining running  draining    handingOver terminating goodbye closing gathering
    start              binding .       .       .        .           .           .           .       .       .
    start/alone        binding .       .       .        .           .           .           .       .       .
    drain              .       .       .       draining .           .           .           .       .       .
    stop               .       goodbye goodbye goodbye  .           .           .           .       .       goodbye
    listener.bound     .       joining .       .        .           .           .           .       .       .
    listener.failed    .       stopped .       .        .           .           .           .       .       .
    seed.settled       .       .       joining .        .           .           .           .       .       .
    seed.settled/other .       .       joining .        .           .           .           .       .       .
    seed.settled/names .       .       joining .        .           .           .           .       .       .
    peer.known         .       binding joining running  draining    handingOver terminating .       .       gathering
    peer.forgotten     .       binding joining running  draining    handingOver terminating .       .       gathering
    drain.done         .       .       .       .        handingOver .           .           .       .       .
    handOver.done      .       .       .       .        .           terminating .           .       .       .
    terminate.done     .       .       .       .        .           .           goodbye     .       .       .
    goodbye.done       .       .       .       .        .           .           .           closing .       .
    teardown.done      .       .       .       .        .           .           .           .       stopped .
    gather.done        .       .       .       .        .           .           .           .       .       running
  `);

  it.each(moves)(
    'in $from, on $event, goes to $to (null: ignores the event)',
    ({ from, event, to }) => {
      if (!isEventName(event)) throw new Error(`no such event: ${event}`);
      const given = GIVEN[from] ?? [];
      const before = reach(given).snapshot;
      expect(leafOf(before.value)).toBe(from);

      const { snapshot, names } = reach([...given, event]);
      expect(leafOf(snapshot.value)).toBe(to ?? from);
      if (to === null) {
        expect(names).toEqual([]);
        expect(snapshot.context).toEqual(before.context);
      }
    },
  );

  it('starts by opening the listener, with the options it was given', () => {
    const { snapshot, actions } = reach(['start']);
    expect(actions).toMatchObject([
      { type: 'xstate.spawnChild', params: { id: 'listener', src: 'listener' } },
    ]);
    expect(snapshot.context).toMatchObject({
      options: EVENTS.start.options,
      pending: ['s1', 's2', 'names'],
      peers: [],
      failure: null,
    });
  });

  it('dials all seeds as soon as the port is bound, and starts the join timeout', () => {
    expect(reach(['start', 'listener.bound']).actions).toMatchObject([
      { type: 'xstate.spawnChild', params: { id: 'seed:s1', systemId: 'seed:s1' } },
      { type: 'xstate.spawnChild', params: { id: 'seed:s2', systemId: 'seed:s2' } },
      { type: 'xstate.raise', params: { delay: 3_000 } },
    ]);
  });

  it.each([
    ['starting', ['start']],
    ['running', RUN],
    ['stopping', [...RUN, 'drain']],
    ['stopping', ['start', 'stop']],
    ['stopped', []],
  ] as const)('matches the public status `%s` in the corresponding state', (status, names) => {
    expect(reach(names).snapshot.matches(status)).toBe(true);
  });

  it('can reach every state', () => {
    const paths = getShortestPaths(clusterMachine, {
      events: [
        EVENTS.start,
        EVENTS['start/waiting'],
        EVENTS.stop,
        EVENTS['listener.bound'],
        EVENTS['seed.settled'],
        EVENTS['seed.settled/other'],
        EVENTS['seed.settled/names'],
        EVENTS.drain,
        EVENTS['drain.done'],
        EVENTS['handOver.done'],
        EVENTS['terminate.done'],
        EVENTS['goodbye.done'],
        EVENTS['teardown.done'],
      ],
      serializeState: ({ value, context }) =>
        JSON.stringify([value, context.pending, context.options.waitForNodes]),
      limit: 1_000,
    });
    const leaves = new Set(paths.map(({ state }) => leafOf(state.value)));
    expect([...leaves].sort()).toEqual([
      'binding',
      'closing',
      'draining',
      'gathering',
      'goodbye',
      'handingOver',
      'joining',
      'running',
      'stopped',
      'terminating',
    ]);
  });

  it('fails with an error if no `listener` actor was provided', () => {
    const errors: unknown[] = [];
    const cluster = createActor(clusterMachine);
    cluster.subscribe({ error: (error) => errors.push(error) });
    cluster.start();
    cluster.send(EVENTS.start);
    expect(errors.map(String)).toEqual(['Error: the node did not provide this actor']);
  });
});
