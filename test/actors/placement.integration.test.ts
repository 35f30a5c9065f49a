import { describe, expect, test } from 'vitest';
import { silent, startEnd } from './actor-pair.ts';
import { counter, refusal } from './placement.fixtures.ts';

describe('spawn', () => {
  test('fails with `busy` on a node with too many pending spawns, and `on: any` skips that node', async () => {
    const there = await startEnd('there', { limits: { maxPendingAsks: 1 } });
    const here = await startEnd('here', { seeds: [there.id] });
    await here.node.journal.waitForUp(there.id, 2_000);
    const slow = { init: silent, handleCall: () => [1, 1], handleCast: () => 1 };
    there.actors.behaviors.register('slow', slow);
    for (const end of [here, there]) end.actors.behaviors.register('counter', counter);
    // As many service requests as a node accepts in addition to the asks of actors.
    for (let n = 0; n < 1_001; n += 1) {
      void here.actors.spawn('slow', { on: there.id }).catch(() => {});
    }
    expect(await refusal(here.actors.spawn('counter', { on: there.id }))).toMatchObject({
      ...{ reason: 'busy', retryable: true, nodeId: there.id },
      hint: 'That node has too many requests at once: try again later, or choose another one.',
    });
    expect((await here.actors.spawn('counter', { on: 'any' })).nodeId).toBe(here.id);
    expect((await here.actors.spawn('counter', { on: 'any' })).nodeId).toBe(here.id);
  });
});
