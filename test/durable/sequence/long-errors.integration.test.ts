import { expect, test } from 'vitest';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { sequence } from '../../../src/machine.ts';
import { openBank } from '../../console/views/bank.ts';

const errorOf = (lines: number) => `convert failed\n${'bad pixel\n'.repeat(lines)}disk is full`;
const machine = sequence<{ lines: number }>()
  .step('convert', ({ input }) => Promise.reject(new Error(errorOf(input.lines))), {
    retries: 0,
    mayFail: 'always',
  })
  .done();
const kind = defineKind({ name: 'photos', machine });

test.for(['n1', 'n2'])(
  'read from %s, the error of a failed job is shortened only if the state would not fit into a message',
  async (node) => {
    const { sim, cluster } = await openBank(2);
    entities(cluster, kind);
    const photos = entities<typeof kind>(sim.node(node).cluster, { name: 'photos' });
    const fitting = await sim.settle(photos.create('a', { lines: 40_000 }));
    const long = await sim.settle(photos.create('b', { lines: 70_000 }));
    expect(await sim.settle(long.result())).toMatchObject({ error: errorOf(70_000) });
    const error = expect.stringMatching(
      /^convert failed\n.*696,0\d\d more characters.*disk is full$/s,
    );
    const states = [
      { output: { error: errorOf(40_000) } },
      { output: { error }, context: { end: { error } } },
    ];
    expect(await sim.settle(photos.list())).toMatchObject(states);
    expect(await sim.settle(Promise.all([fitting.snapshot(), long.snapshot()]))).toMatchObject(
      states,
    );
  },
);
