import { inspect } from 'node:util';
import { of } from 'rxjs';
import { describe, expect, expectTypeOf, test } from 'vitest';
import { type AnyActorRef, assign, createActor, fromObservable, sendTo, setup } from 'xstate';
import type { ReplyTo } from '../../src/actors/association/reply-to.ts';
import type { MessageOf } from '../../src/actors/refs/messages.ts';
import type { Ref } from '../../src/actors/refs/ref.ts';
import { reply } from '../../src/actors/refs/reply.ts';
import type { DeadLetter } from '../../src/inspect/dead-letter.ts';
import { spawnOn, startPair } from './actor-pair.ts';
import { PLACES } from './actor-places.ts';
import { brittle } from './brittle.ts';
import { downOf } from './downs.ts';
import { forwarding } from './forwarding.ts';
import {
  type Counter,
  type CounterEvent,
  counterMachine,
  startCounter,
} from './machines.fixtures.ts';

const adder = setup({
  types: {
    context: {} as { readonly sum: number },
    events: {} as { readonly type: 'add'; readonly by: number } | { readonly type: 'close' },
    output: {} as { readonly sum: number },
  },
}).createMachine({
  context: { sum: 0 },
  initial: 'open',
  states: {
    open: {
      on: {
        add: { actions: assign({ sum: ({ context, event }) => context.sum + event.by }) },
        close: 'closed',
      },
    },
    closed: { type: 'final' },
  },
  output: ({ context }) => ({ sum: context.sum }),
});

describe('an XState machine in a cluster', () => {
  test('can send `self`, which arrives as a reference', async () => {
    const { here, there } = await startPair();
    const guest = setup({
      types: {
        context: {} as { readonly name: string },
        events: {} as
          | { readonly type: 'visit'; readonly host: AnyActorRef }
          | { readonly type: 'who'; readonly replyTo?: ReplyTo<string> },
      },
      actions: { tell: reply(({ context }) => context.name) },
    }).createMachine({
      context: ({ self }) => ({ name: self.id }),
      on: {
        visit: {
          actions: sendTo(
            ({ event }) => event.host,
            ({ self }) => ({ type: 'arrived', from: self }),
          ),
        },
        who: { actions: 'tell' },
      },
    });
    let arrived = (_: unknown) => {};
    const guestRef = new Promise<unknown>((resolve) => {
      arrived = resolve;
    });
    here.actors.behaviors.register('host', ({ from }: { readonly from: unknown }) => arrived(from));
    there.actors.behaviors.register('guest', guest);
    const host = await here.actors.spawn('host');
    const ref = await here.actors.spawn<typeof guest>('guest', { on: there.id, id: 'the guest' });
    ref.send({ type: 'visit', host });
    const from = await guestRef;
    expect(ref.equals(from)).toBe(true);
    expect(await ref.ask({ type: 'who' })).toBe('the guest');
  });

  test('answers an ask with the action `reply`, which does nothing for an event that came from `send`', async () => {
    const { counter } = await startCounter();
    counter.send({ type: 'read' });
    counter.send({ type: 'add', by: 2 });
    expect(await counter.ask({ type: 'read' })).toBe(2);
  });

  test('answers an ask with `sendTo(event.replyTo)`', async () => {
    const { here, there } = await startPair();
    const answering = setup({
      types: { events: {} as { readonly type: 'who'; readonly replyTo: ReplyTo<{ type: 'me' }> } },
    }).createMachine({
      on: { who: { actions: sendTo(({ event }) => event.replyTo, { type: 'me' }) } },
    });
    there.actors.behaviors.register('who', answering);
    const ref = await here.actors.spawn<typeof answering>('who', { on: there.id });
    expect(await ref.ask({ type: 'who' })).toEqual({ type: 'me' });
  });

  test.each([
    ['holds a function', { maxDataQueueBytes: 1_000_000 }, { no: () => 1 }, 'not_serializable'],
    ['finds no room', { maxDataQueueBytes: 70_000 }, { filler: 'x'.repeat(60_000) }, 'overloaded'],
  ])(
    'keeps running, and causes a dead letter, when an event that it sends with `sendTo` %s',
    async (_, limits, payload, reason) => {
      const { here, there } = await startPair({ limits });
      const sink = await spawnOn(here, there, () => {});
      const letters: DeadLetter[] = [];
      here.node.cluster.actors.deadLetters$.subscribe((letter) => letters.push(letter));
      const sender = setup({}).createMachine({
        on: { go: { actions: sendTo(sink, { type: 'news', ...payload }) } },
      });
      const actor = createActor(sender).start();
      for (let count = 0; count < 5; count += 1) actor.send({ type: 'go' });
      expect(actor.getSnapshot().status).toBe('active');
      expect(letters.at(-1)).toMatchObject({ target: sink.id, reason, message: 'news' });
      actor.stop();
    },
  );

  test.each([
    ['an actor on its own node', 'there'],
    ['an actor elsewhere', 'here'],
  ] as const)('forwards an ask unchanged to %s, which answers it', async (_, where) => {
    const { here, there } = await startPair();
    const ends = { here, there };
    const counter = await spawnOn(there, ends[where], counterMachine);
    const ref = await spawnOn(here, there, forwarding, counter);
    ref.send({ type: 'add', by: 4 });
    expect(await ref.ask({ type: 'read' })).toBe(4);
    expect(await ref.ask({ type: 'read' })).toBe(4);
    expect([
      here.actors.node.loopback.incomingAsks.open.size,
      there.actors.node.association(here.id)?.incomingAsks.open.size,
    ]).toEqual([0, 0]);
  });

  test('may monitor the `replyTo` of a forwarded ask', async () => {
    const { here, there } = await startPair();
    let keep = (_: Ref) => {};
    const kept = new Promise<Ref>((resolve) => {
      keep = resolve;
    });
    const keeper = setup({}).createMachine({
      on: { '*': { actions: ({ event }) => keep(Reflect.get(event, 'replyTo')) } },
    });
    const to = await spawnOn(here, here, keeper);
    const ref = await spawnOn(here, there, forwarding, to);
    const asked = ref.ask({ type: 'anything' });
    const replyTo = await kept;
    const down = downOf(here, replyTo);
    replyTo.send('the answer');
    expect(await asked).toBe('the answer');
    expect(await down).toMatchObject({ reason: 'normal' });
    expect(there.actors.node.incomingMonitors.size).toBe(0);
  });

  test('may keep a `replyTo` in its context, and still give a snapshot', async () => {
    const { here, there } = await startPair();
    const patient = setup({
      types: {
        context: {} as { readonly waiting: ReplyTo<string> | null },
        events: {} as
          | { readonly type: 'wait'; readonly replyTo?: ReplyTo<string> }
          | { readonly type: 'tell' },
      },
      actions: {
        keep: assign({
          waiting: ({ event }) => (event.type === 'wait' ? (event.replyTo ?? null) : null),
        }),
        tell: ({ context }) => context.waiting?.send('at last'),
      },
    }).createMachine({
      context: { waiting: null },
      on: { wait: { actions: 'keep' }, tell: { actions: 'tell' } },
    });
    const ref = await spawnOn(here, there, patient);
    const asked = ref.ask({ type: 'wait' });
    expect(await ref.snapshot()).toMatchObject({ context: { waiting: { nodeId: there.id } } });
    ref.send({ type: 'tell' });
    expect(await asked).toBe('at last');
  });

  test('ignores an invalid `replyTo`', async () => {
    const { counter } = await startCounter();
    for (const replyTo of [undefined, null, 5, {}, { send: 'x' }]) {
      // A sender can put any value into `replyTo`.
      counter.send({ type: 'read', replyTo: replyTo as unknown as ReplyTo<number> });
    }
    expect(await counter.ask({ type: 'read' })).toBe(0);
  });

  test.each(PLACES)(
    'that throws during an ask, %s, fails the ask with that error',
    async (_, start) => {
      const { here, there } = await start();
      const ref = await spawnOn(here, there, brittle);
      const error = await ref.ask({ type: 'break' }).catch((thrown: unknown) => thrown);
      expect(error).toMatchObject({
        ...{ reason: 'failed', delivered: 'yes', cause: { name: 'RangeError', message: 'broken' } },
      });
    },
  );

  test.each(PLACES)('that is done, %s, reports its output to its monitors', async (_, start) => {
    const { here, there } = await start();
    const ref = await spawnOn(here, there, adder);
    const down = downOf(here, ref);
    ref.send({ type: 'add', by: 3 });
    ref.send({ type: 'close' });
    expect(await down).toEqual({ ref, reason: 'normal', output: { sum: 3 } });
  });

  test('that finishes during its start is still spawned without an error', async () => {
    const { here, there } = await startPair();
    const ref = await spawnOn(
      here,
      there,
      fromObservable(() => of(1, 2)),
    );
    expect((await downOf(here, ref)).reason).toBe('no_actor');
    expect(there.node.cluster.getLocalNodeInfo().processCount).toBe(0);
  });
});

describe('a reference', () => {
  test('is printed with its id', async () => {
    const { counter } = await startCounter();
    expect([inspect(counter), `${counter}`]).toEqual([`Ref(${counter.id})`, counter.id]);
  });
});

describe('the types of a reference', () => {
  test('accept only the events of its machine, and infer the type of the reply', async () => {
    const { counter } = await startCounter();
    expectTypeOf(counter.ask({ type: 'read' })).resolves.toEqualTypeOf<number>();
    // Never called: the compiler is what is tested.
    const wrong = () => {
      // @ts-expect-error: no such event
      counter.send({ type: 'subtract' });
      // @ts-expect-error: `by` is a number
      counter.send({ type: 'add', by: '1' });
    };
    expect(wrong).toBeTypeOf('function');
    expect(await counter.ask({ type: 'read' })).toBe(0);
  });

  test('are still checked by `sendTo` when the reference is stored in the context of a machine', () => {
    const keeper = setup({
      types: { context: {} as { counter: Ref<MessageOf<typeof counterMachine>> } },
    });
    // Never called: the compiler is what is tested.
    const machines = (counter: Counter) => [
      keeper.createMachine({
        context: { counter },
        on: { go: { actions: sendTo(({ context }) => context.counter, { type: 'add', by: 1 }) } },
      }),
      keeper.createMachine({
        context: { counter },
        // @ts-expect-error: no such event
        on: { go: { actions: sendTo(({ context }) => context.counter, { type: 'subtract' }) } },
      }),
    ];
    expect(machines).toBeTypeOf('function');
  });

  test('infer the messages and replies of function actors and servers', () => {
    const half = async (whole: number) => ({ half: whole / 2 });
    const stack = {
      init: () => [] as string[],
      handleCall: (message: 'size', state: string[]) =>
        [message.length + state.length, state] as const,
      handleCast: (message: { readonly push: string }, state: string[]) => [...state, message.push],
    };
    type Halver = Ref<MessageOf<typeof half>>;
    type Stack = Ref<MessageOf<typeof stack>>;
    const typed = async (halver: Halver, stacked: Stack) => {
      expectTypeOf(halver.ask(3)).resolves.toEqualTypeOf<{ half: number }>();
      expectTypeOf(stacked.ask('size')).resolves.toEqualTypeOf<number>();
      stacked.send({ push: 'x' });
      // @ts-expect-error: the server accepts it only as a call
      stacked.send('size');
      // @ts-expect-error: a server does not answer it
      void stacked.ask({ push: 'x' });
      // @ts-expect-error: not a number
      halver.send('3');
      // @ts-expect-error: no such message
      stacked.ask('length');
      const log = async (_: unknown) => 'logged';
      const teller = (_: { readonly type: 'get' }, replyTo?: ReplyTo<number>) => replyTo?.send(1);
      type Logger = Ref<MessageOf<typeof log>>;
      type Teller = Ref<MessageOf<typeof teller>>;
      const told = async (logger: Logger, other: Teller) => {
        // An actor that accepts `unknown` can be sent anything, and one that returns nothing may
        // answer by `replyTo`.
        logger.send({ type: 'x' });
        logger.send(null);
        expectTypeOf(logger.ask('x')).resolves.toEqualTypeOf<unknown>();
        expectTypeOf(other.ask({ type: 'get' })).resolves.toEqualTypeOf<unknown>();
      };
      expect(told).toBeTypeOf('function');
      // Any reference is assignable to an untyped `Ref`.
      const unknown: Ref = halver;
      return unknown;
    };
    expect(typed).toBeTypeOf('function');
  });

  test('keep `reply` from answering with the wrong type', () => {
    const machine = setup({
      types: { context: {} as { readonly name: string }, events: {} as CounterEvent },
    });
    const wrong = () =>
      machine.createMachine({
        context: { name: 'x' },
        // @ts-expect-error: `read` is answered by a number
        on: { read: { actions: reply(({ context }) => context.name) } },
      });
    expect(wrong).toBeTypeOf('function');
  });
});
