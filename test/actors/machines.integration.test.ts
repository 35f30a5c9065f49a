import { describe, expect, test } from 'vitest';
import { createActor, sendTo, setup } from 'xstate';
import { type Counter, startCounter } from './machines.fixtures.ts';

describe('an XState machine in a cluster', () => {
  test('sends to an actor on another node with `sendTo`, just as to a local actor', async () => {
    const { counter } = await startCounter();
    const sender = setup({
      types: { context: {} as { readonly counter: Counter } },
    }).createMachine({
      context: { counter },
      on: { go: { actions: sendTo(({ context }) => context.counter, { type: 'add', by: 3 }) } },
    });
    const actor = createActor(sender).start();
    actor.send({ type: 'go' });
    actor.send({ type: 'go' });
    expect(await counter.ask({ type: 'read' })).toBe(6);
    expect(actor.getSnapshot().status).toBe('active');
    actor.stop();
  });
});
