/**
 * The programs for 0.7.0 that are most likely to be broken by today's reports of presence, and by
 * how today's rooms move in a deploy.
 */
import { expect, test } from 'vitest';
import { resultsOf } from './outputs.ts';
import { describeRelease } from './release.ts';

const OLD = '0.7.0';

/** A table that refuses `mallory` by throwing. Only its first viewer may `deal`. */
const TABLE = `
import { connect } from 'chartmesh/client';
import { trackPresence } from 'chartmesh/machine';
import { rooms } from 'chartmesh/sharding';
import { createSimulation } from 'chartmesh/testing';
import { expose, web } from 'chartmesh/web';
import { assign, createMachine } from 'xstate';
const sim = createSimulation({ seed: 1, nodes: 1 });
sim.start();
await sim.advance(2_000);
const note = assign({ door: ({ context, event }) => {
  if (event.by === 'mallory') throw new Error('banned');
  return [...context.door, event.by + ' ' + event.type.slice(7)];
} });
const machine = createMachine({
  context: { online: [], door: [], deals: 0 },
  on: {
    presence: { actions: trackPresence() },
    'viewer.*': { actions: note },
    deal: {
      guard: ({ context, event }) => event.by === context.online[0],
      actions: assign({ deals: ({ context }) => context.deals + 1 }),
    },
  },
});
const tables = rooms(sim.node('n1').cluster, { name: 'tables', machine });
const api = web({
  caller: ({ headers }) => ({ id: headers.get('user') }),
  onError() {},
  kinds: {
    tables: expose(tables, {
      read: () => true,
      present: () => true,
      send: ({ context }) => context.deals < 2,
      events: { deal: null },
      view: ({ context }) => ({ deals: context.deals }),
    }),
  },
});
await sim.settle(tables.create('t'));
function open(user) {
  const fetch = (url, init) => api(new Request(url, init));
  const client = connect('http://localhost/', { clock: sim.clock, headers: () => ({ user }), fetch });
  const table = client.entity('tables', 't');
  return { ...table, close: table.subscribe(() => {}).unsubscribe };
}
async function enter(user, waitMs = 2_000) {
  const table = open(user);
  await sim.advance(waitMs);
  return table;
}
const stored = async () => (await sim.settle(tables.get('t').snapshot())).context;
`;

const REFUSED_VIEWER = `
await enter('ann');
const bob = await enter('bob');
await enter('mallory', 70_000);
bob.close();
await sim.advance(40_000);
const { online, door } = await stored();
const result = [online, door];
`;

const ARRIVALS = `
await enter('ann', 25_000);
await enter('bob', 100);
await enter('cy', 100);
await enter('bob', 5_000);
const result = (await stored()).door;
`;

const RELOAD = `
await enter('ann');
const bob = await enter('bob', 25_000);
bob.close();
await sim.advance(1_500);
await enter('bob', 40_000);
const result = (await stored()).door;
`;

const POSSIBLE_EVENTS = `
const pages = [await enter('ann'), await enter('bob')];
await sim.settle(pages[0].ask({ type: 'deal' }));
await sim.advance(1_000);
const result = pages.map((page) => page.getSnapshot().can({ type: 'deal' }));
`;

const OUTDATED_RULE = `
const ann = await enter('ann');
const deal = () => tables.get('t').ask({ type: 'deal', by: 'ann' });
const late = ann.ask({ type: 'deal' }).catch(({ reason }) => reason);
await sim.settle(Promise.all([deal(), deal()]));
const result = [await sim.settle(late), (await stored()).deals];
`;

/**
 * Creates a room on n1, sends it `fill`, moves it to n2, and asks it `read`. `machineOf` is the code of a function
 * whose argument is true on n2.
 */
const deploy = (machineOf: string) => `
import { rooms } from 'chartmesh/sharding';
import { createSimulation } from 'chartmesh/testing';
import { assign, createMachine, setup } from 'xstate';
const on = {};
const machineOf = ${machineOf};
const onStart = ({ name, cluster }) =>
  void (on[name] = rooms(cluster, { name: 'games', machine: machineOf(name === 'n2') }));
const sim = createSimulation({ seed: 1, nodes: 2, onStart });
sim.start('n1');
await sim.advance(3_000);
await sim.settle(on.n1.create('g'));
await sim.settle(on.n1.get('g').ask({ type: 'fill' }));
sim.start('n2');
await sim.advance(3_000);
await sim.settle(sim.node('n1').cluster.stop());
await sim.advance(20_000);
const result = await sim.settle(on.n2.get('g').ask({ type: 'read' }));
`;

/** A room that stores the value of the expression `kept`, and answers with the expression `read`. */
const holding = (kept: string, read: string) =>
  deploy(`() => createMachine({
    context: {},
    on: {
      fill: { actions: assign({ kept: () => ${kept} }) },
      read: { actions: ({ context: { kept }, event }) => event.replyTo.send(${read}) },
    },
  })`);

/** Each name but `log` stands for an invocation of `load` without an id, which returns that name. */
const invoking = (before: string, after: string) =>
  deploy(`(isNew) => {
    const load = createMachine({
      context: ({ input }) => ({ input }),
      initial: 'loading',
      states: { loading: { after: { 15_000: 'loaded' } }, loaded: { type: 'final' } },
      output: ({ context }) => context.input,
    });
    const invocation = (name) => name === 'log'
      ? { src: 'log' }
      : { src: 'load', input: name, onDone: { actions: assign({ [name]: ({ event }) => event.output }) } };
    return setup({ actors: { load, log: createMachine({}) } }).createMachine({
      context: {},
      invoke: (isNew ? '${after}' : '${before}').split(' ').map(invocation),
      on: {
        fill: { actions: () => {} },
        read: { actions: ({ context, event }) => event.replyTo.send([context.deck, context.rules]) },
      },
    });
  }`);

describeRelease(OLD, 'a program with rooms, on today’s build and on release', () => {
  test.each([
    [
      'a viewer whose `viewer.joined` throws stays out, while the others stay or leave as usual',
      REFUSED_VIEWER,
      [['ann'], ['ann joined', 'bob joined', 'bob left']],
    ],
    [
      'viewers who arrive close together after a quiet time join once each, in order',
      ARRIVALS,
      ['ann joined', 'bob joined', 'cy joined'],
    ],
    [
      'a viewer who reloads the page after a quiet time neither leaves nor joins again',
      RELOAD,
      ['ann joined', 'bob joined'],
    ],
    ['a guard that reads `by` gives each viewer their own `can`', POSSIBLE_EVENTS, [true, false]],
    [
      'the rule `send` refuses an event if the room has changed since the page last saw it',
      OUTDATED_RULE,
      ['forbidden', 2],
    ],
  ])('%s', (_, program, expected) => {
    expect(resultsOf(OLD, TABLE + program)).toEqual([expected, expected]);
  });

  test.each([
    [
      'a history in which each of 12 contexts contains all earlier ones',
      'Array(12).fill().reduce((all, _, turn) => [...all, { turn, history: all }], [])',
      'kept.at(-1).history.length',
      11,
    ],
    ['990,000 numbers', 'Array(990_000).fill(1)', 'kept.length', 990_000],
    [
      'an error with over a million values in a custom field',
      "Object.assign(new Error('bad rows'), { rows: Array(1_000_001).fill(1) })",
      'kept.message',
      'bad rows',
    ],
    [
      'the same error twice, with over a million values in a custom field',
      "Array(2).fill(Object.assign(new Error('bad rows'), { rows: Array(1_000_001).fill(1) }))",
      'kept[1].message',
      'bad rows',
    ],
    [
      'an error with over 4 MB of binary data in a custom field',
      "Object.assign(new Error('bad upload'), { body: new Uint8Array(4_100_000) })",
      'kept.message',
      'bad upload',
    ],
  ])('a room moves in a deploy if its context holds %s', (_, kept, read, expected) => {
    expect(resultsOf(OLD, holding(kept, read))).toEqual([expected, expected]);
  });

  test.each([
    ['changes nothing', 'deck rules', 'deck rules'],
    ['appends another actor', 'deck rules', 'deck rules log'],
    ['removes the last actor', 'deck rules log', 'deck rules'],
    ['appends the same actor again', 'deck rules', 'deck rules map'],
  ])(
    'two invocations of one actor without ids get their own results after a deploy that %s',
    (_, before, after) => {
      const expected = ['deck', 'rules'];
      expect(resultsOf(OLD, invoking(before, after))).toEqual([expected, expected]);
    },
  );
});
