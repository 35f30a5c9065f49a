import { expect, onTestFinished, test } from 'vitest';
import { entities } from '../../../src/durable/index.ts';
import { createSimulation } from '../../../src/testing/index.ts';
import { HOUR_MS, hourly, reports } from './scheduler-machine.fixtures.ts';

test('a deleted run is not repeated on a node whose clock is behind', async () => {
  const { site, kind, runsIn, tell } = await hourly({ forgetAfterMs: 1_000 });
  expect(await runsIn(1.1)).toEqual(['01:00']);
  expect(await site.run(site.of(kind).count())).toBe(0);
  site.sim.kill('n1', { power: false });
  site.sim.start('n1', { wallOffsetMs: -HOUR_MS / 2 });
  await site.sim.advance(5_000);
  for (const type of ['pause', 'resume']) await tell(type);
  expect(await runsIn(1.5)).toEqual(['02:00']);
});

test.for(['n1', 'n2', 'n3'])(
  'the schedule of the highest version applies when %s is the node with that version',
  async (newest) => {
    const { runs, kindOf } = reports();
    const sim = createSimulation({
      nodes: 3,
      onStart: ({ cluster, name }) =>
        void entities(
          cluster,
          name === newest ? kindOf('20 * * * *', { version: 2 }) : kindOf('10 * * * *'),
        ),
    });
    onTestFinished(() => sim.dispose());
    sim.start();
    await sim.advance(30_000);
    await sim.skip(HOUR_MS);
    expect(runs).toEqual(['00:20']);
  },
);
