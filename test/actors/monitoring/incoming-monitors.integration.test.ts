import { describe, expect, test } from 'vitest';
import { spawnOn } from '../actor-pair.ts';
import { PLACES } from '../actor-places.ts';

const echo = (message: unknown) => message;

describe.each(PLACES)('the exit of a monitored actor %s is reported', (_, start) => {
  test('through monitors that are released on both nodes when they are stopped, even after 10,000 of them', async () => {
    const { here, there } = await start();
    const ref = await spawnOn(here, there, echo);
    for (let round = 0; round < 10; round += 1) {
      for (let n = 0; n < 1_000; n += 1) here.node.cluster.actors.monitor(ref, () => {}).stop();
      await ref.ask(round);
    }
    expect([
      here.actors.node.outgoingMonitors.size,
      there.actors.node.incomingMonitors.size,
    ]).toEqual([0, 0]);
  });
});
