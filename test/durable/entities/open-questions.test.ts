/** An entity holds a pending request that another entity has forwarded. */
import { expect, test } from 'vitest';
import { assign, sendTo, setup } from 'xstate';
import { type EntityRef, entities } from '../../../src/durable/index.ts';
import { Service } from './service.ts';

interface Call {
  readonly type: 'keep' | 'bad' | 'answer';
  readonly replyTo?: unknown;
}

/** Holds a request until `answer`. */
const desk = setup({
  types: {} as { context: { readonly asker: unknown }; events: Call },
}).createMachine({
  context: { asker: null },
  on: {
    keep: { actions: assign({ asker: ({ event }) => event.replyTo }) },
    bad: {
      actions: assign(() => {
        throw new Error('a bad event');
      }),
    },
    answer: {
      actions: sendTo(({ context }) => context.asker as never, { type: 'answered' } as never),
    },
  },
});

/** Forwards every event. */
const porterFor = (receiver: EntityRef) =>
  setup({ types: {} as { events: Call } }).createMachine({
    on: { '*': { actions: sendTo(receiver, ({ event }) => event) } },
  });

function startWithPorters(): Promise<Service> {
  return Service.start({
    nodes: ['n1'],
    kinds: ({ cluster }) => [
      { name: 'desks', machine: desk },
      { name: 'porters', machine: porterFor(entities(cluster, { name: 'desks' }).get('a')) },
    ],
  });
}

test('a pending forwarded request is still answered after another message to its receiver has thrown', async () => {
  const service = await startWithPorters();
  const { simulation } = service;
  const porter = service.of<ReturnType<typeof porterFor>>('porters').get('p');
  const answer = porter.ask({ type: 'keep' }, { timeoutMs: 60_000 });
  await simulation.advance(100);
  porter.send({ type: 'bad' });
  await simulation.advance(100);
  porter.send({ type: 'answer' });
  expect(await simulation.settle(answer, { withinMs: 1_000 })).toEqual({ type: 'answered' });
});

test('an entity with a pending request keeps running events after a store read for `snapshot()` has failed', async () => {
  let losses = 0;
  const service = await Service.start({
    nodes: ['n1'],
    kinds: () => [{ name: 'desks', machine: desk }],
    fate: (statement) => (statement === 'read' && losses-- > 0 ? { lost: 'reply' } : null),
  });
  const { simulation } = service;
  const ref = service.of<typeof desk>('desks').get('a');
  const answer = ref.ask({ type: 'keep' }, { timeoutMs: 60_000 });
  await simulation.advance(100);
  losses = 1;
  expect(await simulation.settle(ref.snapshot())).toMatchObject({ status: 'active' });
  ref.send({ type: 'answer' });
  expect(await simulation.settle(answer, { withinMs: 1_000 })).toEqual({ type: 'answered' });
});

test('an entity with the key "a from 1" does not collide with the channel of messages from entity 1 to the key "a"', async () => {
  const service = await startWithPorters();
  const { simulation } = service;
  service.of('porters').get('p').send({ type: 'keep' });
  await simulation.advance(100);
  // The porter is the first entity of its node.
  const other = service.of<typeof desk>('desks', 'n1').get('a from 1');
  other.send({ type: 'keep' });
  await simulation.advance(100);
  const seen = service.of('desks').get('a from 1').snapshot();
  expect(await simulation.settle(seen)).toMatchObject({ status: 'active' });
});
