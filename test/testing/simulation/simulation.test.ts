import { describe, expect, it, onTestFinished } from 'vitest';
import {
  type Clock,
  createSimulation,
  type Random,
  SimulationError,
  type Timer,
} from '../../../src/testing/index.ts';
import { converged, picture, simulation } from './simulation.fixtures.ts';

describe('a simulation', () => {
  it('has nodes with names, addresses, seeds and options of their own', async () => {
    const sim = await converged({
      nodes: [
        { name: 'db', address: '192.168.7.1', config: { port: 5_000 } },
        { name: 'web' },
        { name: 'far', address: 'fd00::7', seeds: ['web', 'nobody.example:1'] },
      ],
    });
    expect(sim.node('far').cluster.getNodeIds()).toEqual([
      'db@192.168.7.1:5000',
      'web@10.0.0.2:4369',
    ]);
  });

  it('refuses a configuration that no node would start with', () => {
    expect(() => createSimulation({ config: { heartbeatIntervalMs: 0 } })).toThrow(
      'heartbeatIntervalMs',
    );
  });

  it('lets promises settle between two events', async () => {
    const sim = await converged();
    const times: number[] = [];
    const measure = async () => {
      for (let at = 0; at < 3; at += 1) {
        await sim.node('n1').cluster.roundTrip('n2@10.0.0.2:4369');
        times.push(sim.clock.now());
      }
    };
    await sim.settle(measure());
    expect(times).toHaveLength(3);
    expect(new Set(times).size).toBe(3);
  });

  it('lets no time pass while promises wait for the end of a tick', async () => {
    const sim = await converged();
    const { clock } = sim;
    const turn = () => new Promise<void>((resolve) => void clock.endOfTurn(resolve));
    const startedAt = clock.now();
    await sim.settle(turn().then(turn).then(turn));
    expect(clock.now()).toBe(startedAt);
  });

  it('refuses a node without a port, which no peer could find', () => {
    const sim = simulation({ nodes: [{ name: 'a' }, { name: 'b', config: { port: 0 } }] });
    expect(() => sim.start()).toThrow(/port/);
  });

  it('advances time in `until` until the condition is true, or fails after `withinMs`', async () => {
    const sim = await converged();
    sim.kill('n3', { power: false });
    const { cluster } = sim.node('n1');
    const killedMs = sim.clock.now();
    await sim.until(() => cluster.getConnectedNodeCount() === 1);
    expect(sim.clock.now() - killedMs).toBeGreaterThan(2_000);
    expect(sim.clock.now() - killedMs).toBeLessThan(4_400);
    await expect(sim.until(() => false, { withinMs: 100 })).rejects.toMatchObject({
      reason: 'not_in_time',
    });
  });

  it('checks the condition of `until` once more exactly at `withinMs`', async () => {
    const sim = simulation();
    await sim.until(() => sim.clock.now() >= 1_000, { withinMs: 1_000 });
    expect(sim.clock.now()).toBe(1_000);
    const never = sim.until(() => sim.clock.now() > 2_000, { withinMs: 1_000 });
    await expect(never).rejects.toMatchObject({ reason: 'not_in_time' });
  });

  it('waits on disposal for nodes that were started with a longer `leaveTimeoutMs`', async () => {
    const sim = createSimulation({ nodes: 1, config: { leaveTimeoutMs: 1_000 } });
    sim.start('n1', { config: { leaveTimeoutMs: 30_000 } });
    sim.run(1_000);
    await sim.dispose();
    expect(sim.clock.now()).toBe(43_000);
  });
});

describe('a promise passed to `settle`', () => {
  it('advances virtual time only as far as it needs, and its value is returned', async () => {
    const sim = await converged();
    const before = sim.clock.now();
    expect(await sim.settle(sim.node('n1').cluster.ping('n2@10.0.0.2:4369'))).toBe(true);
    expect(sim.clock.now() - before).toBeLessThan(5);
    await sim.settle(Promise.resolve());
    expect(sim.clock.now() - before).toBeLessThan(5);
  });

  it.each([undefined, 42, null])(
    'may be the non-promise %s, which is returned as is',
    async (value) => {
      const sim = await converged();
      const before = sim.clock.now();
      expect(await sim.settle(value)).toBe(value);
      expect(sim.clock.now()).toBe(before);
    },
  );

  it('passes its rejection on unchanged, without an unhandled rejection', async () => {
    const sim = await converged();
    const { cluster } = sim.node('n1');
    sim.cut('n1', 'n2');
    // vitest fails a run with an unhandled rejection, even for a moment.
    const answer = sim.settle(cluster.roundTrip('n2@10.0.0.2:4369', { timeoutMs: 50 }));
    await expect(answer).rejects.toMatchObject({ code: 'CONNECT_FAILED', reason: 'timeout' });
  });

  it('is abandoned after a timeout, and may safely settle later', async () => {
    const sim = await converged();
    sim.cut('n1', 'n2');
    const trip = sim.node('n1').cluster.roundTrip('n2@10.0.0.2:4369', { timeoutMs: 50 });
    await expect(sim.settle(trip, { withinMs: 10 })).rejects.toMatchObject({
      reason: 'not_in_time',
      message: expect.stringMatching(
        /^after 10 ms the promise is still pending\. .*skip\(\) first \(at .*, seed 1\)/,
      ),
    });
    await sim.advance(1_000);
  });
});

describe('a simulation with the same seed', () => {
  it('gives a hash that also covers events without a trace line', () => {
    const hash = (delayMs: number) => {
      const sim = createSimulation({
        nodes: 1,
        onStart: ({ clock }) => clock.setTimeout(() => {}, delayMs),
      });
      sim.start();
      sim.run(1_000);
      return sim.traceHash;
    };
    expect(hash(100)).toBe(hash(100));
    expect(hash(100)).not.toBe(hash(200));
  });
});

describe('a simulated process', () => {
  it('is passed to onStart, and an error names that option', () => {
    const sim = createSimulation({
      nodes: 1,
      onStart: ({ name }) => {
        throw new Error(`got ${name}`);
      },
    });
    expect(() => sim.start()).toThrow('onStart of n1 threw: Error: got n1');
  });

  it('is replaced by a new process with a new cluster object after a kill and a start', async () => {
    const lives: string[] = [];
    const sim = await converged({ onStart: ({ name, lives: n }) => lives.push(`${name} ${n}`) });
    const { cluster } = sim.node('n2');
    sim.kill('n2');
    expect(sim.node('n2').status).toBe('off');
    expect(() => sim.node('n2').cluster).toThrow(SimulationError);
    await sim.waitForConvergence();
    expect(picture(sim)).toMatchObject({ n1: 'n3', n3: 'n1' });
    sim.start('n2');
    await sim.waitForConvergence();
    expect(sim.node('n2').cluster).not.toBe(cluster);
    expect(lives).toEqual(['n1 1', 'n2 1', 'n3 1', 'n2 2']);
  });

  it('may share its machine with another process, which survives it', async () => {
    const sim = await converged({
      nodes: [
        { name: 'n1' },
        { name: 'n2', address: '10.0.0.1', config: { port: 5_000 } },
        { name: 'n3' },
      ],
    });
    sim.kill('n2');
    await sim.advance(100);
    expect(picture(sim)).toEqual({ n1: 'n3', n2: '', n3: 'n1' });
  });

  it.each([
    [true, 'connection_closed', 10],
    [false, 'heartbeat_timeout', 3_300],
  ])('that is killed is reported as down (power: %s): %s', async (power, reason, withinMs) => {
    const sim = await converged({ nodes: 2 });
    const downs: string[] = [];
    sim.node('n1').cluster.onNodeDown((id, why) => downs.push(`${id} ${why}`));
    sim.kill('n2', { power });
    await sim.advance(withinMs);
    expect(downs).toEqual([`n2@10.0.0.2:4369 ${reason}`]);
  });

  it('that is started while it is stopping restarts with the same cluster object once it has stopped', async () => {
    const sim = await converged();
    const { cluster } = sim.node('n3');
    sim.stop('n3');
    expect(sim.node('n3').status).toBe('stopping');
    sim.start('n3');
    await sim.advance(5_000);
    expect(sim.node('n3').status).toBe('running');
    expect(sim.node('n3').cluster).toBe(cluster);
    expect(sim.trace.filter((line) => line.endsWith(' n3 stopped'))).toHaveLength(1);
  });

  it('does nothing while frozen, not even on command, and catches up afterwards', async () => {
    const sim = await converged();
    sim.freeze('n2');
    sim.stop('n2');
    await sim.advance(10_000);
    expect([sim.node('n2').isFrozen, sim.node('n2').status]).toEqual([true, 'running']);
    expect(picture(sim)).toMatchObject({ n1: 'n3', n3: 'n1' });
    sim.thaw('n2');
    await sim.advance(3_000);
    expect([sim.node('n2').isFrozen, sim.node('n2').status]).toEqual([false, 'stopped']);
  });

  it('does not start while it is frozen', async () => {
    const sim = await converged();
    sim.stop('n2');
    await sim.advance(3_000);
    sim.freeze('n2');
    sim.start('n2');
    await sim.advance(3_000);
    expect(sim.node('n2').status).toBe('stopped');
    sim.thaw('n2');
    expect(sim.node('n2').status).toBe('starting');
    await sim.waitForConvergence();
  });

  it('is replaced by a new process when the node is started at another address', async () => {
    const sim = await converged();
    sim.stop('n2');
    await sim.advance(3_000);
    sim.start('n2', { address: '10.0.0.22' });
    await sim.waitForConvergence();
    expect([sim.node('n2').lives, sim.network.linkCount('10.0.0.2')]).toEqual([2, 0]);
    expect(sim.node('n1').cluster.getConnectedNodeCount()).toBe(2);
  });

  it('keeps a wall-clock jump across restarts', async () => {
    const sim = await converged();
    sim.jumpWall('n1', 3_600_000);
    const ahead = () => sim.node('n1').clock.wallNow() - sim.clock.wallNow();
    expect(ahead()).toBe(3_600_000);
    sim.kill('n1');
    sim.start('n1');
    expect(ahead()).toBe(3_600_000);
    sim.kill('n1');
    sim.start('n1', { wallOffsetMs: -1_000 });
    expect(ahead()).toBe(-1_000);
    await sim.waitForConvergence();
  });

  it('may come back under another address, which is found by its name', async () => {
    const sim = await converged({
      nodes: [{ name: 'n1' }, { name: 'n2', seeds: ['n1:4369'] }],
      config: { heartbeatIntervalMs: 1_000, reconnectMaxDelayMs: 2_000 },
    });
    sim.kill('n1', { power: false });
    sim.start('n1', { address: '10.9.9.9' });
    await sim.waitForConvergence({ withinMs: 10_000 });
    expect(picture(sim)).toEqual({ n1: 'n2', n2: 'n1' });
    expect(sim.node('n1').id).toBe('n1@10.9.9.9:4369');
  });

  it('gives a service a simulated clock and a seeded random source, typed as `Clock` and `Random`', async () => {
    const rolls: string[] = [];
    class Dice {
      readonly #clock: Clock;
      readonly #random: Random;
      constructor(clock: Clock, random: Random) {
        this.#clock = clock;
        this.#random = random;
      }
      roll(afterMs: number): Timer {
        const run = () => rolls.push(`${1 + Math.floor(6 * this.#random.float())}`);
        return this.#clock.setTimeout(run, afterMs);
      }
    }
    const sim = simulation({ onStart: ({ clock, random }) => new Dice(clock, random).roll(10) });
    sim.start();
    await sim.advance(10);
    expect(rolls).toEqual(['1', '3', '5']);
  });

  it('uses the network that the test provides through `ports`', async () => {
    const struck: string[] = [];
    const sim = simulation({
      ports: ({ name, lives }, { network }) => ({
        network: {
          ...network,
          dial: (to, done) => {
            struck.push(`${name} ${lives} ${to.host}`);
            return network.dial(to, done);
          },
          listen: (at, handlers) => network.listen(at, handlers),
        },
      }),
    });
    sim.start('n2');
    await sim.advance(10);
    expect(struck[0]).toBe('n2 1 10.0.0.1');
  });

  it('that cannot start has the cause in `startError` and in the error of `waitForConvergence`', async () => {
    const sim = simulation({ nodes: 2 });
    sim.start('n1');
    sim.start('n2', { address: '10.0.0.1' });
    await expect(sim.waitForConvergence()).rejects.toThrow(/n2 could not start: .*port_in_use/);
    expect(sim.node('n2').startError).toMatchObject({ reason: 'port_in_use' });
    sim.kill('n2');
    await sim.waitForConvergence();
    expect(sim.node('n1').status).toBe('running');
  });
});

describe('the network of a simulation', () => {
  it('partitions two nodes that a third one still sees', async () => {
    const sim = await converged();
    sim.cut('n1', 'n2');
    await sim.advance(10_000);
    expect(picture(sim)).toEqual({ n1: 'n3', n2: 'n3', n3: 'n1,n2' });
    sim.heal('n1', 'n2');
    await sim.waitForConvergence();
  });

  it('reports which nodes do not see each other, with the seed to reproduce it', async () => {
    const sim = await converged({ seed: 42 });
    sim.cut('n1', 'n3', { oneWay: true });
    await sim.advance(10_000);
    await expect(sim.waitForConvergence({ withinMs: 1_000 })).rejects.toThrow(
      /^after 1000 ms n1 does not see n3; n3 does not see n1 \(at \d+\.\d+ ms, seed 42\); the trace/,
    );
    expect(sim.disagreement()).toBe('n1 does not see n3; n3 does not see n1');
  });

  it('can add latency in one direction only', async () => {
    const sim = await converged();
    sim.degrade({ latencyMs: { min: 100, max: 100 } }, 'n1', 'n2', { oneWay: true });
    const roundTripMs = await sim.settle(sim.node('n1').cluster.roundTrip(sim.node('n2').id));
    expect(Math.round(roundTripMs / 100)).toBe(1);
  });

  it('stalls in one direction until it is resumed', async () => {
    const sim = await converged();
    sim.stall('n1', 'n2', { oneWay: true });
    await sim.advance(2_000);
    expect(sim.disagreement()).toBeNull();
    sim.resume();
    await sim.advance(10_000);
    expect(sim.trace.filter((line) => line.includes('nodeDown'))).toEqual([]);
  });

  it('resets connections, which are then re-established', async () => {
    const sim = await converged();
    sim.resetLinks('n1', ['n2', 'n3']);
    await sim.advance(10);
    expect(picture(sim)).toEqual({ n1: '', n2: 'n3', n3: 'n2' });
    await sim.waitForConvergence();
  });

  it('can slow down a receiver so much that its peers disconnect from it, until it is fast again', async () => {
    const sim = await converged();
    sim.slowReceiver('n2', 1);
    await sim.waitForConvergence({ among: ['n1', 'n3'] });
    const peersOfFirst = () => sim.node('n1').cluster.getConnectedNodeCount();
    expect(peersOfFirst()).toBe(1);
    sim.slowReceiver('n2', null);
    await sim.waitForConvergence();
    expect(peersOfFirst()).toBe(2);
  });

  it('gives a running node another address, and a new id at its next start', async () => {
    const sim = await converged();
    const { id } = sim.node('n3');
    sim.changeAddress('n3', '10.0.0.9');
    expect(sim.node('n3')).toMatchObject({ id, address: '10.0.0.9', lives: 1 });
    await sim.until(() => sim.node('n1').cluster.getConnectedNodeCount() === 1);
    await sim.waitForConvergence();
    expect(sim.node('n1').cluster.getNodeIds()).toContain(id);
    sim.kill('n3');
    sim.start('n3');
    await sim.waitForConvergence();
    expect(sim.node('n3').id).toBe('n3@10.0.0.9:4369');
  });

  it('resolves additional host names as configured', async () => {
    const sim = simulation({
      nodes: [{ name: 'n1' }, { name: 'n2', seeds: ['seed.example:4369'] }],
    });
    sim.start();
    await sim.advance(1_000);
    expect(picture(sim)).toEqual({ n1: '', n2: '' });
    sim.setAddresses('seed.example', ['10.0.0.1']);
    await sim.waitForConvergence();
  });
});

describe('a simulation detects', () => {
  it('a callback that throws: time stops there', async () => {
    const sim = simulation();
    const cause = new Error('expected something else');
    sim.start();
    sim.node('n2').cluster.onNodeUp(() => {
      throw cause;
    });
    await expect(sim.advance(60_000)).rejects.toMatchObject({ reason: 'observer_failed', cause });
    expect(sim.clock.now()).toBeLessThan(1_000);
  });

  it('a node whose zero-delay timers keep the clock from advancing, and names it', () => {
    const sim = simulation({
      maxEventsPerMoment: 1_000,
      onStart: ({ name, clock }) => {
        let isDone = false;
        onTestFinished(() => {
          isDone = true;
        });
        const again = () => {
          if (name === 'n2' && !isDone) clock.setTimeout(again, 0);
        };
        clock.setTimeout(again, 0);
      },
    });
    sim.start();
    expect(() => sim.run(10)).toThrow('n2 keeps the clock at 0 ms');
    sim.kill('n2');
  });

  it('a timer that is still pending at the end', async () => {
    const sim = createSimulation({ nodes: 1 });
    sim.start();
    await sim.advance(10);
    sim.node('n1').clock.setTimeout(() => {}, 3_600_000);
    await expect(sim.dispose()).rejects.toThrow('n1 leaves 1 timers and 0 links');
  });

  it('a nested attempt to advance time', async () => {
    const sim = simulation();
    const moved = sim.advance(10);
    expect(() => sim.run(10)).toThrow('another call is already advancing the clock');
    await moved;
  });

  it('a name that no node has', () => {
    expect(() => simulation().kill('n9')).toThrow('there is no node n9, only n1, n2, n3');
  });

  it('which node each event belongs to, and passes it to `onEvent`', () => {
    const sim = simulation();
    const touched = new Set<string>();
    const end = sim.onEvent((node) => touched.add(node?.name ?? 'the network'));
    sim.start(['n1', 'n2']);
    sim.run(1_000);
    end();
    sim.start('n3');
    sim.run(1_000);
    expect([...touched].sort()).toEqual(['n1', 'n2', 'the network']);
  });
});

it('a spread copy of a simulated node contains only its name and number', async () => {
  const sim = await converged({ nodes: 1 });
  expect(sim.nodes.map((node) => ({ ...node }))).toStrictEqual([{ name: 'n1', number: 1 }]);
});
