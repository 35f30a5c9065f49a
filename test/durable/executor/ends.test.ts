/** How the machine of an entity ends, and what then stops. */
import { expect, test } from 'vitest';
import { assign, createMachine, fromCallback, fromPromise, sendTo, setup } from 'xstate';
import { tick, VirtualClock } from './effect-recorder.ts';
import { MemoryStore, openProcess } from './process.ts';

/** A machine with code that runs forever, and logs when it starts and stops. */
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
      TICK: { actions: () => {} },
    },
  });
}

test('an entity that leaves its node records that its actions have run, and stops its invocations', async () => {
  const seen: string[] = [];
  const memory = new MemoryStore();
  const machine = running(seen, () => {});
  const first = openProcess(machine, memory);
  await tick();
  await first.ask({ type: 'NOTE' });
  const late = expect(first.ask({ type: 'NOTE' })).rejects.toThrow('moved');
  await first.entity.leave();
  await late;
  expect(seen).toEqual(['begins', 'noted', 'ends']);
  const second = openProcess(machine, memory);
  await tick();
  await second.entity.leave();
  expect(seen).toEqual(['begins', 'noted', 'ends', 'begins', 'ends']);
});

test('an entity can leave its node although its invoked callback sends events continuously', async () => {
  let isOver = false;
  const machine = running([], (sendBack) => {
    const again = () => {
      sendBack({ type: 'TICK' });
      if (!isOver) setImmediate(again);
    };
    again();
  });
  const memory = new MemoryStore();
  // The code sends an event during each write.
  const write = (run: () => boolean) => tick().then(tick).then(run);
  const shop = openProcess(machine, memory, { write });
  await expect.poll(() => memory.writes).toBeGreaterThan(2);
  await shop.entity.leave();
  isOver = true;
  expect(shop.isGone).toBe(true);
});

test('an entity that is dropped during a write runs no effects, and stops its code', async () => {
  const seen: string[] = [];
  let stored = () => {};
  const write = (run: () => boolean) =>
    new Promise<boolean>((resolve) => {
      stored = () => resolve(run());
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
  const { entity, ask } = openProcess(machine, new MemoryStore(), { write });
  await tick();
  stored();
  await tick();
  const answer = expect(ask({ type: 'OFF' })).rejects.toThrow('moved');
  await tick();
  entity.drop();
  expect(seen).toEqual(['aborted']);
  stored();
  await answer;
  await tick();
  expect(seen).toEqual(['aborted']);
});

test('an invoked callback is stopped when an action of its machine throws', async () => {
  const seen: string[] = [];
  const { ask } = openProcess(running(seen, () => {}));
  await tick();
  await expect(ask({ type: 'BAD' })).rejects.toMatchObject({ reason: 'halted' });
  expect(seen).toEqual(['begins', 'ends']);
});

test.each([
  ['stood still', (clock: VirtualClock) => (clock.time += 2_000)],
  [
    'was suspended, which only the date shows',
    (clock: VirtualClock) => {
      const aheadMs = clock.wallNow() - clock.time + 2_000;
      Object.assign(clock, { wallNow: () => clock.time + aheadMs });
    },
  ],
])('a process that %s during a write checks the store before it runs effects', async (_, pause) => {
  const seen: string[] = [];
  const clock = new VirtualClock();
  const machine = createMachine({ on: { GO: { actions: () => void seen.push('went') } } });
  const memory = new MemoryStore();
  let isTakenOver = false;
  const write = async (run: () => boolean) => {
    const isStored = run();
    // The first write creates the entity.
    if (memory.writes === 1) return isStored;
    pause(clock);
    if (isTakenOver) memory.giveAway();
    return isStored;
  };
  const { ask } = openProcess(machine, memory, { clock, write });
  await tick();
  await ask({ type: 'GO' });
  expect(seen).toEqual(['went']);
  isTakenOver = true;
  await expect(ask({ type: 'GO' })).rejects.toThrow('moved');
  expect(seen).toEqual(['went']);
});

test('an event that throws fails as moved, not with `threw`, if another node has taken over the shard', async () => {
  const fail = assign(() => {
    throw new Error('a bad event');
  });
  const machine = createMachine({ on: { BAD: { actions: fail } } });
  const memory = new MemoryStore();
  const { ask } = openProcess(machine, memory);
  await tick();
  await expect(ask({ type: 'BAD' })).rejects.toMatchObject({ reason: 'threw' });
  memory.giveAway();
  await expect(ask({ type: 'BAD' })).rejects.toThrow('moved');
});

test('an error in a callback goes to the `onError` of its machine', async () => {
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
  const { ask, snapshot } = openProcess(machine);
  await tick();
  await ask({ type: 'SAY' });
  expect(await snapshot()).toMatchObject({ value: 'deaf' });
});
