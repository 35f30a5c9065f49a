/** The gates of a stopping kind stay closed, whatever happens to its shards meanwhile. */
import { expect, onTestFinished, test } from 'vitest';
import { ShardGates } from '../../../src/durable/queue/shard-gates.ts';
import { createSimulation } from '../../../src/testing/index.ts';

function createGates(): ShardGates {
  const sim = createSimulation({ nodes: 1 });
  onTestFinished(() => sim.dispose());
  sim.start();
  return new ShardGates(sim.node('n1').clock, () => {});
}

test('a shard that is first used during the stop of its kind admits no attempt', () => {
  const gates = createGates();
  gates.stop('jobs');
  expect([gates.of('jobs', 7).isClosed, gates.of('mails', 7).isClosed]).toEqual([true, false]);
});

test('a cancelled hand-over opens a gate only after its kind has started again', () => {
  const gates = createGates();
  const gate = gates.of('jobs', 7);
  gates.stop('jobs');
  gates.reopen('jobs', 7);
  expect(gate.isClosed).toBe(true);
  gates.start('jobs');
  gates.reopen('jobs', 7);
  expect(gate.isClosed).toBe(false);
});
