/** A simulated cluster whose handlers take time, in which their node does nothing else. */
import { onTestFinished } from 'vitest';
import type { AnyStateMachine } from 'xstate';
import { assign, createMachine } from 'xstate';
import type { ActorNode } from '../../src/actors/actor-node.ts';
import { ActorsOwner } from '../../src/actors/actor-owners.ts';
import { defineKind, entities } from '../../src/durable/index.ts';
import type { ClusterEvent } from '../../src/index.ts';
import { reply } from '../../src/machine.ts';
import type { Clock, CounterName } from '../../src/ports.ts';
import { rooms } from '../../src/rooms/index.ts';
import {
  createSimulation,
  type Simulation,
  type SimulationOptions,
} from '../../src/testing/index.ts';

export const range = (length: number) => Array.from({ length }, (_, index) => index);

export interface Run {
  readonly id: unknown;
  readonly node: string;
  readonly at: number;
}

/** The first node, `n1`, is the caller. */
export async function blockingCluster(options: SimulationOptions = {}) {
  /** For each node, when its handlers will have returned. Its own clock is that far already. */
  const busyUntil = new Map<string, number>();
  const sim: Simulation = createSimulation({
    seed: 1,
    nodes: 2,
    ...options,
    ports: ({ name }, { clock }) => {
      const aheadMs = () => Math.max(0, (busyUntil.get(name) ?? 0) - sim.clock.now());
      const base: Clock = Object.getPrototypeOf(clock);
      // The clock is changed in place, because the simulated store recognizes a node by it.
      Object.assign(clock, {
        now: () => base.now.call(clock) + aheadMs(),
        wallNow: () => base.wallNow.call(clock) + aheadMs(),
        setTimeout: (fire, delayMs) =>
          base.setTimeout.call(clock, fire, Math.max(0, delayMs) + aheadMs()),
        // A thawed node runs its timers first, so only a second timer follows its reads.
        endOfPoll: (run) => void base.setTimeout.call(clock, () => clock.afterPoll(run), 0),
      } satisfies Partial<Clock>);
      return {};
    },
  });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();

  const runs: Run[] = [];
  const longestBlockMs = new Map<string, number>();
  const blockedSince = new Map<string, number>();
  /** Records a run of a handler, and blocks the thread of its node. */
  const work = (node: string, id: unknown, ms = 50) => {
    const { clock } = sim.node(node);
    const at = Math.max(sim.clock.now(), busyUntil.get(node) ?? 0);
    runs.push({ id, node, at });
    if (ms === 0) return id;
    if (!clock.frozen) blockedSince.set(node, at);
    const blockMs = at + ms - (blockedSince.get(node) ?? at);
    longestBlockMs.set(node, Math.max(blockMs, longestBlockMs.get(node) ?? 0));
    busyUntil.set(node, at + ms);
    clock.freeze();
    const thaw = () => busyUntil.get(node) === at + ms && clock.thaw();
    sim.clock.setTimeout(thaw, at + ms - sim.clock.now());
    return id;
  };
  /** Its event `work` blocks in a transition, and `act` blocks in an action. */
  const worker = (node: string): AnyStateMachine =>
    createMachine({
      context: { last: null as unknown },
      on: {
        work: {
          actions: [
            assign({ last: ({ event }) => work(node, event.id, event.ms) }),
            reply(() => 'done'),
          ],
        },
        act: { actions: ({ event }) => void work(node, event.id, event.ms) },
        ping: { actions: reply(() => 'done') },
      },
    });
  const cluster = (node: string) => sim.node(node).cluster;
  const nodeOf = (node: string) =>
    ActorsOwner.internals(cluster(node).actors)?.actors.openLife?.node as ActorNode;
  const events: (ClusterEvent & { on: string })[] = [];
  const downs: string[] = [];
  for (const { name } of sim.nodes) {
    cluster(name).events$.subscribe((event) => events.push({ ...event, on: name }));
    cluster(name).nodeDown$.subscribe(() => downs.push(name));
  }

  // Each of these starts its receivers on `n2`, and returns the references of `n1`.
  const receivers = {
    async actor(behavior: unknown = worker('n2'), name = 'worker') {
      const { actors } = cluster('n2');
      actors.behaviors.register(name, behavior as AnyStateMachine);
      await sim.settle(actors.spawn(name).then((ref) => actors.register(name, ref)));
      await sim.advance(1_000);
      return cluster('n1').actors.whereis(name) as Receiver;
    },
    async room(machine = worker('n2'), name = 'tables') {
      await sim.settle(rooms(cluster('n2'), { name, machine }).create('one'));
      await sim.advance(1_000);
      return rooms(cluster('n1'), { name }).get('one') as unknown as Receiver;
    },
    async entities(count: number, machine = worker('n2'), name = 'workers') {
      const served = entities(cluster('n2'), defineKind({ name, machine }));
      await sim.settle(Promise.all(range(count).map((key) => served.create(`key-${key}`))));
      const found = entities(cluster('n1'), { name });
      await sim.advance(1_000);
      return range(count).map((key) => found.get(`key-${key}`) as Receiver);
    },
  };

  return {
    sim,
    cluster,
    work,
    worker,
    runs,
    ids: () => runs.map(({ id }) => id),
    events,
    downs,
    /** The longest time for which the node has run handlers without a pause. */
    longestBlockMs: (node = 'n2') => longestBlockMs.get(node) ?? 0,
    ...receivers,
    nodeOf,
    countOn: (node: string, name: CounterName) => nodeOf(node).ports.counters.get(name),
    /** Asks the node for the report that `chartmesh doctor` gets. */
    diagnose: (node: string) => sim.settle(nodeOf(node).loopback.askSystem(['diagnose'])),
    /** Suspends the process, from the end of the handlers that run now. */
    async pause(node: string, ms: number) {
      const until = Math.max(sim.clock.now(), busyUntil.get(node) ?? 0) + ms;
      busyUntil.set(node, until);
      sim.node(node).clock.freeze();
      await sim.advance(until - sim.clock.now());
      sim.node(node).clock.thaw();
    },
    /** Starts `perSecond` calls each second, whatever their outcomes are. */
    async atRate<T>(perSecond: number, forMs: number, call: (index: number) => Promise<T>) {
      const calls: Promise<T>[] = [];
      for (const index of range((perSecond * forMs) / 1_000)) {
        calls.push(call(index));
        await sim.advance(1_000 / perSecond);
      }
      return sim.settle(Promise.all(calls));
    },
  };
}

export type BlockingCluster = Awaited<ReturnType<typeof blockingCluster>>;

export interface Receiver {
  ask(event: object, options?: { timeoutMs: number }): Promise<unknown>;
  send(event: object): void;
}

/** Resolves to the reply, or to the reason and `delivered` of the error, as in `busy no`. */
export function outcomeOf(asked: Promise<unknown>): Promise<string> {
  return asked.then(String, ({ reason, delivered }) => `${reason} ${delivered}`);
}

export function countOf(outcomes: readonly string[], outcome: string): number {
  return outcomes.filter((each) => each === outcome).length;
}
