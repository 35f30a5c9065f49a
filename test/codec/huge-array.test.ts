/** A machine indexes an array by a large id. Walking all its slots would block the test for minutes. */
import { expect, onTestFinished, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { defineKind } from '../../src/durable/index.ts';
import { createSimulation } from '../../src/testing/index.ts';
import { ENGINES, serve } from '../web/engines.ts';

const machine = createMachine({
  context: { votes: [] as number[] },
  on: {
    vote: { actions: [assign({ votes: () => Object.assign([], { 4000000000: 5 }) }), () => {}] },
  },
});

test.each(ENGINES)('a huge sparse array in the context of %s is refused', async (engine) => {
  const sim = createSimulation({ seed: 1, nodes: 1 });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  const polls = serve(engine, sim.node('n1').cluster, defineKind({ name: 'polls', machine }));
  const poll = await sim.settle(polls.create('p'));
  const voted = poll.ask({ type: 'vote' }).then(() => poll.snapshot());
  await expect(sim.settle(voted)).rejects.toMatchObject({ reason: 'not_storable' });
});
