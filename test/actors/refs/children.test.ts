/** Child actors in the state of an actor, as other nodes see them. */
import { expect, onTestFinished, test } from 'vitest';
import { type ActorRefFrom, assign, setup } from 'xstate';
import { Ref } from '../../../src/actors/refs/ref.ts';
import { reply } from '../../../src/actors/refs/reply.ts';
import { spawnOn } from '../actor-pair.ts';
import { PLACES } from '../actor-places.ts';

const todo = setup({
  types: {
    context: {} as { readonly text: string },
    input: {} as string,
    events: {} as { readonly type: 'read' } | { readonly type: 'done' },
  },
}).createMachine({
  context: ({ input }) => ({ text: input }),
  initial: 'open',
  states: { open: { on: { done: 'done' } }, done: { type: 'final' } },
  on: { read: { actions: reply(({ context }) => context.text) } },
});

const todos = setup({
  types: {
    context: {} as { readonly list: readonly ActorRefFrom<typeof todo>[] },
    events: {} as { readonly type: 'add'; readonly text: string },
  },
  actors: { todo },
}).createMachine({
  context: { list: [] },
  on: {
    add: {
      actions: assign({
        list: ({ context, event, spawn }) => [
          ...context.list,
          spawn('todo', { input: event.text }),
        ],
      }),
    },
  },
});

function listOf(state: unknown): readonly unknown[] {
  const { list } = Reflect.get(Object(state), 'context');
  return Array.isArray(list) ? list : [];
}

test.each(PLACES)(
  'child actors in the snapshot of an actor %s arrive as references that can be asked',
  async (_, start) => {
    const { here, there } = await start();
    const ref = await spawnOn(here, there, todos);
    const seen: unknown[] = [];
    const subscription = ref.snapshots$.subscribe((state) => seen.push(listOf(state).length));
    onTestFinished(() => subscription.unsubscribe());
    await expect.poll(() => seen).toEqual([0]);
    for (const text of ['buy milk', 'drink milk']) {
      ref.send({ type: 'add', text });
      await expect.poll(() => seen.length).toBe(text === 'buy milk' ? 2 : 3);
    }
    expect(seen).toEqual([0, 1, 2]);
    const [first, second] = listOf(await ref.snapshot());
    if (!(first instanceof Ref && second instanceof Ref)) throw new Error('no references');
    expect(await second.ask({ type: 'read' })).toBe('drink milk');
    first.send({ type: 'done' });
    await expect(first.ask({ type: 'read' })).rejects.toMatchObject({ reason: 'no_actor' });
    // The ended child is still in the context.
    expect(listOf(await ref.snapshot())).toEqual([first, second]);
  },
);

test.each(PLACES)(
  'the snapshot of an actor %s still arrives at `maxActors`, but the references to its children report `no_actor`',
  async (_, start) => {
    const { here, there } = await start({ limits: { maxActors: 1 } });
    const ref = await spawnOn(here, there, todos);
    ref.send({ type: 'add', text: 'buy milk' });
    const [child] = listOf(await ref.snapshot());
    if (!(child instanceof Ref)) throw new Error('no reference');
    await expect(child.ask({ type: 'read' })).rejects.toMatchObject({ reason: 'no_actor' });
  },
);
