/** Entities of generated charts behave as XState's actors do, and the console shows their path. */
import { expect, test } from 'vitest';
import {
  type AnyStateMachine,
  type AnyStateNode,
  createActor,
  type InspectionEvent,
  type StateValue,
} from 'xstate';
import { EVENT_TYPES, generatedChart } from '../../harness/generated-chart.ts';
import type { InstanceView } from '../../src/console/protocol/views.ts';
import { defineKind, type EntitiesOf, entities } from '../../src/durable/index.ts';
import { chartOf } from '../../src/inventory/chart.ts';
import { pathOfEntry } from '../../src/inventory/history.ts';
import { createSimulation, seededRandom } from '../../src/testing/index.ts';
import { sortRegions } from '../../src/xstate/region-order.ts';
import { allOrFew } from '../support/cases.ts';
import { consoleOf } from './client.ts';

const CHARTS_PER_NODE = 20;
const BATCHES = Array.from({ length: allOrFew(10, 1) }, (_, batch) => batch * CHARTS_PER_NODE);
/** An entity is unloaded after each round, and takes the events of one round in memory. */
const ROUNDS = 6;
const EVENTS_PER_ROUND = 3;

const seedsFrom = (first: number) => Array.from({ length: CHARTS_PER_NODE }, (_, n) => first + n);
const nodesOf = (node: AnyStateNode): AnyStateNode[] => [
  node,
  ...Object.values<AnyStateNode>(node.states).flatMap(nodesOf),
];
/** In the order of `Chart.edges`. */
const transitionsOf = ({ root }: AnyStateMachine) =>
  nodesOf(root).flatMap((node) => [...node.transitions.values(), node.always ?? []].flat());

interface Step {
  readonly event: { readonly type: string };
  readonly from: StateValue | null;
  readonly to: StateValue;
  readonly edges: readonly number[];
}

/**
 * A plain actor, and the transitions whose actions XState has run for each of its events. The
 * inspector cannot say that: it also reports the transitions that another has preempted.
 */
function plainActor(seed: number) {
  const machine = generatedChart(seed);
  const transitions = transitionsOf(machine);
  const steps: Step[] = [];
  const taken = new Set<number>();
  for (const [index, transition] of transitions.entries()) {
    transition.actions = [...transition.actions, () => void taken.add(index)];
  }
  const inspect = (seen: InspectionEvent) => {
    if (seen.type === '@xstate.snapshot' && (taken.size > 0 || steps.length === 0)) {
      const to = Reflect.get(seen.snapshot, 'value');
      steps.push({ event: seen.event, from: steps.at(-1)?.to ?? null, to, edges: [...taken] });
      taken.clear();
    }
  };
  let actor = createActor(machine, { inspect }).start();
  /**
   * After some transitions to a history state, XState lacks the ancestors of an active state, and a
   * restore adds them. So the actor is restored whenever its entity is.
   */
  const restore = () => {
    actor = createActor(machine, { inspect, snapshot: actor.getPersistedSnapshot() }).start();
  };
  const random = seededRandom(seed);
  /** Sends a random event, and returns it. */
  const move = () => {
    if (actor.getSnapshot().status !== 'active') return undefined;
    sortRegions(actor.getSnapshot());
    const roll = Math.floor(random.float() * 1_000);
    const event = { type: EVENT_TYPES[roll % EVENT_TYPES.length] ?? '', roll };
    actor.send(event);
    return event;
  };
  return { seed, machine, transitions, steps, move, restore, snapshot: () => actor.getSnapshot() };
}

function walked(seed: number) {
  const plain = plainActor(seed);
  for (let sent = 0; sent < ROUNDS * EVENTS_PER_ROUND; sent += 1) plain.move();
  return plain;
}

test.each(BATCHES)(
  'across passivation and crashes, entities of random charts (from seed %i) take the same states and transitions as plain XState actors',
  async (first) => {
    const walks = seedsFrom(first).map((seed) => ({
      ...plainActor(seed),
      kind: defineKind({
        ...{ name: `chart-${seed}`, machine: generatedChart(seed) },
        ...{ history: { keepMs: 86_400_000 }, idleMs: 2_000 },
      }),
    }));
    const handles = new Map<number, EntitiesOf<(typeof walks)[0]['kind']>>();
    const sim = createSimulation({
      ...{ seed: first, nodes: 1 },
      onStart: ({ cluster }) => {
        for (const { seed, kind } of walks) handles.set(seed, entities(cluster, kind));
      },
    });
    const forEach = (run: (walk: (typeof walks)[0]) => Promise<unknown>) =>
      sim.settle(Promise.all(walks.map(run)), { withinMs: 600_000 });
    sim.start();
    await sim.advance(5_000);
    await forEach(async ({ seed }) => handles.get(seed)?.create('a'));

    for (let round = 1; round <= ROUNDS; round += 1) {
      await sim.advance(10_000);
      for (const { restore } of walks) restore();
      for (const { seed, move } of walks) {
        const events = Array.from({ length: EVENTS_PER_ROUND }, move);
        for (const event of events) if (event) handles.get(seed)?.get('a').send(event);
      }
      await sim.advance(500);
      await forEach(async ({ seed, snapshot }) => {
        const entity = handles.get(seed)?.get('a');
        const { status, value, context } = snapshot();
        const expected = { status, value, context };
        expect(await entity?.snapshot(), `seed ${seed}, round ${round}`).toMatchObject(expected);
      });
      if (round % 3 === 0) {
        sim.kill('n1', { power: false });
        sim.start('n1');
      }
    }

    await sim.advance(5_000);
    const ops = consoleOf(sim.node('n1').cluster);
    await forEach(async ({ seed, kind, steps }) => {
      const place = { machine: `entity:${kind.name}`, key: 'a' };
      const user = { id: `user-${seed}`, may: [] };
      const { timeline } = await ops.view<InstanceView>('instance', place, user);
      expect(
        timeline.transitions.map(({ edges, hasGap }) => (hasGap ? 'a gap' : edges)),
        `seed ${seed}`,
      ).toEqual(steps.map(({ edges }) => edges));
    });
    sim.kill('n1');
  },
  300_000,
);

test('the path that is inferred for a history entry without recorded edges never includes a transition that was not taken', () => {
  let shown = 0;
  for (const { seed, machine, steps } of BATCHES.flatMap(seedsFrom).map(walked)) {
    for (const step of steps) {
      const { edges } = pathOfEntry(chartOf(machine), step);
      expect(step.edges, `seed ${seed}`).toEqual(expect.arrayContaining([...edges]));
      shown += edges.length;
    }
  }
  expect(shown).toBeGreaterThan(0);
});

test('the random walks cover every type of transition that the chart generator is meant to produce', () => {
  const sorts = new Set<string>();
  for (const { transitions, steps } of [0, CHARTS_PER_NODE].flatMap(seedsFrom).map(walked)) {
    for (const { event, edges } of steps) {
      const taken = edges.flatMap((index) => transitions[index] ?? []);
      for (const transition of taken) {
        const { source, eventType, target = [], guard } = transition;
        const isTwin = (other: typeof transition) =>
          other !== transition && other.guard && target[0] && other.target?.[0] === target[0];
        const facts = {
          nested: source.path.length > 2,
          region: source.parent?.parent?.type === 'parallel',
          history: target.some(({ type }) => type === 'history'),
          always: eventType === '',
          raised: EVENT_TYPES.some((type) => type === eventType && type !== event.type),
          root: source.parent === undefined && target.length > 0,
          done: eventType.startsWith('xstate.done.state.'),
          twin: typeof guard === 'function' && source.transitions.get(eventType)?.some(isTwin),
        };
        for (const [sort, isSo] of Object.entries(facts)) if (isSo) sorts.add(sort);
      }
    }
  }
  expect([...sorts].sort().join(' ')).toBe('always done history nested raised region root twin');
});
