/** Messages to other entities are part of the state, until they have arrived. */
import { expect, test } from 'vitest';
import { createMachine, fromTransition, type MachineContext, sendTo, setup } from 'xstate';
import type { StoredMessage } from '../../../src/durable/record/entity-record.ts';
import { EntityError } from '../../../src/errors/durable.ts';
import { entity, MemoryStore, openShop, outside, recordIn } from './process.ts';
import { tick } from './world.ts';

const never = new Promise<never>(() => {});
const other = entity('other');

const sender = createMachine({
  on: {
    TELL: { actions: sendTo(other, ({ self }) => ({ type: 'HELLO', from: self })) },
    LATER: { actions: sendTo(other, { type: 'HELLO' }, { delay: 50 }) },
    PASS: { actions: sendTo(other, ({ event }) => event) },
  },
});

/** Another entity, which answers when the test says so. */
class Receiver {
  readonly got: StoredMessage[] = [];
  answer: () => Promise<unknown> = () => never;

  readonly deliver = (message: StoredMessage): Promise<unknown> => {
    this.got.push(message);
    return this.answer();
  };
}

const messagesIn = (memory: MemoryStore) =>
  recordIn(memory.record ?? new Uint8Array()).messages.map(({ key }) => key);

test('a message leaves when it is stored, and the next process repeats it', async () => {
  const [memory, receiver] = [new MemoryStore(), new Receiver()];
  memory.diesAfterWrite = true;
  const first = openShop(sender, memory, { deliver: receiver.deliver });
  memory.diesAfterWrite = true;
  void first.ask({ type: 'TELL' });
  await tick();
  expect(receiver.got).toEqual([]);
  expect(memory.last?.due).toBe(1);
  const second = openShop(sender, memory, { deliver: receiver.deliver });
  await tick();
  expect(second.execution.isIdle).toBe(false);
  openShop(sender, memory, { deliver: receiver.deliver });
  const key = 'shop/1/AAAAAAAA#1';
  const event = { type: 'HELLO', from: entity('1') };
  expect(receiver.got).toMatchObject([
    { key, event },
    { key, event },
  ]);
});

test('a message that has arrived leaves the record', async () => {
  const [memory, receiver] = [new MemoryStore(), new Receiver()];
  receiver.answer = async () => undefined;
  const { ask, clock, execution } = openShop(sender, memory, { deliver: receiver.deliver });
  await ask({ type: 'TELL' });
  expect(messagesIn(memory)).toHaveLength(1);
  await clock.advance(10);
  expect(messagesIn(memory)).toEqual([]);
  expect(execution.isIdle).toBe(true);
});

test('a message that may still arrive stays; one that is refused does not', async () => {
  const [memory, receiver] = [new MemoryStore(), new Receiver()];
  const { ask, clock } = openShop(sender, memory, { deliver: receiver.deliver });
  await ask({ type: 'TELL' });
  receiver.answer = () => Promise.reject(new EntityError('shop/other', 'no_transition', 'no'));
  await ask({ type: 'TELL' });
  await clock.advance(10);
  expect(messagesIn(memory)).toEqual(['shop/1/AAAAAAAA#1']);
});

test('a delayed message survives its process', async () => {
  const [memory, receiver] = [new MemoryStore(), new Receiver()];
  await openShop(sender, memory).ask({ type: 'LATER' });
  const { clock } = openShop(sender, memory, { deliver: receiver.deliver });
  await clock.advance(49);
  expect(receiver.got).toEqual([]);
  await clock.advance(1);
  expect(receiver.got).toMatchObject([{ to: { key: 'other' }, event: { type: 'HELLO' } }]);
});

test('another entity answers a question that is passed on, also after a restart', async () => {
  const [memory, receiver] = [new MemoryStore(), new Receiver()];
  const first = openShop(sender, memory, { deliver: receiver.deliver });
  void first.ask({ type: 'PASS' }, { id: 'passed' });
  await tick();
  receiver.answer = async () => 'from the other';
  const second = openShop(sender, memory, { deliver: receiver.deliver });
  expect(await second.ask({ type: 'PASS' }, { id: 'passed' })).toBe('from the other');
  expect(receiver.got[0]).toMatchObject({ question: 'passed', event: { type: 'PASS' } });
});

test('a question fails when the entity that should answer refuses it', async () => {
  const deliver = () => Promise.reject(new EntityError('shop/other', 'no_transition', 'no'));
  const { ask } = openShop(sender, new MemoryStore(), { deliver });
  await expect(ask({ type: 'PASS' })).rejects.toMatchObject({ delivered: 'yes' });
});

test('an actor outside gets its message when the state is stored, also after a crash', async () => {
  const machine = createMachine({ on: { TELL: { actions: sendTo(outside, { type: 'HELLO' }) } } });
  outside.got.length = 0;
  const memory = new MemoryStore();
  const first = openShop(machine, memory);
  await tick();
  memory.diesAfterWrite = true;
  void first.ask({ type: 'TELL' });
  await tick();
  expect(outside.got).toEqual([]);
  await openShop(machine, memory).clock.advance(10);
  expect(outside.got).toEqual([{ type: 'HELLO' }]);
});

test('an actor outside may answer a question that is passed on', async () => {
  const machine = createMachine({
    on: { PASS: { actions: sendTo(outside, ({ event }) => event) } },
  });
  outside.got.length = 0;
  let isClosed = false;
  const closed = () => {
    isClosed = true;
  };
  outside.write = (event) => Object(event).replyTo.lend(closed);
  const { ask, clock, execution } = openShop(machine);
  const answer = ask({ type: 'PASS' });
  await clock.advance(100);
  const { replyTo } = Object(outside.got[0]);
  expect([isClosed, execution.isIdle]).toEqual([false, false]);
  replyTo.send('from outside');
  expect(await answer).toBe('from outside');
  expect(isClosed).toBe(true);
});

test('a child has no address outside', async () => {
  const kid = fromTransition((state: number) => state, 0);
  const machine = setup({ actors: { kid } }).createMachine({
    context: ({ spawn }): MachineContext => ({ kid: spawn('kid') }),
    on: {
      TELL: { actions: sendTo(other, ({ context }) => ({ type: 'HELLO', kid: context.kid })) },
    },
  });
  await expect(openShop(machine).ask({ type: 'TELL' })).rejects.toMatchObject({
    cause: { path: 'kid', reason: expect.stringContaining('no address outside') },
  });
});

test('the refusal of a child names its place in the message', async () => {
  const kid = fromTransition((state: number) => state, 0);
  const machine = setup({ actors: { kid } }).createMachine({
    context: ({ spawn }): MachineContext => ({ kid: spawn('kid') }),
    on: {
      TELL: {
        actions: sendTo(outside, ({ context }) => ({ type: 'KIDS', list: [{}, context] })),
      },
    },
  });
  await expect(openShop(machine).ask({ type: 'TELL' })).rejects.toMatchObject({
    cause: { path: 'list[1].kid' },
  });
});
