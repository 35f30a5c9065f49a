import { expect, onTestFinished, test } from 'vitest';
import { setup } from 'xstate';
import { entities, memoryStore } from '../../../src/durable/index.ts';
import { LocalNode } from '../../support/local-node.ts';

const machine = setup({ delays: { trial: 1_500 } }).createMachine({
  initial: 'open',
  states: { open: { after: { trial: 'expired' } }, expired: {} },
});

test('a delay fires in a new process while its entity is watched', async () => {
  const store = memoryStore();
  const asking = await LocalNode.start({ nodeName: 'asking' });
  const seeds = [asking.cluster.getLocalNodeId()];
  const first = await LocalNode.start({ nodeName: 'first', seeds });
  await entities(first.cluster, { name: 'orders', machine, store }).started;
  const order = entities(asking.cluster, { name: 'orders' }).get('o-17');
  // Any event starts the entity, also one that its machine drops.
  order.send({ type: 'any' });
  const values: unknown[] = [];
  const watch = order.snapshots$.subscribe((state) => void values.push(Object(state).value));
  onTestFinished(() => watch.unsubscribe());
  await first.cluster.stop();
  const second = await LocalNode.start({ nodeName: 'second', seeds });
  await entities(second.cluster, { name: 'orders', machine, store }).started;
  await expect.poll(() => values.at(-1)).toBe('expired');
});
