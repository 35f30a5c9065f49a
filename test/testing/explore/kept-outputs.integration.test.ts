/** Both engines of `explore` resume a halted entity with the outputs that it has kept. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { assign, setup } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { sequence, step } from '../../../src/machine.ts';
import { explore, type Scenario, testEntities } from '../../../src/testing/index.ts';
import { outcomeOn } from './engines.ts';

const machine = setup({
  actors: {
    notify: step(async () => {}, { retries: 0 }),
    publish: step(async () => 0, { atMostOnce: true }),
  },
}).createMachine({
  context: { id: 0 },
  invoke: { id: 'notify', src: 'notify' },
  initial: 'publishing',
  states: {
    publishing: {
      invoke: {
        id: 'publish',
        src: 'publish',
        onDone: { target: 'published', actions: assign({ id: ({ event }) => event.output }) },
        onError: 'unconfirmed',
      },
    },
    published: {},
    unconfirmed: {},
  },
});
const posts = defineKind({ name: 'posts', machine });

const scenario: Scenario<typeof posts, { notices: number; id: number }> = {
  kinds: [posts],
  world: () => ({ notices: 0, id: 0 }),
  steps: {
    notify: (_, { world }) => {
      if (++world.notices === 1) throw new Error('401');
    },
    // The output depends on the order of the calls, so equal records have different kept outputs.
    publish: (_, { world }) => {
      world.id = 100 + world.notices;
      return world.id;
    },
  },
  start: async ({ of }) => {
    await of(posts).create('p');
  },
  atEnd: {
    'a published post has its id': ({ world, state }) =>
      state(posts, 'p')?.value !== 'published' || state(posts, 'p')?.context.id === world.id,
  },
};

test.for([0, 1])(
  'both engines agree on an entity that halts while a parallel step succeeds, with %i faults',
  async (faults) => {
    const quick = await outcomeOn('quick', scenario as never, ['posts/p'], { faults });
    const full = await outcomeOn('full', scenario as never, ['posts/p'], { faults });
    expect(quick).toEqual({ ...full, fallback: null });
    expect(quick.verdict).toMatchObject({
      halts: expect.arrayContaining(['posts/p in publishing']),
      unreached: faults === 0 ? ['posts.unconfirmed'] : [],
    });
  },
);

test.for([
  ['use', 'halted', 1],
  ['discard', true, 2],
] as const)(
  '`testEntities` and `explore` both honour `retry` with `outputs: %s`',
  async ([outputs, answer, attempts]) => {
    const job = sequence()
      .step('load', () => 0)
      .done(({ load }) => (load === 1 ? JSON.parse('') : load));
    const kind = defineKind({ name: 'jobs', machine: job });
    let calls = 0;
    const { of, skip, dispose } = await testEntities({
      kinds: [kind],
      steps: { load: () => ++calls },
    });
    onTestFinished(dispose);
    await expect((await of(kind).create('j')).result()).rejects.toThrow('halted');
    const retried = await of(kind)
      .retry('j', { outputs })
      .catch(({ reason }) => reason);
    await skip(1_000);
    expect([retried, calls]).toEqual([answer, attempts]);

    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    onTestFinished(() => warn.mockRestore());
    const answers = new Set<unknown>();
    await explore(
      {
        kinds: [kind],
        steps: { load: ({ attempt }) => attempt },
        start: async (play) => {
          await play.of(kind).create('j');
          play.may('retry', async () =>
            answers.add(
              await play
                .of(kind)
                .retry('j', { outputs })
                .catch(({ reason }) => reason),
            ),
          );
        },
        atEnd: { finished: ({ state }) => state(kind, 'j')?.value === 'done' },
      },
      { faults: 1 },
    );
    expect([...answers].filter(Boolean)).toEqual([answer]);
  },
);
