/**
 * The fakes of `testEntities` and of both engines of `explore` honour the `atMostOnce` option of
 * the steps that they replace.
 */
import { expect, onTestFinished, test } from 'vitest';
import { setup } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { step } from '../../../src/machine.ts';
import { type Scenario, testEntities } from '../../../src/testing/index.ts';
import { outcomeOn } from './engines.ts';

function postsWith(atMostOnce: boolean, onError?: string) {
  const publish = step(async () => {}, { atMostOnce });
  const machine = setup({ actors: { publish } }).createMachine({
    initial: 'publishing',
    states: {
      publishing: { invoke: { id: 'publish', src: 'publish', onDone: 'published', onError } },
      published: { type: 'final' },
      unconfirmed: { type: 'final' },
    },
  });
  return defineKind({ name: 'posts', machine });
}

function scenarioOf(posts: ReturnType<typeof postsWith>): Scenario {
  const scenario: Scenario<typeof posts, { posts: number }> = {
    kinds: [posts],
    world: () => ({ posts: 0 }),
    steps: {
      publish: (_, { world }) => {
        world.posts += 1;
      },
    },
    start: async ({ of }) => {
      await of(posts).create('p');
    },
    always: { 'one post at most': ({ world }) => world.posts <= 1 },
  };
  return scenario as never;
}

test.for(['quick', 'full'] as const)(
  'the %s engine of `explore` finds a duplicate call only for a step without `atMostOnce`',
  async (engine) => {
    const verdictOf = async (posts: ReturnType<typeof postsWith>) => {
      const { fallback, verdict } = await outcomeOn(engine, scenarioOf(posts), ['posts/p'], {});
      expect(fallback === null).toBe(engine === 'quick');
      return verdict;
    };
    const violation = { reason: 'violation', invariant: 'one post at most' };
    expect(await verdictOf(postsWith(true, 'unconfirmed'))).toMatchObject({
      endings: [
        expect.stringMatching(/posts: 0.*unconfirmed/s),
        expect.stringMatching(/posts: 1.*published/s),
        expect.stringMatching(/posts: 1.*unconfirmed/s),
      ],
    });
    expect(await verdictOf(postsWith(false, 'unconfirmed'))).toMatchObject(violation);
    // Without `onError` the entity halts, and the retry of the search does not repeat the call.
    expect(await verdictOf(postsWith(true))).toMatchObject({ invariant: 'no entity stays halted' });
  },
);

test('in `testEntities`, the fake of an `atMostOnce` step is not retried', async () => {
  let calls = 0;
  const posts = postsWith(true, 'unconfirmed');
  const publish = () => Promise.reject(new Error(`504, call ${++calls}`));
  const { of, skip, dispose } = await testEntities({ kinds: [posts], steps: { publish } });
  onTestFinished(dispose);
  const post = await of(posts).create('p');
  await skip(60_000);
  expect([calls, (await post.snapshot())?.value]).toEqual([1, 'unconfirmed']);
});
