import { onTestFinished } from 'vitest';
import { assign, createMachine } from 'xstate';
import { askEntity } from '../../../src/machine.ts';
import { bug, EntityNodes, list } from './entity-nodes.ts';

const asker = createMachine({
  context: { error: null as unknown },
  invoke: {
    src: askEntity('lists', 'look'),
    input: { key: 'a', payload: {} },
    onError: {
      actions: assign({
        error: ({ event }) => ['reason', 'delivered'].map((name) => Object(event.error)[name]),
      }),
    },
  },
  on: { go: {} },
});

/** The list `a` is halted, and this many posts wait for it. */
export async function haltedWith(posts: number): Promise<EntityNodes> {
  const site = await EntityNodes.start(() => [
    { name: 'lists', machine: list },
    { name: 'askers', machine: asker },
  ]);
  const ref = site.get('lists', 'a');
  bug.isThere = true;
  onTestFinished(() => void Object.assign(bug, { isThere: false }));
  await site.outcome(ref.ask({ type: 'break' }));
  await site.sim.advance(1_000);
  await site.outcome(
    Promise.all(Array.from({ length: posts }, (_, n) => ref.post({ type: 'add', n }))),
  );
  return site;
}
