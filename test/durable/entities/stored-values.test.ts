/** A value is the same after a sleep as before it, or it is refused, or its loss is reported. */
import { expect, test } from 'vitest';
import {
  type AnyActorLogic,
  type AnyActorRef,
  assign,
  createMachine,
  fromPromise,
  type MachineContext,
  raise,
  sendTo,
  setup,
  stopChild,
} from 'xstate';
import { bothAfter, entityOf } from './beside-xstate.ts';

const GO = { type: 'go' };
const LOOK = { type: 'look' };

class Money {
  readonly cents = 420;
}

/** Keeps a value at `go`, and records at `look` what `read` finds in it. */
function keeping<T>(make: () => T, read: (kept: T) => unknown) {
  return createMachine({
    context: {} as MachineContext,
    on: {
      go: { actions: assign({ kept: make }) },
      touch: { actions: assign({ isTouched: true }) },
      look: { actions: assign(({ context }) => ({ seen: read(context.kept), kept: null })) },
    },
  });
}

test('an error keeps its plain fields and its built-in class', async () => {
  const make = () => {
    const inner = Object.assign(new RangeError('far'), { at: new Date(5) });
    const cause = new AggregateError([inner], 'all');
    return Object.assign(new TypeError('bad', { cause }), { status: 503, body: { ids: [1] } });
  };
  const machine = keeping(make, (error) => {
    const [inner] = error.cause instanceof AggregateError ? error.cause.errors : [];
    return [
      error instanceof TypeError,
      error.status,
      error.body,
      inner instanceof RangeError,
      inner.at,
    ];
  });
  const { plain, entity, troubles } = await bothAfter(machine, [GO, LOOK]);
  expect(entity).toEqual(plain);
  expect(entity.context?.seen).toEqual([true, 503, { ids: [1] }, true, new Date(5)]);
  expect(troubles).toEqual([]);
});

test('an error is stored without a field that is not plain data, and a later read of that field is reported', async () => {
  const make = () => Object.assign(new Error('bad'), { status: 503, price: new Money() });
  const machine = keeping(make, ({ status, price }) => [status, price]);
  const { entity, troubles } = await bothAfter(machine, [GO, { type: 'touch' }, LOOK]);
  expect(entity.context?.seen).toEqual([503, undefined]);
  expect(troubles).toEqual([expect.stringContaining("The field 'price' of a stored Error")]);
});

test('a string keeps half of a surrogate pair', async () => {
  const machine = keeping(
    () => '\ud83d!',
    (text) => text.charCodeAt(0),
  );
  expect((await bothAfter(machine, [GO, LOOK])).entity.context?.seen).toBe(0xd8_3d);
});

test('an instance in a delayed event or in the output is refused with its path', async () => {
  const due = { type: 'due', sum: new Money() };
  const machine = createMachine({
    initial: 'open',
    output: () => ({ total: new Money() }),
    states: {
      open: {
        on: {
          go: { actions: raise(due, { delay: 9 }) },
          end: 'over',
        },
      },
      over: { type: 'final' },
    },
  });
  const { ask } = await entityOf(machine);
  const refusal = (text: string) => ({
    reason: 'not_storable',
    cause: { message: expect.stringContaining(`${text} is an instance of Money`) },
  });
  await expect(ask(GO)).rejects.toMatchObject(refusal('event.sum'));
  await expect(ask({ type: 'end' })).rejects.toMatchObject(refusal('output.total'));
});

/** Has a child in its context. `go` finishes the child, if it listens, and `drop` stops it. */
function parentOf(kid: AnyActorLogic, read: (kid: AnyActorRef) => unknown) {
  return setup({ actors: { kid } }).createMachine({
    context: ({ spawn }): MachineContext => ({ kid: spawn('kid', { id: 'kid' }) }),
    on: {
      go: { actions: sendTo('kid', GO) },
      drop: { actions: stopChild('kid') },
      touch: { actions: assign({ isTouched: true }) },
      look: { actions: assign(({ context }) => ({ seen: read(context.kid), kid: null })) },
    },
  });
}

const worker = createMachine({
  context: { hours: 3 },
  initial: 'busy',
  output: { pay: 30 },
  states: { busy: { tags: 'paid', on: { go: 'over' } }, over: { type: 'final' } },
});

test.each([
  ['stopped', ['drop'], ['stopped', true, true, { hours: 3 }, undefined]],
  ['finished', ['go'], ['done', false, false, { hours: 3 }, { pay: 30 }]],
  ['finished and removed', ['go', 'drop'], ['done', false, false, { hours: 3 }, { pay: 30 }]],
])('a child that is %s shows its last snapshot after a sleep', async (_, types, seen) => {
  const machine = parentOf(worker, (kid) => {
    const last = kid.getSnapshot();
    return [last.status, last.matches('busy'), last.hasTag('paid'), last.context, last.output];
  });
  const events = [...types, 'touch', 'look'].map((type) => ({ type }));
  const { plain, entity, troubles } = await bothAfter(machine, events);
  expect(entity).toEqual(plain);
  expect(entity.context?.seen).toEqual(seen);
  expect(troubles).toEqual([]);
});

test.each([
  ['a child', ['touch', 'touch']],
  ['a removed child', ['touch', 'drop', 'touch']],
])(
  'the unstorable output of %s does not halt the entity, and is reported when it is read after a sleep',
  async (_, types) => {
    const price = fromPromise(async () => new Money());
    const machine = parentOf(price, (kid) => kid.getSnapshot().output);
    const { ask, sleep, state, troubles } = await entityOf(machine);
    for (const type of types) {
      await ask({ type });
      await sleep();
    }
    expect(troubles).toEqual([]);
    await ask(LOOK);
    expect((await state()).context?.seen).toEqual({ cents: 420 });
    expect(troubles).toEqual([expect.stringMatching(/output of the ended child 'kid'.*Money/)]);
  },
);

test('an action gets its unstorable parameter intact, and a repeat after a crash, which lacks that value, is reported', async () => {
  const seen: unknown[] = [];
  const note = (_: unknown, price: Money) => void seen.push(price instanceof Money);
  const machine = setup({ actions: { note } }).createMachine({
    on: { go: { actions: { type: 'note', params: () => new Money() } } },
  });
  const { ask, crash, sleep, troubles } = await entityOf(machine);
  await ask(GO);
  await sleep();
  expect([seen, troubles]).toEqual([[true], []]);
  await ask(GO);
  await crash();
  expect(seen).toEqual([true, true, false]);
  expect(troubles).toEqual([expect.stringMatching(/'shop:note' is repeated.*params is an inst/)]);
});
