/** Steps that change their input in place. */
import { expect, test } from 'vitest';
import { assign } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { type StepArgs, sequence, step } from '../../../src/machine.ts';
import { KindNode, machineWith } from './kind-node.ts';

type Input = { users: { isSent?: boolean }[] };

async function served(send: (args: StepArgs<Input>) => unknown) {
  const kind = defineKind({ name: 'jobs', machine: sequence<Input>().step('send', send).done() });
  return { kind, site: await KindNode.start([kind]) };
}

test.for([2, 20_000])(
  'a successful step that changes its input of %i items in place is reported once',
  async (length) => {
    const { site, kind } = await served(({ input }) => void input.users.pop());
    for (const key of ['a', 'b']) await site.create(kind, key, { users: Array(length).fill(0) });
    expect(site.troubles).toEqual([
      expect.stringMatching(/'send' changes input\.users in place.*copy.*`report`/),
    ]);
  },
);

test('a failed attempt that changed its input in place is reported even after many clean runs, and its retry sees the change', async () => {
  const { site, kind } = await served(({ input: { users } }) => {
    if (!users[1] || users[1].isSent) return;
    users[1].isSent = true;
    throw new Error('503');
  });
  for (let n = 0; n < 11; n += 1) await site.create(kind, `k${n}`, { users: [{}] });
  expect(site.troubles).toEqual([]);
  await site.create(kind, 'j', { users: [{}, {}] });
  expect(site.troubles).toEqual([expect.stringContaining('changes input.users[1].isSent in')]);
  expect((await site.snapshot(kind, 'j')).value).toBe('done');
});

test('a step of a machine that changes its input in place is reported, even if the input contains an actor reference', async () => {
  const charge = step<void, { amount: number }>(async ({ input }) => {
    input.amount *= 100;
  });
  const input = ({ self }: { self: unknown }) => ({ self, amount: 5 });
  const machine = machineWith({ charge }, { invoke: { id: 'charge', src: 'charge', input } });
  const kind = defineKind({ name: 'orders', machine });
  const site = await KindNode.start([kind]);
  await site.create(kind, 'o');
  expect(site.troubles).toEqual([expect.stringContaining("'charge' changes input.amount in")]);
});

type Lists = { list: string[]; set: Set<string>; map: Map<string, { tags: string[] }> };

const lists = (): Lists => ({
  list: ['a', 'b'],
  set: new Set(['a', 'b']),
  map: new Map([
    ['a', { tags: ['new'] }],
    ['b', { tags: [] }],
  ]),
});

/** Serves a job whose first attempt calls `first`. `seen` gets a copy of each attempt's input. */
async function mailer(first: (args: StepArgs<Lists>) => unknown, options: object = {}) {
  const seen: Lists[] = [];
  const send = (args: StepArgs<Lists>) => {
    const { list, set, map } = args.input;
    return seen.push(structuredClone({ list, set, map })) === 1 ? first(args) : undefined;
  };
  const kind = defineKind({
    name: 'jobs',
    machine: sequence<Lists>().step('send', send, options).done(),
  });
  const site = await KindNode.start([kind]);
  await site.create(kind, 'j', lists());
  await site.sim.advance(500);
  return { site, kind, seen };
}

test.for<[string, (input: Lists) => unknown]>([
  ['input.list', ({ list }) => list.shift()],
  ['input.list', (input) => Object.assign(input, { list: ['b'], extra: 1 })],
  ['input.set', ({ set }) => set.delete('a')],
  ['input.map', ({ map }) => map.delete('a')],
  ['input.map[].tags', ({ map }) => map.get('a')?.tags.pop()],
])(
  'an attempt that throws after removing an item from %s fails its step, and `retry` gets the whole input',
  async ([path, remove]) => {
    const fail = ({ input }: StepArgs<Lists>) => {
      remove(input);
      throw new Error('503');
    };
    for (const failed of [false, true]) {
      const { site, kind, seen } = await mailer(fail, failed ? { mayFail: 'always' } : {});
      await site.sim.advance(60_000);
      const { halted, output } = await site.snapshot(kind, 'j');
      expect(JSON.stringify(halted ?? output)).toContain(`removed from its input (${path})`);
      expect(site.troubles.join()).not.toContain('in place');
      await site.run(site.of(kind).retry('j', { failed }));
      await site.sim.advance(1_000);
      expect(seen).toEqual([lists(), lists()]);
    }
  },
);

test('an attempt that times out after removing an item fails its step, and its call keeps what is left', async () => {
  let left: string[] = [];
  const hang = ({ input }: StepArgs<Lists>) => {
    left = input.list;
    left.shift();
    return new Promise(() => {});
  };
  const { site, kind, seen } = await mailer(hang, { timeoutMs: 1_000 });
  await site.sim.advance(60_000);
  expect((await site.snapshot(kind, 'j')).halted).toContain('(input.list)');
  expect([seen.length, left]).toEqual([1, ['b']]);
});

test('after a deploy has interrupted an attempt that removes items, the next one gets the whole input', async () => {
  const { site, seen } = await mailer(({ input: { list, set, map }, signal }) => {
    list.shift();
    set.clear();
    map.get('a')?.tags.pop();
    signal.addEventListener('abort', () => list.shift());
    return new Promise((_, reject) => signal.addEventListener('abort', reject));
  });
  await site.sim.settle(site.sim.node('n1').cluster.stop());
  await site.crash();
  await site.sim.advance(60_000);
  expect(seen).toEqual([lists(), lists()]);
});

test('an attempt that sorts its input and adds to it before it throws is retried', async () => {
  const { site, seen } = await mailer(({ input }) => {
    input.list.reverse().push('c');
    input.map = new Map([...input.map].reverse());
    Object.assign(input, { current: input.map.get('a') });
    throw new Error('503');
  });
  await site.sim.advance(60_000);
  expect(seen.map(({ list }) => list)).toEqual([
    ['a', 'b'],
    ['b', 'a', 'c'],
  ]);
});

test('an attempt that removes an item is noticed, without a search of the graph that it has added', async () => {
  let reads = 0;
  const added = {
    get part() {
      reads += 1;
      return {};
    },
  };
  const { site, kind } = await mailer(({ input }) => {
    Object.assign(input, { added }).list.pop();
    throw new Error('503');
  });
  expect((await site.snapshot(kind, 'j')).halted).toContain('(input.list)');
  expect(reads).toBe(0);
});

test('an item that an assign removes from the input of a running step is not put back', async () => {
  const failure = Promise.withResolvers<void>();
  const machine = machineWith(
    { send: step(() => failure.promise, { retries: 0 }) },
    {
      context: { list: [] },
      initial: 'idle',
      states: {
        idle: { on: { send: 'sending' } },
        sending: {
          invoke: {
            id: 'send',
            src: 'send',
            input: ({ context }: { context: Lists }) => context.list,
            onError: 'idle',
          },
        },
      },
      entry: assign({ list: ['a', 'b'] }),
      on: { drop: { actions: assign({ last: ({ context }) => context.list.pop() }) } },
    },
  );
  const kind = defineKind({ name: 'orders', machine });
  const site = await KindNode.start([kind]);
  await site.create(kind, 'o');
  for (const type of ['send', 'drop']) await site.run(site.of(kind).get('o').ask({ type }));
  failure.reject(new Error('503'));
  await site.sim.advance(1_000);
  expect(await site.snapshot(kind, 'o')).toMatchObject({ value: 'idle', context: { list: ['a'] } });
});

test.for(['fails', 'is interrupted by a deploy'])(
  'if an assign has removed an item from the input of an attempt that %s, the next attempt gets the rest',
  async (end) => {
    const [seen, failure] = [[] as string[], Promise.withResolvers<void>()];
    const send = step<void, string[]>(async ({ input }) => {
      if (seen.push(input.join()) === 1) await failure.promise;
    });
    const input = ({ context }: { context: Lists }) => context.list;
    const machine = machineWith(
      { send },
      {
        context: { list: ['a', 'b'] },
        initial: 'idle',
        states: {
          idle: { on: { send: 'sending' } },
          sending: { invoke: { id: 'send', src: 'send', input } },
        },
        on: { drop: { actions: assign({ last: ({ context }) => context.list.pop() }) } },
      },
    );
    const kind = defineKind({ name: 'orders', machine });
    const site = await KindNode.start([kind]);
    await site.create(kind, 'o');
    for (const type of ['send', 'drop']) await site.run(site.of(kind).get('o').ask({ type }));
    if (end === 'fails') failure.reject(new Error('503'));
    else {
      await site.sim.settle(site.sim.node('n1').cluster.stop());
      await site.crash();
    }
    await site.sim.advance(60_000);
    expect(seen).toEqual(['a,b', 'a']);
  },
);
