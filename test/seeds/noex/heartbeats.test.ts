/**
 * What noex promises about time. These nodes run on a simulated network with a virtual clock,
 * because a real clock would make the tests slow and their results inexact.
 */
import { expect, onTestFinished, test } from 'vitest';
import { NodeId } from '../../../src/index.ts';
import { createSimulation, type SimulatedConfig } from '../../../src/testing/index.ts';

async function twoStations(config: SimulatedConfig = {}) {
  const sim = createSimulation({ nodes: [{ name: 'valley' }, { name: 'summit' }], config });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  const [valley, summit] = [sim.node('valley').cluster, sim.node('summit').cluster];
  const id = summit.getLocalNodeId();
  const events: string[] = [];
  valley.onNodeUp(({ name }) => events.push(`${name} is up`));
  valley.onNodeDown((down, reason) => events.push(`${NodeId.getName(down)}: ${reason}`));

  /** Returns at the moment at which the next heartbeat of `summit` reaches `valley`. */
  const nextHeartbeat = async () => {
    const last = valley.getNode(id)?.lastHeartbeatAt;
    await sim.until(() => valley.getNode(id)?.lastHeartbeatAt !== last);
    return valley.getNode(id)?.lastHeartbeatAt ?? 0;
  };
  return { sim, valley, summit, id, events, nextHeartbeat };
}

test.each([
  [{}, 15_000],
  [{ heartbeatIntervalMs: 1_500, heartbeatMissThreshold: 2 }, 3_000],
  [{ heartbeatIntervalMs: 8_000, heartbeatMissThreshold: 5 }, 40_000],
])('with the options %j, a silent node is down after %i ms', async (config, timeoutMs) => {
  const { sim, valley, id, events, nextHeartbeat } = await twoStations(config);
  await nextHeartbeat();
  sim.freeze('summit');

  await sim.advance(timeoutMs - 50);
  expect([events, valley.getNode(id)?.status]).toEqual([[], 'connected']);
  await sim.advance(100);
  expect(events).toEqual(['summit: heartbeat_timeout']);
  expect(valley.getNodes()).toMatchObject([{ id, status: 'disconnected' }]);
  expect(valley.getConnectedNodes()).toEqual([]);
});

test('when a broken network heals, the nodes reconnect by themselves', async () => {
  const { sim, valley, id, events } = await twoStations({
    reconnectBaseDelayMs: 200,
    reconnectMaxDelayMs: 2_000,
  });
  sim.cut('valley', 'summit');
  await sim.advance(120_000);
  expect(events).toEqual(['summit: heartbeat_timeout']);

  sim.heal();
  await sim.advance(10_000);
  expect(events).toEqual(['summit: heartbeat_timeout', 'summit is up']);
  expect(valley.getNode(id)?.status).toBe('connected');
});

test('a heartbeat arrives every 5 s, with the uptime and processCount of its sender', async () => {
  const { sim, valley, summit, id, nextHeartbeat } = await twoStations();
  summit.actors.behaviors.register('gauge', () => 0);
  await sim.settle(summit.actors.spawn('gauge'));
  await sim.settle(summit.actors.spawn('gauge'));

  const first = await nextHeartbeat();
  const uptimeMs = valley.getNode(id)?.uptimeMs ?? 0;
  const second = await nextHeartbeat();
  // The simulated network varies its latency by a few milliseconds.
  expect(second - first).toBeCloseTo(5_000, -2);
  expect((valley.getNode(id)?.uptimeMs ?? 0) - uptimeMs).toBeCloseTo(5_000, -2);
  expect(valley.getNode(id)?.processCount).toBe(2);
});

test('getUptimeMs grows by the time that has passed', async () => {
  const { sim, valley } = await twoStations();
  const before = valley.getUptimeMs();
  await sim.advance(7_000);
  expect(valley.getUptimeMs() - before).toBeCloseTo(7_000, -1);
});

test('a node without the option port listens on 4369', async () => {
  const { id } = await twoStations();
  expect(NodeId.getPort(id)).toBe(4369);
});
