/** Each entity gets its own copy of the machine's initial context. */
import { expect, test } from 'vitest';
import { type AnyActorLogic, assign, createMachine, fromTransition } from 'xstate';
import { EntityNodes } from './entity-nodes.ts';

/** Sends an event to one entity and then to another, and returns the context of the second. */
async function secondContext(machine: AnyActorLogic) {
  const site = await EntityNodes.start(() => [{ name: 'carts', machine }]);
  for (const key of 'ab') await site.sim.settle(site.get('carts', key).ask({ type: 'go' }));
  return site.context('carts', 'b');
}

const push = assign(({ context }) => ({ count: context.items.push(1) }));

test('changing an array, set, map, date or buffer of the initial context in place does not affect other entities', async () => {
  const machine = createMachine({
    context: {
      frozen: Object.freeze({ list: [0] }),
      set: new Set<number>(),
      map: new Map([['k', [0]]]),
      date: new Date(0),
      bytes: Buffer.of(0),
    },
    on: {
      go: {
        actions: assign(({ context: { frozen, set, map, date, bytes } }) => {
          frozen.list.push(1);
          set.add(set.size);
          map.get('k')?.push(1);
          date.setTime(date.getTime() + 1);
          bytes.fill(bytes.readUInt8() + 1);
          return {};
        }),
      },
    },
  });
  expect(await secondContext(machine)).toEqual({
    frozen: { list: [0, 1] },
    set: new Set([0]),
    map: new Map([['k', [0, 1]]]),
    date: new Date(1),
    bytes: expect.toSatisfy((bytes) => bytes[0] === 1),
  });
});

test('entry actions change a copy of the initial context, and a frozen machine config is left unchanged', async () => {
  const config = Object.freeze({ context: { items: [] }, entry: push, on: { go: {} } });
  const machine = createMachine(config as never);
  expect(await secondContext(machine)).toEqual({ items: [1], count: 1 });
  expect(machine.config).toBe(config);
  expect(config.context).toEqual({ items: [] });
});

test('a child machine gets its own copy of its initial context', async () => {
  const context = { items: [] };
  const src = createMachine({ context, entry: push } as never);
  await secondContext(createMachine({ invoke: { src }, on: { go: {} } }));
  expect(context).toEqual({ items: [] });
});

test('the initial state of fromTransition is copied', async () => {
  const logic = fromTransition((items: number[]) => items.fill(items.push(0)), []);
  expect(await secondContext(logic)).toEqual([1]);
});

test('a deeply frozen value in the initial context is not copied, and a value that occurs twice is still one object in the copy', async () => {
  const [plan, list] = [Object.freeze({ rights: Object.freeze(['read']) }), [0]];
  const machine = createMachine({
    context: { plan, a: list, b: list, same: [false] },
    entry: assign({ same: ({ context }) => [context.plan === plan, context.a === context.b] }),
    on: { go: {} },
  });
  expect(await secondContext(machine)).toMatchObject({ same: [true, true] });
});

test('a cyclic context is refused as not storable', async () => {
  const context: Record<string, unknown> = {};
  context.self = context;
  await expect(secondContext(fromTransition((state) => state, context))).rejects.toMatchObject({
    reason: 'not_storable',
  });
});
