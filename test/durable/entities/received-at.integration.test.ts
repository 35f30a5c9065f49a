/** `receivedAt()`: the time at which an event was stored, however late it runs. */
import { describe, expect, test } from 'vitest';
import { assign } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { now, receivedAt } from '../../../src/machine.ts';
import { KindNode, machineWith } from './kind-node.ts';

const note = assign({
  ages: ({ context }) => [...context.ages, Math.round((now() - receivedAt()) / 60_000)],
});
const bids = defineKind({
  name: 'bids',
  maxDeferred: 200,
  machine: machineWith(
    {},
    {
      context: { ages: [] },
      initial: 'open',
      states: {
        open: { on: { bid: { actions: note }, pause: 'paused' } },
        paused: { meta: { defer: ['bid'] }, on: { resume: { target: 'open', actions: note } } },
      },
    },
  ),
});

async function started() {
  const site = await KindNode.start([bids]);
  await site.create(bids, 'b');
  const post = () => site.sim.settle(site.of(bids).get('b').post({ type: 'bid' }));
  return { site, post, ages: async () => (await site.snapshot(bids, 'b')).context.ages };
}

describe('the time since `receivedAt()`', () => {
  test('is the downtime for a post that waited for a node, and zero for an ask', async () => {
    const { site, post, ages } = await started();
    site.kinds = [];
    await site.crash();
    await post();
    site.kinds = [bids];
    await site.crash(120_000);
    await site.sim.advance(15_000);
    await site.ask(bids, 'b', 'bid');
    expect(await ages()).toEqual([2, 0]);
  });

  test('includes the time for which a post was deferred, in the record or in its queue', async () => {
    const { site, post, ages } = await started();
    await site.ask(bids, 'b', 'pause');
    site.kinds = [];
    await site.crash();
    for (let count = 0; count < 102; count += 1) await post();
    site.kinds = [bids];
    await site.crash(120_000);
    await site.sim.advance(50_000);
    await site.crash();
    await site.ask(bids, 'b', 'resume');
    expect(await ages()).toEqual([0, ...Array(102).fill(3)]);
  });
});
