/** One-way messages that `send` has accepted arrive, if their receiver stops gracefully. */
import { expect, test } from 'vitest';
import { services, timeOf } from '../../api/services.ts';

/** `n2` sends lines of 10 kB to an actor on `n1`, which then stops. */
async function site(latencyMs = 5) {
  const network = { latencyMs: { min: latencyMs, max: latencyMs } };
  const { sim, actorsOf, warnings } = await services({ nodes: 2, network });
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
