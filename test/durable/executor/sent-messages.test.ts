/** Messages to other entities are stored with the state of their sender, as rows of the inbox. */
import { expect, test } from 'vitest';
import { createMachine, fromTransition, type MachineContext, sendTo, setup } from 'xstate';
import { reply } from '../../../src/actors/refs/reply.ts';
import { tick } from './effect-recorder.ts';
import { entity, MemoryStore, openProcess, outside } from './process.ts';

const other = entity('other');

const sender = createMachine({
  on: {
    TELL: { actions: sendTo(other, ({ self }) => ({ type: 'HELLO', from: self })) },
    LATER: { actions: sendTo(other, { type: 'HELLO' }, { delay: 50 }) },
    PASS: { actions: sendTo(other, ({ event }) => event) },
  },
});

const receiver = createMachine({
  on: { HELLO: {}, PASS: { actions: reply(() => 'from the other') } },
});

test('a message is stored with the state, and the next process does not repeat it', async () => {
  const memory = new MemoryStore();
  const first = openProcess(sender, memory);
  await tick();
  first.dieAfterWrite();
  void first.ask({ type: 'TELL' }, { id: 'told' });
  await tick();
  const hello = { type: 'HELLO', from: entity('1') };
  expect(memory.inbox('other')).toEqual([hello]);
  expect(memory.last?.due).toBeNull();
  await openProcess(sender, memory).ask({ type: 'TELL' }, { id: 'told' });
  expect(memory.inbox('other')).toEqual([hello]);
});

test('a message waits in the inbox until its receiver has run it', async () => {
  const memory = new MemoryStore();
  await openProcess(sender, memory).ask({ type: 'TELL' });
  expect(memory.inbox('other')).toHaveLength(1);
  const { letters } = openProcess(receiver, memory, { key: 'other' });
  await tick();
  expect([memory.inbox('other'), letters]).toEqual([[], []]);
});

test('a message that is refused leaves the inbox as a dead letter', async () => {
  const memory = new MemoryStore();
  const { letters } = openProcess(createMachine({}), memory, { key: 'other' });
  await tick();
  await openProcess(sender, memory).ask({ type: 'TELL' });
  await tick();
  expect(memory.inbox('other')).toEqual([]);
  expect(letters).toMatchObject([{ event: { type: 'HELLO' }, error: { reason: 'no_transition' } }]);
  expect(memory.tables.deadLetters('shop', 9)).toMatchObject([
    { key: 'other', reason: 'no_transition' },
  ]);
});

test('a delayed message survives its process', async () => {
  const memory = new MemoryStore();
  await openProcess(sender, memory).ask({ type: 'LATER' });
  const { clock } = openProcess(sender, memory);
  await clock.advance(49);
  expect(memory.inbox('other')).toEqual([]);
  await clock.advance(1);
  expect(memory.inbox('other')).toEqual([{ type: 'HELLO' }]);
});

test('another entity answers a forwarded request, also after a restart', async () => {
  const memory = new MemoryStore();
  void openProcess(sender, memory).ask({ type: 'PASS' }, { id: 'passed' });
  await tick();
  const answer = openProcess(sender, memory).ask({ type: 'PASS' }, { id: 'passed' });
  await tick();
  expect(memory.inbox('other')).toMatchObject([{ type: 'PASS' }]);
  openProcess(receiver, memory, { key: 'other' });
  expect(await answer).toBe('from the other');
});

test('a request fails when the entity that should answer refuses it', async () => {
  const memory = new MemoryStore();
  openProcess(createMachine({}), memory, { key: 'other' });
  await expect(openProcess(sender, memory).ask({ type: 'PASS' })).rejects.toMatchObject({
    reason: 'no_transition',
    delivered: 'yes',
  });
});

test('an external actor gets its message when the state is stored, also after a crash', async () => {
  const machine = createMachine({ on: { TELL: { actions: sendTo(outside, { type: 'HELLO' }) } } });
  outside.got.length = 0;
  const memory = new MemoryStore();
  const first = openProcess(machine, memory);
  await tick();
  memory.diesAfterWrite = true;
  void first.ask({ type: 'TELL' });
  await tick();
  expect(outside.got).toEqual([]);
  await openProcess(machine, memory).clock.advance(10);
  expect(outside.got).toEqual([{ type: 'HELLO' }]);
});

test('an external actor may answer a forwarded request', async () => {
  const machine = createMachine({
    on: { PASS: { actions: sendTo(outside, ({ event }) => event) } },
  });
  outside.got.length = 0;
  let isClosed = false;
  const closed = () => {
    isClosed = true;
  };
  outside.write = (event) => Object(event).replyTo.lend(closed);
  const shop = openProcess(machine, new MemoryStore(), { sleeps: true });
  const answer = shop.ask({ type: 'PASS' });
  await shop.clock.advance(5_000);
  const { replyTo } = Object(outside.got[0]);
  expect([isClosed, shop.isGone]).toEqual([false, false]);
  replyTo.send('from outside');
  expect(await answer).toBe('from outside');
  expect(isClosed).toBe(true);
});

test('a message to another entity is refused if it contains a reference to a child actor', async () => {
  const kid = fromTransition((state: number) => state, 0);
  const machine = setup({ actors: { kid } }).createMachine({
    context: ({ spawn }): MachineContext => ({ kid: spawn('kid') }),
    on: {
      TELL: { actions: sendTo(other, ({ context }) => ({ type: 'HELLO', kid: context.kid })) },
    },
  });
  await expect(openProcess(machine).ask({ type: 'TELL' })).rejects.toMatchObject({
    cause: { path: 'kid', reason: expect.stringContaining('no address outside') },
  });
});

test('the error for a child in a message names its path', async () => {
  const kid = fromTransition((state: number) => state, 0);
  const machine = setup({ actors: { kid } }).createMachine({
    context: ({ spawn }): MachineContext => ({ kid: spawn('kid') }),
    on: {
      TELL: {
        actions: sendTo(outside, ({ context }) => ({ type: 'KIDS', list: [{}, context] })),
      },
    },
  });
  await expect(openProcess(machine).ask({ type: 'TELL' })).rejects.toMatchObject({
    cause: { path: 'list[1].kid' },
  });
});
