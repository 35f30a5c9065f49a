/** How an execution ends, and what then stops. */
import { expect, test } from 'vitest';
import { assign, createMachine, fromCallback, fromPromise, sendTo, setup } from 'xstate';
import { MemoryStore, openShop } from './process.ts';
import { tick, VirtualClock } from './world.ts';

/** A machine with code that runs for ever, and says when it begins and ends. */
function running(seen: string[], began: (sendBack: (event: { type: string }) => void) => void) {
  const code = fromCallback(({ sendBack }) => {
    seen.push('begins');
    began(sendBack);
    return () => void seen.push('ends');
  });
  return setup({ actors: { code } }).createMachine({
    invoke: { src: 'code', id: 'code' },
    initial: 'on',
    states: { on: { on: { OFF: 'off' } }, off: {} },
    on: {
      NOTE: { actions: () => void seen.push('noted') },
      BAD: { actions: () => Object(null).a.b },
      TICK: {},
    },
  });
}

test('`close` stores that the effects have run, and tells running code to stop', async () => {
  const seen: string[] = [];
  const memory = new MemoryStore();
  const machine = running(seen, () => {});
  const { execution, ask } = openShop(machine, memory);
  const noted = ask({ type: 'NOTE' });
  await execution.close(new Error('moved'));
  await noted;
  expect(seen).toEqual(['begins', 'noted', 'ends']);
  await expect(ask({ type: 'NOTE' })).rejects.toThrow('moved');
  await openShop(machine, memory).execution.close(new Error('moved'));
  expect(seen).toEqual(['begins', 'noted', 'ends', 'begins', 'ends']);
});

test('`close` ends although the code of the entity never rests', async () => {
  const machine = running([], (sendBack) => {
    const again = () => {
      sendBack({ type: 'TICK' });
      queueMicrotask(() => setImmediate(again));
    };
    again();
  });
  // The code sends an event during each write.
  const store = () => tick().then(tick);
  const { execution } = openShop(machine, new MemoryStore(), { store });
  await execution.close(new Error('moved'));
});

test('an execution that is halted during a write runs no effects, and stops its code', async () => {
  const seen: string[] = [];
  let stored = () => {};
  const store = () =>
    new Promise<void>((resolve) => {
      stored = resolve;
    });
  const machine = createMachine({
    initial: 'on',
    states: {
      on: {
        on: { OFF: 'off' },
        invoke: {
          src: fromPromise(({ signal }) => {
            signal.addEventListener('abort', () => seen.push('aborted'));
            return new Promise(() => {});
          }),
        },
      },
      off: { entry: () => void seen.push('off') },
    },
  });
  const { execution, ask } = openShop(machine, new MemoryStore(), { store });
  await tick();
  stored();
  await tick();
  const answer = expect(ask({ type: 'OFF' })).rejects.toThrow('lost');
  await tick();
  execution.halt(new Error('lost'));
  expect(seen).toEqual(['aborted']);
  stored();
  await answer;
  expect(seen).toEqual(['aborted']);
});

test('code stops when the machine around it has thrown', async () => {
  const seen: string[] = [];
  const { ask } = openShop(running(seen, () => {}));
  await tick();
  await expect(ask({ type: 'BAD' })).rejects.toMatchObject({ reason: 'halted' });
  expect(seen).toEqual(['begins', 'ends']);
});

test.each([
  ['stood still', (clock: VirtualClock) => (clock.time += 2_000)],
  [
    'was suspended, which only the date shows',
    (clock: VirtualClock) => Object.assign(clock, { wallNow: () => clock.time + 2_000 }),
  ],
])('a process that %s during a write asks the store before it acts', async (_, pause) => {
  const seen: string[] = [];
  const clock = new VirtualClock();
  const machine = createMachine({ on: { GO: { actions: () => void seen.push('went') } } });
  const memory = new MemoryStore();
  let confirmed = 0;
  const confirm = async () => {
    confirmed += 1;
    if (confirmed > 1) throw new Error('another owner');
  };
  const { ask } = openShop(machine, memory, {
    ...{ clock, confirm },
    store: async (written) => {
      await memory.store(written);
      pause(clock);
    },
  });
  await tick();
  expect(confirmed).toBe(1);
  if (clock.wallNow() !== clock.now()) Object.assign(clock, { wallNow: clock.now });
  await expect(ask({ type: 'GO' })).rejects.toThrow('another owner');
  expect(seen).toEqual([]);
});

test('an event that throws is not to blame when another process has changed the state', async () => {
  const fail = assign(() => {
    throw new Error('a bad event');
  });
  let isOutdated = true;
  const confirm = async () => {
    if (isOutdated) throw new Error('another owner');
  };
  const machine = createMachine({ on: { BAD: { actions: fail } } });
  const ask = () => openShop(machine, new MemoryStore(), { confirm }).ask({ type: 'BAD' });
  await expect(ask()).rejects.toThrow('another owner');
  isOutdated = false;
  await expect(ask()).rejects.toThrow('the machine has thrown');
});

test('an error in a callback is one of its machine', async () => {
  const ear = fromCallback(({ receive }) => receive(() => Object(null).a.b));
  const machine = setup({ actors: { ear } }).createMachine({
    initial: 'on',
    states: {
      on: {
        invoke: { src: 'ear', id: 'ear', onError: 'deaf' },
        on: { SAY: { actions: sendTo('ear', { type: 'HI' }) } },
      },
      deaf: {},
    },
  });
  const { ask, execution } = openShop(machine);
  await tick();
  await ask({ type: 'SAY' });
  expect(execution.snapshot).toMatchObject({ value: 'deaf' });
});
