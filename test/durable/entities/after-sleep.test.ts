/**
 * After an entity has slept and been restored, its machine sees the same values as in a plain
 * XState actor, which never leaves memory.
 */
import { expect, test } from 'vitest';
import {
  type AnyActorRef,
  assign,
  createMachine,
  raise,
  sendParent,
  sendTo,
  stopChild,
} from 'xstate';
import { bothAfter, entityOf } from './beside-xstate.ts';

interface Args {
  readonly context: { readonly refs: readonly AnyActorRef[]; readonly [field: string]: unknown };
  readonly event: Readonly<Record<string, unknown>>;
  readonly system: AnyActorRef['system'];
}

const child = createMachine({
  context: { isOpen: true },
  initial: 'a',
  states: {
    a: {
      id: 'a',
      meta: 'first',
      on: {
        end: { guard: ({ context }) => context.isOpen, target: 'b' },
        hello: { actions: sendParent(({ self }) => ({ type: 'see', id: self.id })) },
      },
    },
    b: { type: 'final' },
  },
});

/** XState's types require string ids, but JavaScript programs may pass numbers. */
const spawning = (options: object) =>
  assign({ refs: ({ context, spawn }) => [...context.refs, spawn('child', options)] });
const refAt = (at: number) => (args: object) => (args as Args).context.refs.at(at) as AnyActorRef;
const [first, last] = [refAt(0), refAt(-1)];
const seeing = (look: (args: Args) => unknown) => assign({ seen: (args) => look(args as never) });

/** Each step is the actions of one event. */
function machineOf(steps: readonly unknown[], on: object = {}) {
  const config: object = {
    context: { refs: [] },
    on: { ...Object.fromEntries(steps.map((actions, at) => [`e${at}`, { actions }])), ...on },
  };
  return createMachine(config, { actors: { child } });
}

async function expectSeen(seen: unknown, steps: readonly unknown[], on: object = {}) {
  const events = steps.map((_, at) => ({ type: `e${at}` }));
  const { plain, entity, troubles } = await bothAfter(machineOf(steps, on), events);
  expect([plain.context?.seen, entity.context?.seen, troubles]).toEqual([seen, seen, []]);
}

test('references to one ended child are identical, and two children with one id are distinct', async () => {
  const round = [spawning({ id: 'k' }), stopChild(last)];
  const prices = assign({
    prices: (args) => new Map([first(args), last(args)].map((ref, at) => [ref, 100 + at])),
  });
  const look = seeing(({ context: { refs, prices } }) =>
    refs.map((ref) => prices instanceof Map && prices.get(ref)),
  );
  await expectSeen([100, 101], [...round, ...round, prices, assign({ other: 1 }), look]);
});

test('after a sleep, a reference to a stopped child in a delayed event is identical to the one in the context', async () => {
  const later = raise((args) => ({ type: 'see', ref: first(args) }), { delay: 1_500 });
  const see = { actions: seeing((args) => args.event.ref === first(args)) };
  await expectSeen(true, [spawning({ id: 'k' }), [stopChild(first), later]], { see });
});

test('a `replyTo` that is stored in two fields of the context is still one object after a crash', async () => {
  const keep = assign(({ event }) => ({ one: event.replyTo, other: event.replyTo }));
  const look = seeing(({ context }) => context.one !== undefined && context.one === context.other);
  const entity = await entityOf(machineOf([keep, look]));
  const asked = entity.kind.get('a').ask({ type: 'e0' }, { timeoutMs: 100 });
  await entity.simulation.settle(asked.catch(() => {}));
  await entity.crash();
  await entity.ask({ type: 'e1' });
  expect((await entity.state()).context?.seen).toBe(true);
});

test.each([17, 17n, '17'])(
  'the id %o of a child keeps its JavaScript type after the entity has slept',
  async (id) => {
    const spawn = spawning({ id });
    const idOfRef = seeing((args) => first(args).id);
    await expectSeen(id, [spawn, idOfRef]);
    await expectSeen(id, [spawn, stopChild(first), idOfRef]);
    await expectSeen(id, [spawn, sendTo(first, { type: 'hello' })], {
      see: { actions: seeing(({ event }) => event.id) },
    });
    await expectSeen(id, [spawn, sendTo(first, { type: 'end' })], {
      'xstate.done.actor.*': { actions: seeing(({ event }) => event.actorId) },
    });
  },
);

test('the snapshot of a stopped child has `can`, `getMeta` and `children`', async () => {
  const look = seeing((args) => {
    const state = first(args).getSnapshot();
    const can = ['end', 'other'].map((type) => state.can({ type }));
    return [state.status, can, state.getMeta(), state.children];
  });
  await expectSeen(
    ['stopped', [true, false], { a: 'first' }, {}],
    [spawning({ id: 'k' }), stopChild(first), assign({ other: 1 }), look],
  );
});

test('a child may have the systemId of one that has finished', async () => {
  // Children are restored in the order of their ids, if these are numbers.
  await expectSeen('1', [
    spawning({ id: '2', systemId: 's' }),
    sendTo(first, { type: 'end' }),
    spawning({ id: '1', systemId: 's' }),
    seeing(({ system }) => system.get('s')?.id),
  ]);
});

test('a history state remembers a state whose id is a number', async () => {
  const inner = { a: { on: { next: 'b' } }, b: { id: 5 }, h: { id: 6, type: 'history' } };
  const config: object = {
    initial: 'p',
    states: { p: { initial: 'a', states: inner, on: { out: 'q' } }, q: { on: { back: 'p.h' } } },
  };
  const events = ['next', 'out', 'back'].map((type) => ({ type }));
  const { plain, entity } = await bothAfter(createMachine(config), events);
  expect([plain.value, entity.value]).toEqual([{ p: 'b' }, { p: 'b' }]);
});

test.each([
  [
    'its answer',
    ({ context }: { context: { asker: { send(n: 5): void } } }) => context.asker.send(5),
    5,
  ],
  ['the output if that gives none', () => {}, 'out'],
])(
  'an ask whose `replyTo` is stored waits for the actions of the final transition, and then resolves to %s',
  async (_, actions, answer) => {
    const keep = assign({ asker: ({ event }) => event.replyTo });
    const config: object = {
      context: {},
      initial: 'a',
      states: {
        a: { on: { ask: { target: 'b', actions: keep } } },
        b: { after: { 500: { target: 'end', actions } } },
        end: { type: 'final' },
      },
      output: 'out',
    };
    const { simulation, kind } = await entityOf(createMachine(config));
    await simulation.advance(2_000);
    const asked = kind.get('a').ask({ type: 'ask' });
    expect(await simulation.settle(asked, { withinMs: 600 })).toBe(answer);
  },
);
