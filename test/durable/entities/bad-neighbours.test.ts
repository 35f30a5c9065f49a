/**
 * An event whose result cannot be stored fails without affecting the other events of the entity,
 * even while those wait for the store.
 */
import { expect, onTestFinished, test, vi } from 'vitest';
import { assign, createMachine, fromCallback, fromPromise, sendTo, setup } from 'xstate';
import { reply } from '../../../src/actors/refs/reply.ts';
import { entities } from '../../../src/durable/index.ts';
import type { WriteRequest } from '../../../src/durable/store/entity-store.ts';
import { MemorySession } from '../../../src/durable/store/memory/memory-session.ts';
import { StoreError, type StoreErrorReason } from '../../../src/errors/stores.ts';
import { machine } from './bad-neighbours.fixtures.ts';
import { Service } from './service.ts';

/**
 * Makes the memory store refuse writes, as a database does when a constraint is violated or a
 * permission is missing.
 */
function refuseWrites(reasonFor: (request: WriteRequest) => StoreErrorReason | null): void {
  const { write } = MemorySession.prototype;
  const spy = vi.spyOn(MemorySession.prototype, 'write');
  spy.mockImplementation(async function (this: MemorySession, request) {
    const reason = reasonFor(request);
    if (reason === null) return write.call(this, request);
    await this.shards();
    throw new StoreError('memory', reason, 'undone');
  });
  onTestFinished(() => spy.mockRestore());
}

test.each([
  ['a slow write', 'add', 2],
  ['an event that the machine drops', 'unknown', 1],
] as const)(
  'an event that waits behind %s does not run after its timeout',
  async (_, type, count) => {
    let isSlow = false;
    const service = await Service.start({
      kinds: () => [{ name: 'counters', machine }],
      fate: () => ({ delayMs: isSlow ? 300 : 1, replyMs: 1 }),
    });
    const { simulation } = service;
    const counter = service.of<typeof machine>('counters').get('a');
    expect(await simulation.settle(counter.ask({ type: 'add' }))).toBe(1);
    await simulation.advance(1_000);

    isSlow = true;
    const bad = counter.ask({ type: 'spoil' }).catch((error) => error);
    const before = counter.ask({ type }).catch((error) => error.reason);
    await simulation.advance(10);
    const late = counter.ask({ type: 'add' }, { timeoutMs: 200 }).catch((error) => error.reason);
    expect(await simulation.settle(bad)).toMatchObject({ reason: 'not_storable' });
    expect(await simulation.settle(late)).toBe('timeout');
    await simulation.settle(before);
    isSlow = false;
    await simulation.advance(5_000);
    const state = await simulation.settle(counter.snapshot());
    expect(state).toMatchObject({ context: { count } });
  },
);

test.each([
  ['before it', 100],
  ['in the same turn', 0],
])(
  'later events still run after an unstorable event, while an ask that came %s waits for its reply',
  async (_, ms) => {
    const service = await Service.start({ kinds: () => [{ name: 'counters', machine }] });
    const { simulation } = service;
    const counter = service.of<typeof machine>('counters').get('a');
    const question = counter.ask({ type: 'keep' }, { timeoutMs: 60_000 });
    await simulation.advance(ms);
    const bad = counter.ask({ type: 'spoil' }).catch((error) => error);
    expect(await simulation.settle(bad)).toMatchObject({ reason: 'not_storable', delivered: 'no' });
    expect(await simulation.settle(counter.ask({ type: 'add' }))).toBe(1);
    await simulation.settle(counter.ask({ type: 'answer' }));
    expect(await simulation.settle(question)).toEqual({ type: 'answered' });
  },
);

test.each(
  ['delay', 'promise'].flatMap((work) => ['value', 'name', 'row'].map((part) => [work, part])),
)(
  'when a %s makes a %s unstorable, the messages in the same write are not refused, and run after `retry`',
  async (initial, part) => {
    let isRepaired = false;
    const spoil = [
      { guard: () => isRepaired, target: 'rest' },
      part === 'value'
        ? { target: 'rest', actions: 'spoil' as const }
        : { target: part === 'name' ? 'no\0text' : 'refused' },
    ];
    refuseWrites(({ columns }) => (columns.state === 'refused' ? 'refused' : null));
    const desk = setup({
      types: {} as { context: { readonly letters: number; readonly extra: unknown } },
      actions: { spoil: assign({ extra: () => () => {} }) },
      // Ends late in the tick in which it starts.
      actors: {
        work: fromPromise(async () => {
          for (let step = 0; step < 50; step += 1) await null;
        }),
      },
    }).createMachine({
      context: { letters: 0, extra: null },
      on: { letter: { actions: assign({ letters: ({ context }) => context.letters + 1 }) } },
      initial,
      states: {
        delay: { after: { 600: spoil } },
        promise: { invoke: { src: 'work', onDone: spoil } },
        rest: {},
        refused: {},
        'no\0text': {},
      },
    });
    const service = await Service.start({
      nodes: ['n1'],
      kinds: ({ cluster }) => {
        const post = sendTo(entities(cluster, { name: 'desks' }).get('a'), { type: 'letter' });
        return [
          { name: 'desks', machine: desk },
          { name: 'writers', machine: createMachine({ on: { write: { actions: post } } }) },
        ];
      },
      // Messages arrive during each write.
      fate: (statement) => ({ delayMs: statement === 'write' ? 400 : 1, replyMs: 1 }),
    });
    const { simulation } = service;
    const desks = service.of('desks');
    for (let writer = 0; writer < 12; writer += 1) {
      service.of('writers').get(`w${writer}`).send({ type: 'write' });
      await simulation.advance(100);
    }
    await simulation.advance(4_000);
    await expect(simulation.settle(desks.get('a').ask({ type: 'letter' }))).rejects.toMatchObject({
      reason: 'halted',
    });

    isRepaired = true;
    await simulation.settle(desks.retry('a'));
    await simulation.advance(4_000);
    const state = await simulation.settle(desks.get('a').snapshot());
    expect(state).toMatchObject({ value: 'rest', context: { letters: 12 } });
  },
);

test('an unstorable event fails and the next event runs, even while an invoked callback sends events continuously', async () => {
  let tick = () => {};
  const restless = setup({
    types: {} as { context: { readonly ticks: number } },
    actors: {
      ticker: fromCallback(({ sendBack }) => {
        tick = () => sendBack({ type: 'tick' });
      }),
    },
  }).createMachine({
    context: { ticks: 0 },
    invoke: { id: 'ticker', src: 'ticker' },
    on: {
      tick: { actions: assign({ ticks: ({ context }) => context.ticks + 1 }) },
      look: { actions: reply(() => 'here') },
      spoil: '.no\0text',
    },
    initial: 'good',
    states: { good: {}, 'no\0text': {} },
  });
  const service = await Service.start({
    nodes: ['n1'],
    kinds: () => [{ name: 'restless', machine: restless }],
    fate: () => ({ delayMs: 30, replyMs: 1 }),
  });
  const { simulation } = service;
  const ticking = () => {
    tick();
    simulation.clock.setTimeout(ticking, 10);
  };
  ticking();
  const entity = service.of('restless').get('a');
  expect(await simulation.settle(entity.ask({ type: 'look' }))).toBe('here');
  const bad = entity.ask({ type: 'spoil' }).catch((error) => error.reason);
  expect(await simulation.settle(entity.ask({ type: 'look' }))).toBe('here');
  expect(await simulation.settle(bad)).toBe('not_storable');
});

test('no message overtakes one that is requeued because the store fails briefly', async () => {
  const desk = createMachine({
    types: {} as { context: { readonly letters: readonly string[] } },
    context: { letters: [] },
    on: {
      '*': {
        actions: assign({ letters: ({ context, event }) => [...context.letters, event.type] }),
      },
    },
  });
  const service = await Service.start({
    nodes: ['n1'],
    kinds: ({ cluster }) => {
      const to = entities(cluster, { name: 'desks' }).get('a');
      const actions = ['first', 'second', 'third'].map((type) => sendTo(to, { type }));
      return [
        { name: 'desks', machine: desk },
        { name: 'writers', machine: createMachine({ on: { write: { actions } } }) },
      ];
    },
  });
  const { simulation } = service;
  // The write of all messages together fails, and then so does the write of the first message
  // alone.
  let failures = 2;
  refuseWrites(({ kind }) => (kind === 'desks' && failures-- > 0 ? 'permission' : null));
  service.of('writers').get('w').send({ type: 'write' });
  await simulation.advance(5_000);
  const state = await simulation.settle(service.of('desks').get('a').snapshot());
  expect(state).toMatchObject({ context: { letters: ['first', 'second', 'third'] } });
});
