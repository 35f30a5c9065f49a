/** A starting node compares its machine with the rooms that its peers run. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { type AnyStateMachine, createMachine } from 'xstate';
import { type Rooms, rooms } from '../../src/rooms/index.ts';
import { createSimulation } from '../../src/testing/index.ts';
import { zeros } from './games.fixtures.ts';

const KEYS = zeros(12).map((_, at) => `t${at}`);
const NAMES = ['a', 'b', 'c', 'd'];

/** Each state is entered by the event of its name. */
function table(names: readonly string[], config: object = {}): AnyStateMachine {
  const on = Object.fromEntries(['idle', 'over', ...names].map((name) => [name, `.${name}`]));
  const states = Object.fromEntries(['idle', ...names].map((name) => [name, {}]));
  const all = { ...states, over: { type: 'final' } };
  return createMachine({ id: 'table', initial: 'idle', on, states: all, ...config } as object);
}
const [VOTING, RENAMED] = [table(['voting']), table(['estimating'])];

/** Node a runs twelve rooms, which have got `event`. */
async function cluster(first = VOTING, event = 'voting', latencyMs = 2) {
  const machines = new Map<string, AnyStateMachine | null>();
  const handles = new Map<string, Rooms>();
  const warnings: string[] = [];
  const sim = createSimulation({
    seed: 1,
    nodes: NAMES.map((name) => ({
      name,
      seeds: name === 'a' ? [] : NAMES.filter((each) => each !== name),
    })),
    network: { latencyMs: { min: latencyMs, max: latencyMs } },
    maxTraceLines: 1,
    onStart({ name, cluster }) {
      const machine = machines.get(name);
      if (machine) handles.set(name, rooms(cluster, { name: 'tables', machine }));
      cluster.events$.subscribe((each) => {
        if (each.type === 'warning' && !each.code.includes('SECRET')) warnings.push(each.code);
      });
    },
  });
  onTestFinished(() => sim.dispose());
  const on = (name: string) => handles.get(name) as Rooms;
  const readiness = (name: string) => sim.settle(sim.node(name).cluster.ready());
  const isReady = async (name: string) => (await readiness(name)).isReady;
  async function start(name: string, machine: AnyStateMachine | null) {
    machines.set(name, machine);
    sim.start(name);
    await sim.advance(15_000);
    return isReady(name);
  }
  const stop = (name: string) => sim.settle(sim.node(name).cluster.stop());
  const send = (name: string, type: string, keys = KEYS) =>
    sim.settle(Promise.all(keys.map((key) => on(name).get(key).ask({ type }))));
  const count = async (name: string) => (await sim.settle(on(name).list())).length;
  await start('a', first);
  await sim.settle(Promise.all(KEYS.map((key) => on('a').create(key))));
  await send('a', event);
  return { sim, on, start, stop, send, count, readiness, isReady, warnings };
}

describe('a node that lacks the state of live rooms', () => {
  test.each([2, 60, 250])('is refused with the remedies, at a latency of %i ms', async (ms) => {
    const { sim, on, start, readiness, count, warnings } = await cluster(VOTING, 'voting', ms);
    await start('b', RENAMED);
    const detail = /lacks the state "voting".*Keep that state, or change the machine's `version`/;
    expect(await readiness('b')).toEqual({
      isReady: false,
      reason: 'shards',
      detail: expect.stringMatching(detail),
    });
    await expect(sim.settle(on('b').list())).rejects.toThrow(detail);
    expect(await sim.settle(on('b').get('t1').snapshot())).toMatchObject({ value: 'voting' });
    expect([await count('a'), warnings]).toEqual([12, ['CHARTMESH_CANNOT_MOVE']]);
  });

  test('is refused for a nested state', async () => {
    const nested = (name: string) =>
      table([], { states: { idle: { initial: name, states: { [name]: {} } }, over: {} } });
    const { start, readiness } = await cluster(nested('early'), 'idle');
    await start('b', nested('late'));
    expect((await readiness('b')).detail).toContain('"idle.early"');
  });

  test('is refused if it only removes a state that an earlier deploy has kept', async () => {
    const { start, stop } = await cluster();
    await start('b', table(['voting', 'paused']));
    await stop('a');
    expect(await start('c', table(['paused']))).toBe(false);
  });

  test('does not let a second such node start, and stops at once', async () => {
    const { sim, start, stop, count } = await cluster();
    expect([await start('b', RENAMED), await start('c', RENAMED)]).toEqual([false, false]);
    const { clock } = sim.node('a');
    const began = clock.now();
    await stop('b');
    expect(clock.now() - began).toBeLessThan(500);
    expect(await count('a')).toBe(12);
  });

  test('stays refused while the old node pauses', async () => {
    const { sim, start, isReady } = await cluster();
    await start('b', RENAMED);
    sim.freeze('a');
    await sim.advance(5_000);
    expect(await isReady('b')).toBe(false);
  });

  test('starts once the rooms have left that state', async () => {
    const { sim, start, stop, send, count, isReady } = await cluster();
    await start('b', RENAMED);
    await send('b', 'idle');
    await sim.advance(2_000);
    expect(await isReady('b')).toBe(true);
    await stop('a');
    expect(await count('b')).toBe(12);
  });

  test.each([2, 250])('gets the other rooms if the old node stops, at %i ms', async (ms) => {
    const { sim, start, stop, send, count } = await cluster(VOTING, 'voting', ms);
    await send('a', 'idle', KEYS.slice(2));
    expect(await start('b', RENAMED)).toBe(false);
    await stop('a');
    await sim.advance(5_000);
    expect(await count('b')).toBe(10);
  });

  test('starts if the old node crashes', async () => {
    const { sim, start, isReady } = await cluster();
    await start('b', RENAMED);
    sim.kill('a');
    await sim.advance(60_000);
    expect(await isReady('b')).toBe(true);
  });
});

describe('a node starts', () => {
  test.each([
    ['with a new `version`', 'voting', table(['estimating'], { version: '2' })],
    ['with a further state', 'voting', table(['voting', 'paused'])],
    ['if no room is in the state that it lacks', 'idle', RENAMED],
    ['if it may roll back the first machine since a full restart', 'voting', table([])],
  ])('%s', async (_, event, machine) => {
    const { start } = await cluster(VOTING, event);
    expect(await start('b', machine)).toBe(true);
  });

  test('if only finished rooms are in the state that it lacks', async () => {
    const { start, stop, count } = await cluster(VOTING, 'over');
    const machine = createMachine({ id: 'table', initial: 'new', states: { new: {} } });
    expect(await start('b', machine)).toBe(true);
    await stop('a');
    expect(await count('b')).toBe(12);
  });

  test('in a rollback across two deploys, and reports its losses', async () => {
    const { sim, start, stop, send, warnings } = await cluster(VOTING, 'idle');
    await start('b', RENAMED);
    await stop('a');
    await start('c', table(['estimating', 'paused']));
    await stop('b');
    await send('c', 'estimating');
    expect(await start('d', table(['voting']))).toBe(true);
    await sim.advance(2_000);
    expect(warnings).toContain('CHARTMESH_STATE_LOST');
  });

  test('in a rollback, after the seed has restarted without a peer', async () => {
    const { sim, start, stop, send } = await cluster(VOTING, 'idle');
    await start('b', VOTING);
    await stop('a');
    sim.kill('a');
    await start('a', RENAMED);
    await stop('b');
    await send('a', 'estimating');
    expect(await start('c', VOTING)).toBe(true);
  });

  test('with a hot fix beside a canary whose rooms are in a new state', async () => {
    const { sim, on, start } = await cluster();
    await start('b', table(['voting', 'paused']));
    const asks = KEYS.map((key) => on('b').get(key).ask({ type: 'paused' }));
    await sim.settle(Promise.allSettled(asks));
    expect(await sim.settle(on('b').list({ in: 'paused' }))).not.toEqual([]);
    expect(await start('c', table(['voting', 'blocked']))).toBe(true);
  });

  test.each([
    ['the same machine', VOTING],
    ['a renamed state', RENAMED],
  ])('within 2 s beside a paused peer, with %s', async (_, machine) => {
    const { sim, start, isReady } = await cluster();
    await start('b', VOTING);
    await start('c', null);
    sim.freeze('b');
    rooms(sim.node('c').cluster, { name: 'tables', machine });
    await sim.advance(2_100);
    sim.thaw('b');
    await sim.advance(500);
    expect(await isReady('c')).toBe(true);
  });

  test('on links that are too slow for an answer', async () => {
    const { sim, start, isReady } = await cluster();
    await start('b', null);
    sim.degrade({ latencyMs: { min: 1_200, max: 1_200 } });
    rooms(sim.node('b').cluster, { name: 'tables', machine: RENAMED });
    await sim.advance(15_000);
    expect(await isReady('b')).toBe(true);
  });
});
