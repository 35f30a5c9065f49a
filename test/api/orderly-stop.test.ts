import { firstValueFrom } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { setup } from 'xstate';
import { defineKind, entities } from '../../src/durable/index.ts';
import { step } from '../../src/machine.ts';
import { spawnServer, stop } from './orderly-stop.fixtures.ts';
import { addWorker, outcomeOf, services, sleep, timeOf } from './services.ts';

describe('while a node stops gracefully', () => {
  it('asks that have begun finish, and later asks are refused with `delivered: no`', async () => {
    const { sim, actorsOf, warnings } = await services();
    await addWorker(sim, 'n2');
    const ask = () => outcomeOf(actorsOf('n1').whereis('n2')?.ask(1_900));
    const begun = ask();
    await sim.advance(10);
    const stopped = stop(sim);
    const inTransit = ask();
    await sim.advance(10);
    expect(actorsOf('n1').group('workers').members).toEqual([]);
    const outcomes = await sim.settle(Promise.all([begun, inTransit, ask()]));
    expect(outcomes).toEqual(['n2', 'stopping, no', 'stopping, no']);
    await sim.settle(stopped);
    expect(warnings).toEqual([]);
  });

  it('an ask that is in flight to it fails with `delivered: no` rather than `maybe`, even if the node was idle', async () => {
    const { sim, actorsOf } = await services();
    await addWorker(sim, 'n2');
    const asked = outcomeOf(actorsOf('n1').whereis('n2')?.ask(0));
    void stop(sim);
    expect(await sim.settle(asked)).toBe('stopping, no');
  });

  it('it also waits for the replies to asks that it has sent itself', async () => {
    const { sim, actorsOf } = await services();
    await addWorker(sim, 'n3');
    const ask = (ms: number) => outcomeOf(actorsOf('n2').whereis('n3')?.ask(ms));
    const before = ask(100);
    void stop(sim);
    const meanwhile = ask(300);
    await sim.advance(200);
    const outcomes = await sim.settle(Promise.all([before, meanwhile, ask(0)]));
    expect(outcomes).toEqual(['n3', 'n3', 'node_down, no']);
  });

  it('unanswered asks are cut off after `leaveTimeoutMs`, with a warning', async () => {
    const { sim, actorsOf, warnings } = await services({ config: { leaveTimeoutMs: 500 } });
    await addWorker(sim, 'n2');
    const asked = outcomeOf(actorsOf('n1').group('workers').ask(4_000));
    await sim.advance(10);
    expect(await timeOf(sim, stop(sim))).toBe(510);
    expect(await asked).toBe('stopped, maybe');
    expect(warnings).toEqual([expect.stringContaining('(asks without a reply: 1)')]);
  });

  it('idle actors add only the wait for the markers of its peers to the stop', async () => {
    const { sim } = await services();
    await addWorker(sim, 'n2');
    await spawnServer(sim, () => {});
    await sim.advance(10);
    const withActors = await timeOf(sim, stop(sim));
    expect([withActors, await timeOf(sim, sim.node('n3').cluster.stop())]).toEqual([25, 10]);
  });

  it('a spawn on it fails with `node_down`', async () => {
    const { sim, actorsOf } = await services();
    await spawnServer(sim, () => sleep(sim.node('n2'), 500));
    void stop(sim);
    const spawned = actorsOf('n1').spawn('work', { on: sim.node('n2').id });
    await expect(sim.settle(spawned)).rejects.toMatchObject({ reason: 'node_down' });
  });
});

describe('the ask of a group', () => {
  it.each(['roundRobin', 'leastPending', { key: 'a' }, { key: 'b' }, { key: 'c' }] as const)(
    'goes to another member after the refusal of a stopping node, by %j',
    async (by) => {
      const { sim, actorsOf } = await services();
      await addWorker(sim, 'n2');
      await addWorker(sim, 'n3');
      void stop(sim);
      const asks = [0, 0].map((ms) => actorsOf('n1').group('workers').ask(ms, { by }));
      expect(await sim.settle(Promise.all(asks))).toEqual(['n3', 'n3']);
    },
  );

  it('has one timeout in total, even if it is passed on to a second member', async () => {
    const { sim, actorsOf } = await services({ network: { latencyMs: { min: 50, max: 50 } } });
    await addWorker(sim, 'n2');
    await addWorker(sim, 'n3');
    void stop(sim);
    const ask = () => outcomeOf(actorsOf('n1').group('workers').ask(900, { timeoutMs: 200 }));
    expect(await timeOf(sim, Promise.all([ask(), ask()]))).toBe(200);
  });

  it('fails with `stopping` if its only member is on a stopping node', async () => {
    const { sim, actorsOf } = await services();
    await addWorker(sim, 'n2');
    void stop(sim);
    const asked = outcomeOf(actorsOf('n1').group('workers').ask(0));
    expect(await sim.settle(asked)).toBe('stopping, no');
  });
});

describe('when a node stops, the `terminate` callback of a server', () => {
  it('runs after the queued messages, is awaited, and can still call other nodes', async () => {
    const { sim, actorsOf } = await services();
    await addWorker(sim, 'n3');
    const seen: unknown[] = [];
    const ref = await spawnServer(sim, async (reason, count) => {
      seen.push(reason, count, await actorsOf('n2').group('workers').ask(300));
    });
    ref.send('one');
    ref.send('two');
    await sim.settle(stop(sim));
    expect(seen).toEqual(['stopped', 2, 'n3']);
  });

  it('that an earlier `ref.stop()` has started is awaited by the node, although `ref.stop()` did not wait for it', async () => {
    const { sim } = await services();
    const ref = await spawnServer(sim, () => sleep(sim.node('n2'), 300));
    expect(await timeOf(sim, ref.stop())).toBe(0);
    expect(await timeOf(sim, stop(sim))).toBeGreaterThanOrEqual(300);
  });

  it('still has time to finish after a stuck ask has timed out the drain', async () => {
    const { sim, warnings } = await services();
    let isFlushed = false;
    const ref = await spawnServer(sim, async () => {
      await sleep(sim.node('n2'), 400);
      isFlushed = true;
    });
    const asked = outcomeOf(ref.ask(9_000, { timeoutMs: 60_000 }));
    await sim.settle(stop(sim));
    expect([isFlushed, await asked]).toEqual([true, 'stopped, yes']);
    expect(warnings).toEqual([expect.stringContaining('(asks without a reply: 1)')]);
  });

  it('does not delay the stop by trying to spawn another server', async () => {
    const { sim, actorsOf, warnings } = await services();
    await spawnServer(sim, () =>
      actorsOf('n2')
        .spawn('server')
        .catch(() => {}),
    );
    expect(await timeOf(sim, stop(sim))).toBeLessThan(50);
    expect(warnings).toEqual([]);
  });

  it.each(['ref', 'node'])(
    'may await `cluster.stop()` without a deadlock, if the %s is stopped first',
    async (first) => {
      const { sim, warnings } = await services();
      const ref = await spawnServer(sim, () => stop(sim));
      void (first === 'ref' ? outcomeOf(ref.stop()) : stop(sim));
      await sim.advance(50);
      expect([sim.node('n2').status, warnings]).toEqual(['stopped', []]);
    },
  );

  it('is cut off with a warning if it deadlocks by awaiting `cluster.stop()` after other async work', async () => {
    const { sim, warnings } = await services();
    await spawnServer(sim, () => sleep(sim.node('n2'), 10).then(() => stop(sim)));
    expect(await timeOf(sim, stop(sim))).toBe(8_510);
    expect(warnings).toEqual([expect.stringContaining('has not finished: 1)')]);
  });

  it('runs once, and monitors on other nodes still get node_down', async () => {
    const { sim, actorsOf } = await services();
    let calls = 0;
    const ref = await spawnServer(sim, () => {
      calls += 1;
      return sleep(sim.node('n2'), 100);
    });
    await sim.settle(actorsOf('n2').register('server', ref));
    await sim.advance(10);
    const down = firstValueFrom(actorsOf('n1').down$(actorsOf('n1').whereis('server') ?? ref));
    await sim.advance(10);
    await sim.settle(stop(sim));
    expect([(await down).reason, calls]).toEqual(['node_down', 1]);
  });
});

describe('`stop` on a node that serves entities', () => {
  it('goes through its phases in order, and lets a running step still ask local actors and groups', async () => {
    const { sim, actorsOf } = await services();
    const { cluster } = sim.node('n2');
    const log: unknown[] = [];
    await addWorker(sim, 'n2');
    const server = await spawnServer(sim, () => log.push('terminate'));
    const call = step(async () => {
      await sleep(sim.node('n2'), 200);
      log.push(await server.ask(10), await actorsOf('n2').group('workers').ask(10));
    });
    const machine = setup({ actors: { call } }).createMachine({
      initial: 'calling',
      states: {
        calling: { invoke: { id: 'call', src: 'call', onDone: 'done' } },
        done: {},
      },
    });
    const jobs = entities(cluster, defineKind({ name: 'jobs', machine }), { store: sim.store });
    await sim.settle(jobs.create('a'));
    await sim.advance(50);
    let last: unknown;
    cluster.actor.subscribe(({ value }) => {
      const phase = typeof value === 'object' && 'stopping' in value ? value.stopping : value;
      if (phase !== last) log.push(phase);
      last = phase;
    });
    const stopped = stop(sim);
    expect([cluster.getStatus(), cluster.ready().reason]).toEqual(['running', 'stopping']);
    await sim.settle(stopped);
    expect(log).toEqual([
      ...['draining', 'handingOver', 'done', 'n2', 'terminate'],
      ...['terminating', 'goodbye', 'closing', 'stopped'],
    ]);
  });
});
