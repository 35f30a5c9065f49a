/** The order in which posted jobs run. */
import { expect, onTestFinished, test } from 'vitest';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { limit, sequence } from '../../../src/machine.ts';
import { createSimulation } from '../../../src/testing/index.ts';

async function queue() {
  const ran: number[] = [];
  const run = (number: number) => {
    ran.push(number);
    return new Promise<void>((resolve) => sim.clock.setTimeout(resolve, 5));
  };
  const machine = sequence<{ number: number }>()
    .step('run', ({ input }) => run(input.number), {
      limit: limit('jobs', { perNode: 10 }),
    })
    .done();
  const kind = defineKind({ name: 'jobs', machine });
  const sim = createSimulation({ seed: 1, nodes: 2, store: { latencyMs: { min: 1, max: 1 } } });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  const { store } = sim;
  const jobs = entities<typeof kind>(sim.node('n1').cluster, { name: 'jobs' }, { store });
  const serve = () => sim.settle(entities(sim.node('n2').cluster, kind, { store }).started);
  let count = 0;
  const post = (length: number) => {
    const next = () => jobs.create(`job-${10_000 + count}`, { number: count++ }, { wait: false });
    return sim.settle(Promise.all(Array.from({ length }, next)));
  };
  /** How far the job that was most out of order ran from its position. */
  const displacement = async () => {
    for (let rounds = 0; ran.length < count && rounds < 600; rounds += 1) await sim.advance(1_000);
    expect(ran).toHaveLength(count);
    return ran.reduce((most, number, at) => Math.max(most, Math.abs(number - at)), 0);
  };
  return { serve, post, displacement };
}

test.each([600, 2_500])(
  '%i jobs that no worker was notified of run oldest first',
  async (count) => {
    const { serve, post, displacement } = await queue();
    await post(count);
    await serve();
    expect(await displacement()).toBeLessThan(130);
  },
);
