import * as v from 'valibot';
import { describe, expect, test } from 'vitest';
import { assign, setup } from 'xstate';
import { Actors } from '../../src/actors/actors.ts';
import type { Server } from '../../src/actors/refs/behavior.ts';
import type { Ref } from '../../src/actors/refs/ref.ts';
import { reply } from '../../src/actors/refs/reply.ts';
import type { StandardSchema } from '../../src/actors/running/standard-schema.ts';
import { createCounters } from '../../src/system/counters.ts';
import { LocalNode } from '../support/local-node.ts';
import { spawnOn, startPair } from './actor-pair.ts';
import { forwarding } from './forwarding.ts';

const counterMachine = setup({
  types: { context: {} as { readonly count: number }, events: {} as { type: string; by: number } },
  actions: {
    add: assign({ count: ({ context, event }) => context.count + event.by }),
    answer: reply(({ context }) => context.count),
  },
}).createMachine({
  context: { count: 0 },
  on: { add: { actions: 'add' }, read: { actions: 'answer' } },
});

const counterEvent = v.variant('type', [
  v.strictObject({ type: v.literal('add'), by: v.optional(v.number(), 1) }),
  v.strictObject({ type: v.literal('read') }),
]);

async function failure(promise: Promise<unknown>): Promise<unknown> {
  return promise.then(
    (value) => {
      throw new Error(`it came to ${String(value)}`);
    },
    (error: unknown) => error,
  );
}

/** An actor of this node, and the counters of the node. */
async function startLocal(behavior: unknown, schema: StandardSchema) {
  const actors = new Actors();
  const counters = createCounters();
  await LocalNode.start({ nodeName: 'here' }, { actors, counters });
  actors.behaviors.register('checked', behavior, { schema });
  const ref: Ref = await actors.spawn('checked');
  return { ref, counters };
}

const echo = (message: unknown) => message;

function schemaOf(validate: StandardSchema['~standard']['validate']): StandardSchema {
  return { '~standard': { version: 1, vendor: 'test', validate } };
}

describe('the schema of a behavior', () => {
  test('refuses invalid messages to a remote actor, and reports the reason to the caller', async () => {
    const { here, there } = await startPair();
    there.actors.behaviors.register('counter', counterMachine, { schema: counterEvent });
    const ref: Ref = await here.actors.spawn('counter', { on: there.id });
    const error = await failure(ref.ask({ type: 'add', by: 'much' }));
    expect(error).toMatchObject({
      ...{ name: 'AskError', reason: 'invalid', delivered: 'no', retryable: false },
      target: `${there.id}#${ref.number}`,
      cause: { message: 'by: Invalid type: Expected number but received "much"' },
    });
    ref.send({ type: 'add', by: 'much' });
    ref.send({ type: 'add', by: 2 });
    // The strict schema accepts the ask, because it is not shown the `replyTo` field.
    expect(await ref.ask({ type: 'read' })).toBe(2);
  });

  test.each([
    ['strict', v.strictObject({ type: v.literal('read') })],
    ['that leaves out what it does not know', v.object({ type: v.literal('read') })],
  ])('accepts a forwarded ask (schema: %s)', async (_, schema) => {
    const { here, there } = await startPair();
    here.actors.behaviors.register('counter', counterMachine, { schema });
    const counter: Ref = await here.actors.spawn('counter');
    there.actors.behaviors.register('proxy', forwarding);
    const asked: Ref = await here.actors.spawn('proxy', { on: there.id, input: counter });
    expect(await asked.ask({ type: 'read' })).toBe(0);
  });

  test('passes its output to the actor, with defaults and transformations applied', async () => {
    const { here, there } = await startPair();
    there.actors.behaviors.register('counter', counterMachine, { schema: counterEvent });
    const ref: Ref = await here.actors.spawn('counter', { on: there.id });
    ref.send({ type: 'add' });
    expect(await ref.ask({ type: 'read' })).toBe(1);
    const numeric = v.pipe(v.string(), v.transform(Number));
    there.actors.behaviors.register('numbers', echo, { schema: numeric });
    const numbers: Ref = await here.actors.spawn('numbers', { on: there.id });
    expect(await numbers.ask('12')).toBe(12);
  });

  test('does not apply to monitor events for the `handleInfo` of a server', async () => {
    const { here, there } = await startPair();
    const server: Server<readonly unknown[]> = {
      init: () => [],
      handleCall: (_, state) => [state, state],
      handleCast: (message, state) => [...state, message],
      handleInfo: (message, state) => [...state, Reflect.get(Object(message), 'type')],
    };
    const restart = { when: 'onError' } as const;
    there.actors.behaviors.register('watcher', server, { schema: v.string(), restart });
    const watcher: Ref = await here.actors.spawn('watcher', { on: there.id });
    const watched = await spawnOn(here, here, echo);
    here.node.cluster.actors.monitor(watched, watcher);
    await watched.stop();
    watcher.send({ type: 'down' });
    expect(await watcher.ask('x')).toEqual(['down']);
  });

  test('turns an invalid `send` into a dead letter', async () => {
    const { ref, counters } = await startLocal(echo, v.string());
    ref.send(1);
    ref.send('one');
    expect(await ref.ask('two')).toBe('two');
    expect(counters.get('letters.dead')).toBe(1);
  });

  test('has its error message cut to five issues and 1,000 characters', async () => {
    const { ref } = await startLocal(echo, v.array(v.string()));
    const seven = await failure(ref.ask([1, 2, 3, 4, 5, 6, 7]));
    expect(seven).toMatchObject({
      cause: { message: expect.stringMatching(/^0: Invalid type.*; 4: Invalid.*; and 2 more$/) },
    });
    const long = await startLocal(
      echo,
      schemaOf(() => ({ issues: [{ message: 'ž'.repeat(2_000) }] })),
    );
    expect(await failure(long.ref.ask(1))).toMatchObject({
      cause: { message: `${'ž'.repeat(1_000)}...` },
    });
    const cut = await startLocal(
      echo,
      schemaOf(() => ({ issues: [{ message: `x${'😀'.repeat(1_000)}` }] })),
    );
    expect(await failure(cut.ref.ask(1))).toMatchObject({
      cause: { message: `x${'😀'.repeat(499)}\ufffd...` },
    });
  });

  test('refuses every message if it is asynchronous, because messages could overtake each other', async () => {
    const { ref, counters } = await startLocal(
      echo,
      schemaOf(async () => {
        throw new Error('nobody hears this');
      }),
    );
    expect(await failure(ref.ask('x'))).toMatchObject({
      reason: 'invalid',
      cause: { message: 'the schema must be synchronous, but returned a promise' },
    });
    ref.send('x');
    await failure(ref.ask('x'));
    expect(counters.get('letters.dead')).toBe(1);
  });

  test('refuses the message if validation throws', async () => {
    const throwing = schemaOf(() => {
      throw new RangeError('odd');
    });
    const { ref } = await startLocal(echo, throwing);
    expect(await failure(ref.ask('x'))).toMatchObject({
      reason: 'invalid',
      cause: { message: 'the schema threw: RangeError: odd' },
    });
  });

  class Read {
    readonly type = 'read';
  }

  test.each([{ type: 'read' }, new Read()])(
    'may return the same frozen event each time: %o',
    async (given) => {
      const event = Object.freeze(given);
      const { ref } = await startLocal(
        counterMachine,
        schemaOf(() => ({ value: event })),
      );
      expect(await Promise.all([ref.ask('x'), ref.ask('y')])).toEqual([0, 0]);
      expect(event).toEqual({ type: 'read' });
    },
  );
});
