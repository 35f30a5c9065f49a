/** `repair` as a program calls it. The tests of the command cover the content of plans. */
import { expect, test } from 'vitest';
import { assign, fromPromise, setup } from 'xstate';
import { RepairError, type RepairPlan } from '../../src/durable/index.ts';
import { EntityNodes } from './entities/entity-nodes.ts';

/** The bill `b` has halted on its currency. With `readsEvent` its input cannot be recomputed. */
async function haltedBill(readsEvent = false) {
  const charged: unknown[] = [];
  const charge = fromPromise<void, { currency: string }>(async ({ input }) => {
    if (input.currency !== 'EUR') throw new Error('unknown currency at http://a:pw@bank');
    charged.push(input);
  });
  const machine = setup({ actors: { charge } }).createMachine({
    context: { currency: 'Euro', cents: 0n },
    initial: 'open',
    states: {
      open: { on: { pay: 'charging', look: { actions: assign({}) } } },
      charging: {
        invoke: {
          src: 'charge',
          input: (args) => ({
            currency: readsEvent ? args.event.currency : args.context.currency,
          }),
          onDone: 'paid',
        },
      },
      paid: {},
    },
  });
  const site = await EntityNodes.start(
    ({ name }) => (name === 'n1' ? [{ name: 'bills', machine }] : []),
    2,
  );
  await site.outcome(site.get('bills', 'b').ask({ type: 'pay', currency: 'Euro' }));
  await site.sim.advance(100);
  const bills = site.of('bills', 'n2');
  const repair = (...call: Parameters<typeof bills.repair>) => site.outcome(bills.repair(...call));
  return { site, repair, charged };
}

test('a repair changes the context, and the entity continues', async () => {
  const { site, repair, charged } = await haltedBill();
  expect(await repair('b', { currency: 'EUR', cents: 5n })).toMatchObject({
    applied: true,
    plan: { invocations: [{ name: 'charge', value: { currency: 'EUR' }, doubt: null }] },
  });
  await site.sim.advance(100);
  expect(charged).toEqual([{ currency: 'EUR' }]);
  expect(await site.context('bills', 'b')).toEqual({ currency: 'EUR', cents: 5n });
});

test('a repair that `confirm` declines returns its plan, and changes nothing', async () => {
  const { site, repair } = await haltedBill();
  const shown: RepairPlan[] = [];
  const confirm = (plan: RepairPlan) => shown.push(plan) < 0;
  expect(await repair('b', { currency: 'EUR' }, { confirm })).toEqual({
    applied: false,
    plan: shown[0],
  });
  expect(shown[0]?.differences[0]).toEqual({ path: 'context.currency', from: 'Euro', to: 'EUR' });
  expect(await site.context('bills', 'b')).toMatchObject({ currency: 'Euro' });
});

test('the stored error of a halt hides the password in a URL', async () => {
  const { site } = await haltedBill();
  expect(await site.outcome(site.get('bills', 'b').snapshot())).toMatchObject({
    halted: 'unknown currency at http://a:[hidden]@bank',
  });
});

test('a plan hides the secrets in the message of an error, unless they are revealed', async () => {
  const { repair } = await haltedBill();
  const changes = { lastError: { message: 'refused password=hunter22' } };
  const plan = async (reveal: boolean) => repair('b', changes, { reveal, confirm: () => false });
  expect(await plan(false)).toMatchObject({
    plan: { differences: [{ to: { message: 'refused password=[hidden]' } }] },
  });
  expect(await plan(true)).toMatchObject({ plan: { differences: [{ to: changes.lastError }] } });
});

test('the placeholder of a hidden value is refused as a new value', async () => {
  const { site, repair } = await haltedBill();
  const refusal = await repair('b', { currency: 'EUR', cards: [{ token: '[hidden]' }] });
  expect(String(refusal)).toContain('[hidden] is the placeholder for a hidden value');
  expect(await site.context('bills', 'b')).toEqual({ currency: 'Euro', cents: 0n });
});

test('`repair` is refused if it cannot recompute the input of an invocation, until `inputs` provides it', async () => {
  const { site, repair, charged } = await haltedBill(true);
  const refusal = await repair('b', { currency: 'EUR' });
  expect(refusal).toBeInstanceOf(RepairError);
  expect(refusal).toMatchObject({
    reason: 'undecided',
    plan: { invocations: [{ name: 'charge', doubt: 'event' }] },
  });
  const fixed = { currency: 'EUR' };
  expect(await repair('b', fixed, { inputs: { pay: fixed } })).toMatchObject({
    reason: 'unknown_invocation',
  });
  expect(await repair('b', fixed, { inputs: { charge: fixed } })).toMatchObject({ applied: true });
  await site.sim.advance(100);
  expect(charged).toEqual([fixed]);
});

test('only a halted entity can be repaired', async () => {
  const { site, repair } = await haltedBill();
  await site.outcome(site.get('bills', 'fine').ask({ type: 'look' }));
  expect(await repair('fine', { cents: 1n })).toMatchObject({ reason: 'not_halted' });
  expect(await repair('none', { cents: 1n })).toMatchObject({ reason: 'not_found' });
});

test.each([
  [[], {}, 'the changes must be an object'],
  [{}, { newKeys: 'charge' }, 'newKeys must be a list of names'],
  [{}, { confirm: false }, 'confirm must be a function'],
  [{}, { input: {} }, 'inputs'],
])('`repair` refuses the changes %j with the options %j', async (changes, options, message) => {
  const { repair } = await haltedBill();
  expect(await repair('b', changes as Record<string, unknown>, options as object)).toMatchObject({
    code: 'INVALID_ENTITY_OPTION',
    message: expect.stringContaining(message),
  });
});
