/** Values that no record can hold: refused in a context, and left out of the event of an action. */
import { expect, test } from 'vitest';
import { assign, createMachine, type MachineContext, setup } from 'xstate';
import { tick } from './effect-recorder.ts';
import { MemoryStore, openProcess } from './process.ts';

class Money {
  readonly amount = 5;
  toText(): string {
    return `${this.amount} EUR`;
  }
}

const endless: { self?: object; n: number } = { n: 1 };
endless.self = endless;

const STRANGE: readonly (readonly [string, unknown, stored: unknown])[] = [
  ['a function', () => {}, undefined],
  ['an object with methods', new Money(), { amount: 5 }],
  ['a value that leads back to itself', endless, { n: 1 }],
  ['a list with a symbol', [1, Symbol('x')], [1, undefined]],
  ['a map', new Map([['f', () => {}]]), new Map([['f', undefined]])],
];

test.each(STRANGE)('%s is refused in a context, with its path', async (_, value) => {
  const machine = createMachine({
    context: (): MachineContext => ({ at: null }),
    on: { SET: { actions: assign({ at: ({ event }) => ({ list: [event.value] }) }) } },
  });
  const memory = new MemoryStore();
  await openProcess(machine, memory).ask({ type: 'SET' });
  const set = openProcess(machine, memory).ask(Object.assign({ type: 'SET' }, { value }));
  await expect(set).rejects.toMatchObject({
    reason: 'not_storable',
    cause: { path: expect.stringMatching(/^context\.at\.list\[0\]/) },
  });
  const { snapshot } = openProcess(machine, memory);
  expect(await snapshot()).toMatchObject({ context: { at: { list: [undefined] } } });
});

test.each(STRANGE)(
  'an event may contain %s, but an action that is repeated after a crash gets it without its unstorable parts',
  async (_, value, stored) => {
    const seen: unknown[] = [];
    const machine = createMachine({
      on: {
        GO: {
          actions: ({ event }) => void seen.push(event.value),
        },
      },
    });
    const memory = new MemoryStore();
    const first = openProcess(machine, memory);
    await tick();
    memory.diesAfterWrite = true;
    void first.ask(Object.assign({ type: 'GO' }, { value }));
    await tick();
    const { clock, warnings } = openProcess(machine, memory);
    await clock.advance(20);
    expect(warnings).toMatchObject([{ code: 'NOT_DURABLE' }]);
    expect(seen).toEqual([stored]);
  },
);

test('a whole snapshot in an event does not keep an entity from being stored', async () => {
  const seen: unknown[] = [];
  const coin = createMachine({
    context: ({ self }) => ({ self }),
    initial: 'heads',
    states: { heads: { after: { 10: 'tails' } }, tails: {} },
  });
  const machine = setup({ actors: { coin } }).createMachine({
    invoke: {
      src: 'coin',
      id: 'coin',
      onSnapshot: { actions: ({ event }) => void seen.push(event.snapshot.value) },
    },
  });
  const memory = new MemoryStore();
  const first = openProcess(machine, memory);
  await first.clock.advance(5);
  memory.diesAfterWrite = true;
  await first.clock.advance(5);
  openProcess(machine, memory);
  await tick();
  expect(seen).toEqual(['heads', 'tails']);
});
