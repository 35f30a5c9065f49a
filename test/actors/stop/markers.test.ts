/** One-way messages that `send` has accepted arrive, if their receiver stops gracefully. */
import { expect, test } from 'vitest';
import { services, sleep, timeOf } from '../../api/services.ts';
import { msUntilTerminate } from '../../support/counting-cluster.ts';

/** `n2` sends lines of 10 kB to an actor on `n1`, which then stops. */
async function site(latencyMs = 5, config = {}) {
  const network = { latencyMs: { min: latencyMs, max: latencyMs } };
  const { sim, actorsOf, warnings } = await services({ nodes: 2, network, config });
  const arrived: number[] = [];
  actorsOf('n1').behaviors.register('sink', ({ at }: { at: number }) => void arrived.push(at));
  const sink = await sim.settle(actorsOf('n2').spawn('sink', { on: sim.node('n1').id }));
  let sent = 0;
  const send = (count: number) => {
    for (let left = count; left > 0; left -= 1) sink.send({ at: sent++, text: 'x'.repeat(10_000) });
  };
  const stop = () => timeOf(sim, sim.node('n1').cluster.stop());
  return { sim, sink, arrived, warnings, send, stop };
}

test.for([
  [1, 500],
  [75, 500],
  [400, 80],
])('at a latency of %i ms, a queue of %i messages arrives in order', async ([ms, count = 0]) => {
  const { sim, arrived, warnings, send, stop } = await site(ms);
  sim.slowReceiver('n1', 2_000_000);
  send(count);
  await stop();
  expect([arrived, warnings]).toEqual([Array.from({ length: count }, (_, at) => at), []]);
});

test('a message that takes seconds to arrive is awaited, because its parts keep arriving', async () => {
  const { sim, sink, arrived, stop } = await site();
  sim.slowReceiver('n1', 200_000);
  sink.send({ at: 7, text: 'x'.repeat(900_000) });
  await stop();
  expect(arrived).toEqual([7]);
});

test('a sender that pauses for less than a second loses nothing', async () => {
  const { sim, arrived, send, stop } = await site();
  send(500);
  sim.freeze('n2');
  sim.node('n1').clock.setTimeout(() => sim.thaw('n2'), 900);
  await stop();
  expect(arrived).toHaveLength(500);
});

test('a frozen peer delays the stop by one second, besides the goodbye', async () => {
  const { sim, warnings, stop } = await site();
  sim.freeze('n2');
  expect([await stop(), warnings]).toEqual([3_005, []]);
  sim.thaw();
});

test('a queue that takes longer than the limit is named in the warning', async () => {
  const { sim, warnings, send, stop } = await site();
  sim.slowReceiver('n1', 200_000);
  send(500);
  expect(await stop()).toBeLessThanOrEqual(9_000);
  expect(warnings).toEqual([
    expect.stringContaining('(nodes whose queued messages have not all arrived: 1)'),
  ]);
});

test('a peer that never stops sending does not hold the stop', async () => {
  const { sim, send, stop } = await site();
  const { clock } = sim.node('n2');
  const again = (left: number) => {
    send(1);
    if (left > 0) clock.setTimeout(() => again(left - 1), 1);
  };
  again(2_000);
  expect(await stop()).toBeLessThan(100);
});

test('the queue of a sender that stops too still arrives', async () => {
  const { sim, arrived, send, stop } = await site();
  sim.slowReceiver('n1', 1_000_000);
  send(400);
  void sim.node('n2').cluster.stop();
  await stop();
  expect(arrived).toHaveLength(400);
});

test('a sender does not wait for its queue to a frozen peer for more than a second', async () => {
  const { sim, send } = await site();
  sim.freeze('n1');
  send(500);
  expect(await timeOf(sim, sim.node('n2').cluster.stop())).toBeLessThan(3_100);
  sim.thaw();
});

test('a marker that is only late causes no warning', async () => {
  const { sim, warnings, stop } = await site(75);
  const node = sim.node('n1');
  node.cluster.waitUntil(sleep(node, 6_900));
  await stop();
  expect(warnings).toEqual([]);
});

test('a singleton handles the messages that are on their way before it moves', async () => {
  const { sim, actorsOf } = await services({ nodes: 2 });
  const handled: string[] = [];
  for (const name of ['n1', 'n2']) {
    actorsOf(name).behaviors.register('desk', () => void handled.push(name));
    await sim.settle(actorsOf(name).singleton('desk'));
    await sim.advance(3_000);
  }
  for (let left = 300; left > 0; left -= 1) actorsOf('n2').whereis('desk')?.send('x'.repeat(1_000));
  await sim.settle(sim.node('n1').cluster.stop());
  expect(handled).toEqual(Array(300).fill('n1'));
});

test('a long queue delays `terminate` by three quarters of the limit at most', async () => {
  const { sim, send, stop } = await site();
  sim.slowReceiver('n1', 200_000);
  send(500);
  expect(await msUntilTerminate(sim, 'n1', stop)).toBeCloseTo(5_250);
});

test('a frozen peer delays `terminate` by a quarter of a short limit', async () => {
  const { sim, stop } = await site(5, { leaveTimeoutMs: 1_000 });
  sim.freeze('n2');
  expect(await msUntilTerminate(sim, 'n1', stop)).toBeCloseTo(255);
  sim.thaw();
});

test("a peer that pauses does not use up the time of a singleton's `terminate`", async () => {
  const { sim, actorsOf } = await services({ nodes: 3 });
  const log: string[] = [];
  for (const name of ['n1', 'n2']) {
    actorsOf(name).behaviors.register('desk', {
      init: () => log.push(`${name} loads`),
      handleCall: () => [0, 0] as const,
      handleCast: () => 0,
      terminate: () => sleep(sim.node(name), 1_500).then(() => void log.push(`${name} has saved`)),
    });
    await sim.settle(actorsOf(name).singleton('desk'));
    await sim.advance(3_000);
  }
  sim.freeze('n3');
  sim.node('n1').clock.setTimeout(() => sim.thaw('n3'), 900);
  await sim.settle(sim.node('n1').cluster.stop());
  await sim.advance(1_000);
  expect(log).toEqual(['n1 loads', 'n1 has saved', 'n2 loads']);
});
