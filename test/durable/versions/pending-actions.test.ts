/** A crash leaves inline actions pending, and the next process has another build or other code. */
import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { Deploy, kindOf } from './deploy.ts';

/** Evaluates the transitions of a state from source code, as a build tool would have left it. */
function orderOf(on: string, log: (text: string) => void, actions = {}) {
  const scope = {
    log,
    a: () => log('a'),
    b: () => log('b'),
    charge: () => log('charge'),
    refund: () => log('refund'),
    notify: (whom: string) => () => log(whom),
    bank_1: { charge: () => log('charge') },
    t: log,
  };
  const transitions = new Function(...Object.keys(scope), `return {${on}}`)(
    ...Object.values(scope),
  );
  const states = { open: { on: { ...transitions } } };
  const config = { id: 'order', initial: 'open', on: { look: { actions: 'look' } }, states };
  return kindOf('orders', createMachine(config, { actions: { look: () => {}, ...actions } }));
}

/** The first process dies in the first action of `pay`. */
async function crashed(on: string): Promise<Deploy> {
  const deploy = new Deploy();
  await deploy.serve(orderOf(on, () => deploy.kill()));
  deploy.of('orders').get('o-1').send({ type: 'pay' });
  await deploy.sim.advance(100);
  return deploy;
}

async function outcomeOf(before: string, after: string) {
  const deploy = await crashed(before);
  const ran: string[] = [];
  const kind = orderOf(after, (text) => ran.push(text));
  const { findings, warnings } = await deploy.check(kind);
  await deploy.serve(kind);
  const isUnreadable = await deploy.sim.settle(deploy.isUnreadable('orders', 'o-1'));
  expect(isUnreadable).toBe(findings.length > 0);
  const says = [...findings, ...warnings].map(({ text }) => /which (.*)/.exec(text)?.[1]);
  return { ran, says: [...new Set(says)] };
}

const pay = (...actions: readonly string[]) => `pay: { actions: [${actions.join()}] }`;
const GONE = 'is gone';
const AMBIGUOUS = 'cannot be told apart from the other inline actions of its state';
const BY_POSITION = 'only its position identifies';

test.each([
  ['other whitespace', pay('() => { charge(); }'), pay('()=>{charge()}'), ['charge']],
  ['CommonJS', pay('() => (0, bank_1.charge)()'), pay('() => charge()'), ['charge']],
  [
    'a minifier',
    pay("({ event }) => log('got ' + event.type)", "() => log('sent')"),
    pay(`({event:e})=>t(\`got \${e.type}\`)`, '()=>t("sent")'),
    ['got pay', 'sent'],
  ],
  [
    'a new action before it',
    pay('() => charge()'),
    pay("() => log('new')", '() => charge()'),
    ['charge'],
  ],
  [
    'a swap of different actions',
    pay("() => log('one')", "() => log('two')"),
    pay("() => log('two')", "() => log('one')"),
    ['one', 'two'],
  ],
  [
    'a swap of transitions with the same source code',
    `${pay("notify('paid')")}, cancel: { actions: notify('cancelled') }`,
    `cancel: { actions: notify('cancelled') }, ${pay("notify('paid')")}`,
    ['paid'],
  ],
])('a pending inline action is found after %s', async (_, before, after, ran) => {
  expect(await outcomeOf(before, after)).toEqual({ ran, says: [] });
});

test.each([
  ['it calls another function', pay('() => charge()'), pay('() => refund()'), GONE],
  ['it has another string', pay("() => log('one')"), pay('()=>t("two")'), GONE],
  [
    'only another event has the same source code',
    `${pay("notify('paid')")}, cancel: { actions: notify('cancelled') }`,
    "cancel: { actions: notify('cancelled') }",
    GONE,
  ],
  [
    'another event has the same source code at its position',
    pay("notify('paid')"),
    "cancel: { actions: notify('cancelled') }",
    AMBIGUOUS,
  ],
  [
    'a minifier has made two actions alike',
    pay('() => charge()', '() => refund()'),
    pay('()=>b()', '()=>a()'),
    AMBIGUOUS,
  ],
  [
    'one of two with the same source code is removed',
    pay("notify('ann')", "notify('bob')"),
    pay("notify('bob')"),
    AMBIGUOUS,
  ],
])(
  'a pending inline action is not replaced by a wrong one, and its entity is unreadable, if %s',
  async (_, before, after, says) => {
    expect(await outcomeOf(before, after)).toEqual({ ran: [], says: [says] });
  },
);

test.each([
  ['minified code without strings or properties', pay('() => charge()'), pay('()=>a()'), ['a']],
  [
    'actions with the same source code',
    pay("notify('ann')", "notify('bob')"),
    pay("'look'", "notify('ann')", "notify('bob')"),
    ['ann', 'bob'],
  ],
])(
  '`check` warns that only its position identifies a pending action in %s',
  async (_, before, after, ran) => {
    expect(await outcomeOf(before, after)).toEqual({ ran, says: [BY_POSITION] });
  },
);

test('a named action that has the name reported by `check` runs in place of a pending inline action that has changed', async () => {
  const deploy = await crashed(pay('() => charge()'));
  const ran: string[] = [];
  const log = (text: string) => ran.push(text);
  const { findings } = await deploy.check(orderOf(pay('() => refund()'), log));
  const kept = { [findings[0]?.name ?? '']: () => log('kept') };
  await deploy.serve(orderOf(pay('() => refund()'), log, kept));
  await deploy.sim.settle(deploy.tell('orders', 'o-1', ['look']));
  expect(ran).toEqual(['kept']);
});
