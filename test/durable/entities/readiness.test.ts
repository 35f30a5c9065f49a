/** `cluster.ready()` of a node that serves entities. */
import { expect, test } from 'vitest';
import { fromPromise, setup } from 'xstate';
import type { Clock } from '../../../src/ports.ts';
import { pause } from '../../../src/support/timers.ts';
import { counter } from './machines.ts';
import { Service } from './service.ts';

const READY = { isReady: true, reason: null, detail: null };
const kinds = () => [{ name: 'counters', machine: counter }];

test('a node is not ready without its store, and is ready again when the store responds', async () => {
  const store = { isAway: true };
  const service = new Service({
    nodes: ['n1'],
    kinds,
    fate: () => (store.isAway ? { lost: 'refused' } : null),
  });
  const { simulation } = service;
  simulation.start();
  const { cluster } = simulation.node('n1');
  await simulation.advance(5_000);
  const waits = { isReady: false, reason: 'store', detail: 'counters wait for the memory store' };
  expect(cluster.ready()).toEqual(waits);
  store.isAway = false;
  await simulation.advance(5_000);
  expect(cluster.ready()).toEqual(READY);

  store.isAway = true;
  await simulation.advance(1_000);
  expect(cluster.ready()).toEqual(READY);
  await simulation.advance(5_000);
  expect(cluster.ready()).toEqual(waits);
  store.isAway = false;
  await simulation.advance(5_000);
  expect(cluster.ready()).toEqual(READY);
});

test('a node is not ready once stop is called, while it still hands entities over', async () => {
  const worker = (clock: Clock) =>
    setup({ actors: { work: fromPromise(() => pause(clock, 1_000)) } }).createMachine({
      initial: 'idle',
      states: { idle: { on: { work: 'working' } }, working: { invoke: { src: 'work' } } },
    });
  const service = await Service.start({
    nodes: ['n1', 'n2'],
    kinds: ({ clock }) => [{ name: 'workers', machine: worker(clock) }],
  });
  const { simulation } = service;
  const keys = ['a', 'b', 'c', 'd', 'e', 'f'];
  const begin = () =>
    Promise.all(keys.map((key) => service.of('workers').get(key).ask({ type: 'work' })));
  await simulation.settle(begin());
  const { cluster } = simulation.node('n1');
  expect(cluster.ready()).toEqual(READY);
  const stopped = cluster.stop();
  expect(cluster.getStatus()).toBe('running');
  const leaves = { isReady: false, reason: 'stopping', detail: 'the node is leaving the cluster' };
  expect(cluster.ready()).toEqual(leaves);
  await simulation.settle(stopped);
  expect(cluster.ready()).toMatchObject({ reason: 'stopped' });

  const second = simulation.node('n2').cluster;
  const kindStopped = service.of('workers', 'n2').stop();
  await simulation.advance(1);
  const detail = 'workers go to other nodes';
  expect(second.ready()).toEqual({ isReady: false, reason: 'entities', detail });
  await simulation.settle(kindStopped);
  expect(second.ready()).toEqual(READY);
});
