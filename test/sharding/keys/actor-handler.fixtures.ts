import { onTestFinished } from 'vitest';
import { assign, setup } from 'xstate';
import { reply } from '../../../src/actors/refs/reply.ts';
import { Client } from '../../../src/sharding/client/client.ts';
import {
  type ActorHandlerOptions,
  actorHandler,
  type KeyBehavior,
} from '../../../src/sharding/keys/actor-handler.ts';
import { createMemoryTransport, createTestCluster } from '../../../src/testing/sharding.ts';
import { PatientClock } from '../patient-clock.ts';

export type Event =
  | { readonly type: 'add'; readonly by: number }
  | { readonly type: 'read' | 'who' | 'finish' | 'never' | 'odd' | 'break' | 'wait' };

/** Answers, ends and fails on command. */
export const counter = setup({
  types: {
    context: {} as { readonly count: number; readonly key: string },
    input: {} as { readonly key: string },
    events: {} as Event,
  },
  actions: {
    add: assign({
      count: ({ context, event }) => context.count + (event.type === 'add' ? event.by : 0),
    }),
    tell: reply(({ context }) => context.count),
    tellKey: reply(({ context }) => context.key),
    tellOdd: reply(() => 5n),
    fail: () => {
      throw new RangeError('broken');
    },
  },
  delays: { aWhile: 1_000 },
}).createMachine({
  context: ({ input }) => ({ count: 0, key: input.key }),
  initial: 'working',
  states: {
    working: {
      on: {
        add: { actions: 'add' },
        read: { actions: 'tell' },
        who: { actions: 'tellKey' },
        odd: { actions: 'tellOdd' },
        never: { actions: () => {} },
        break: { actions: 'fail' },
        finish: 'done',
        wait: 'waiting',
      },
    },
    waiting: { after: { aWhile: { target: 'working', actions: 'fail' } } },
    done: { type: 'final' },
  },
});

export async function setUp(
  behaviorOf: (key: string) => KeyBehavior | PromiseLike<KeyBehavior>,
  options: Partial<ActorHandlerOptions> = {},
) {
  const clock = new PatientClock();
  const transport = createMemoryTransport(onTestFinished, { clock });
  const handler = actorHandler(behaviorOf, { cacheSize: 1_024, clock, ...options });
  await createTestCluster(transport, 3, 64, '', handler);
  const client = new Client({ transport, numShards: 64, clock });
  const ask = async (key: string, type: string, data?: unknown) => {
    const payload = data === undefined ? '' : JSON.stringify(data);
    const answer = await client.requestKey(key, type, payload);
    return answer.length === 0 ? undefined : JSON.parse(Buffer.from(answer).toString());
  };
  return { clock, handler, client, ask };
}
