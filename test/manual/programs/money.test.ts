/**
 * An `explore` scenario for each machine of the manual and the examples that moves or counts money.
 * Where a machine is easy to get wrong, `explore` must also find the bug in a wrong version.
 */
import { describe, expect, test } from 'vitest';
import type { AnyEventObject, AnyStateMachine } from 'xstate';
import { blockOf } from '../../../harness/manual/blocks.ts';
import { defineKind } from '../../../src/durable/index.ts';
import type { StepArgs } from '../../../src/machine.ts';
import { type ExploreOptions, explore, type Play } from '../../../src/testing/index.ts';
import { load, machineIn, replaced, sourceOf } from './load-source.ts';

const DAY_MS = 86_400_000;
const GUARDED = /\{ guard: isDefiniteFailure, target: ('\w+') \}/;
const refusal = () => Object.assign(new Error('declined'), { retryable: false });
const violates = (invariant: string) => ({ reason: 'violation', invariant });

/** Whether the bank has accepted the charge, for each idempotency key. */
type Charges = Map<string, boolean>;
const taken = (charges: Charges) => [...charges.values()].filter(Boolean).length;

function bank(
  { key }: StepArgs<unknown>,
  { world, maybe }: Pick<Play<Charges>, 'world' | 'maybe'>,
) {
  if (!world.has(key)) world.set(key, !maybe('the card is declined'));
  if (!world.get(key)) throw refusal();
  return { receipt: 'r-1' };
}

/** A bank that accepts every charge, for the examples that have no `onError` for declined cards. */
function acceptingBank({ key }: StepArgs<unknown>, { world }: Pick<Play<Charges>, 'world'>) {
  world.set(key, true);
}

/**
 * Explores one payment by the step `charge`, which the machine starts by itself or on the event
 * `pay`.
 */
function payment(machine: AnyStateMachine, options: ExploreOptions, paid = 'paid') {
  const orders = defineKind({ name: 'orders', machine });
  const canBeDeclined = machine.events.some((type) => String(type).startsWith('xstate.error.'));
  return explore(
    {
      kinds: [orders],
      world: (): Charges => new Map(),
      steps: { charge: canBeDeclined ? bank : acceptingBank },
      start: ({ of, will }) => {
        will('Ann orders', () => of(orders).create('o-1', { cents: 100 }));
        if (!machine.events.includes('pay')) return;
        will('Ann pays', () => of(orders).get('o-1').ask({ type: 'pay' }));
      },
      atEnd: {
        'charged once if paid, and otherwise not': ({ world, state }) =>
          taken(world) === Number(state(orders, 'o-1')?.value === paid),
      },
    },
    options,
  );
}
const WRONG_PAYMENT = violates('charged once if paid, and otherwise not');

const tutorial = () => blockOf('docs/start/tutorial.md', '// order.ts');
const homePage = () => blockOf('docs/home.md', '// shop.ts');
const retryRecipe = () => blockOf('docs/recipes/retry.md', 'const machine');
const stepsPage = () => blockOf('docs/entities/steps.md', '// order.ts');

function fixedTutorial(): string {
  const diffs = [
    blockOf('docs/start/tutorial.md', '+import'),
    blockOf('docs/start/tutorial.md', '+        onError'),
  ];
  return diffs.reduce((text, diff) => {
    const [from = '', to = ''] = diff.split('\n').map((line) => line.slice(1));
    return replaced(text, from, to);
  }, tutorial());
}

async function nextOrder(edit = (text: string) => text) {
  const files = {
    'order.ts': edit(sourceOf('examples/next/lib/order.ts')),
    'bank.ts': sourceOf('examples/next/lib/bank.ts'),
  };
  return (await load(files)).orderKind.machine;
}

/**
 * Explores an order of examples/shop. With `isDeclined`, Ann's card is always declined, and the
 * scenario only tests whether the order still holds its seats.
 */
async function shop(
  options: ExploreOptions,
  { version = '', isDeclined = false, edit = (text: string) => text } = {},
) {
  const names = [`${version}kinds.ts`, `${version}order.ts`, 'kinds.ts', 'order.ts'];
  const files = [...names, 'show.ts', 'shipment.ts', 'extras.ts', 'report.ts', 'services.ts'].map(
    (name) => {
      const text = sourceOf(`examples/shop/${name}`);
      return [name, name === 'order.ts' ? edit(text) : text];
    },
  );
  const kinds = await load(Object.fromEntries(files));
  const orders: ReturnType<typeof kindOf> = kinds.orderKind;
  const shows: typeof orders = kinds.showKind;
  type Provider = { charges: Charges; isRefunded: boolean };
  const charge = ({ key }: StepArgs<unknown>, { world, maybe, will, of }: Play<Provider>) => {
    if (world.charges.has(key)) return;
    const ok = !isDeclined && !world.isRefunded && !maybe('the card is declined');
    world.charges.set(key, ok);
    const webhook = () => of(orders).get('o-1').post({ type: 'settled', ok }, { once: key });
    will(`the webhook for ${key}`, webhook);
  };
  const isPaid = (state?: { value: unknown }) => ['paid', 'closed'].includes(String(state?.value));
  return explore(
    {
      kinds: [orders, shows],
      world: (): Provider => ({ charges: new Map(), isRefunded: false }),
      steps: {
        [version ? 'chargeCard' : 'charge']: charge,
        remind: () => {},
        refund: (_: unknown, { world }: Play<Provider>) => {
          world.isRefunded = true;
        },
      },
      start: async ({ of, will, may }) => {
        const click = (type: string) => () => of(orders).get('o-1').ask({ type }, { once: type });
        await of(shows).create('gig', { capacity: 3, centsPerSeat: 500 });
        await of(orders).create('o-1', { id: 'o-1', customer: 'ann', show: 'gig', seats: 2 });
        will('Ann pays', click('pay'));
        if (isDeclined) return;
        may('Ann cancels', click('cancel'));
        may('Ann wants a refund', click('refund'));
      },
      always: {
        'an order that can be paid holds its seats': ({ state }) => {
          const order = state(orders, 'o-1');
          const isOpen = order?.matches(version ? 'unpaid' : 'awaitingPayment');
          return !isOpen || 'o-1' in (state(shows, 'gig')?.context.held ?? {});
        },
      },
      atEnd: {
        'the money is kept exactly if paid': ({ world, state }) =>
          (world.isRefunded ? 0 : taken(world.charges)) === Number(isPaid(state(orders, 'o-1'))),
        'the seats are sold exactly if paid': ({ state }) =>
          'o-1' in (state(shows, 'gig')?.context.sold ?? {}) === isPaid(state(orders, 'o-1')),
      },
    },
    options,
  );
}

function kindOf(machine: AnyStateMachine) {
  return defineKind({ name: 'entities', machine });
}

/**
 * Explores two payments of one order. The machine must accept only one of them, and end in the
 * state `last`.
 */
async function paidOnce(page: string, marker: string, options: ExploreOptions, last = 'paid') {
  const kind = kindOf(await machineIn(blockOf(page, marker)));
  return explore(
    {
      kinds: [kind],
      start: async ({ of, will }) => {
        await of(kind).create('e', { cents: 100 });
        const pay = { type: 'pay', cents: 100 };
        will('Ann pays', () => of(kind).get('e').post(pay));
        will('Bob pays', () => of(kind).get('e').ask(pay));
      },
      atEnd: {
        // Each transition raises the revision, so the revision also shows that `sold` was emitted
        // only once.
        'it is paid once': ({ state }) =>
          state(kind, 'e')?.value === last &&
          state(kind, 'e')?.revision === (last === 'paid' ? 2 : 3),
      },
    },
    options,
  );
}

/** Explores two payments, which the machine must add up in its context. */
function total(machine: AnyStateMachine, type: string, options: ExploreOptions, sum = 'cents') {
  const kind = kindOf(machine);
  return explore(
    {
      kinds: [kind],
      start: async ({ of, will }) => {
        await of(kind).create('e', {});
        for (const cents of [500, 70]) {
          will(`${cents} cents`, () =>
            of(kind)
              .get('e')
              .post({ type, cents, amount: cents }, { once: `${cents}` }),
          );
        }
      },
      atEnd: { 'each counts once': ({ state }) => state(kind, 'e')?.context[sum] === 570 },
    },
    options,
  );
}

const SCENARIOS: Record<string, (options: ExploreOptions) => Promise<unknown>> = {
  'the fixed tutorial': async (options) => payment(await machineIn(fixedTutorial()), options),
  'the home page': async (options) => payment(await machineIn(homePage()), options),
  'the retry recipe': async (options) => payment(await machineIn(retryRecipe()), options, 'done'),
  'the order of steps.md': async (options) => payment(await machineIn(stepsPage()), options),
  'the shop': (options) => shop(options),
  'the shop with a declined card': (options) => shop(options, { isDeclined: true }),
  'the second version of the shop': (options) => shop(options, { version: 'v2/' }),
  'the Next.js example': async (options) => payment(await nextOrder(), options),
  'the NestJS guide': async (options) =>
    payment(await machineIn(blockOf('docs/guides/nestjs.md', '// src/order.kind.ts')), options),
  'examples/entities/orders.ts': async (options) => {
    const program = sourceOf('examples/entities/orders.ts');
    const imports =
      "import { step } from 'chartmesh/machine';\nimport { setup } from 'xstate';\nconst DELIVERY_MS = 2_500;\n";
    const machine = await machineIn(
      imports + program.slice(program.indexOf('const order =')),
      'order',
    );
    return payment(machine, options, 'complete');
  },
  'the webhook recipe': async (options) =>
    total(await machineIn(blockOf('docs/recipes/webhook.md', 'const machine')), 'paid', options),
  'the README': (options) => paidOnce('README.md', '// shop.mjs', options, 'shipped'),
  'the recipe for own tables': (options) =>
    paidOnce('docs/recipes/own-tables.md', 'const machine', options),
  'the invoices of feeds.md': (options) =>
    paidOnce('docs/entities/feeds.md', '// order.ts', options),
  'examples/keyed-requests/tenants.ts': async (options) => {
    const program = sourceOf('examples/keyed-requests/tenants.ts').replace(
      /^import [^;]*\/sharding.*;$/gm,
      '',
    );
    return total(await machineIn(program, 'tenant'), 'deposit', options, 'balance');
  },
  'the approval recipe': async (options) => {
    const kind = kindOf(await machineIn(blockOf('docs/recipes/approval.md', 'const machine')));
    return explore(
      {
        kinds: [kind],
        start: async ({ of, will }) => {
          await of(kind).create('e', { author: 'ann', withinMs: DAY_MS });
          const approve = { type: 'approve', user: 'ann' };
          will('Ann approves', () => of(kind).get('e').ask(approve));
        },
        atEnd: { 'no self-approval': ({ state }) => state(kind, 'e')?.value === 'expired' },
      },
      options,
    );
  },
  'the Kubernetes example': async (options) =>
    total(await machineIn(sourceOf('examples/kubernetes/shop.mjs'), 'order'), 'pay', options),
  'examples/entities/subscriptions.ts': async (options) => {
    const kind = kindOf(
      await machineIn(sourceOf('examples/entities/subscriptions.ts'), 'subscription'),
    );
    return explore(
      {
        kinds: [kind],
        world: () => new Set<string>(),
        steps: {
          pay: ({ key }: StepArgs<unknown>, { world }: Play<Set<string>>) => world.add(key),
        },
        start: ({ of }) => of(kind).create('e'),
        always: { 'one charge in the first month': ({ world }) => world.size <= 1 },
        forMs: 29 * DAY_MS,
      },
      options,
    );
  },
  'the deferred webhook of events.md': async (options) => {
    const kind = kindOf(await machineIn(blockOf('docs/entities/events.md', '// payment.ts')));
    const charge = ({ key }: StepArgs<unknown>, { will, of }: Play<undefined>) =>
      will('the webhook', () => of(kind).get('e').post({ type: 'settled' }, { once: key }));
    return explore(
      {
        kinds: [kind],
        steps: { charge },
        start: ({ of }) => of(kind).create('e'),
        atEnd: { 'it is paid': ({ state }) => state(kind, 'e')?.value === 'paid' },
      },
      options,
    );
  },
  'the saga recipe': async (options) => {
    const kind = kindOf(await machineIn(blockOf('docs/recipes/saga.md', 'const machine')));
    type Args = StepArgs<{ what: string }>;
    type Bookings = Map<string, boolean>;
    const book = ({ input: { what } }: Args, { world, maybe }: Play<Bookings>) => {
      if (!world.has(what)) world.set(what, !maybe(`no ${what} is free`));
      if (!world.get(what)) throw refusal();
    };
    const undo = ({ input }: Args, { world }: Play<Bookings>) => void world.set(input.what, false);
    return explore(
      {
        kinds: [kind],
        world: (): Bookings => new Map(),
        steps: { book, undo },
        start: async ({ of, may }) => {
          await of(kind).create('e', { trip: 't' });
          may('Ann cancels', () => of(kind).deliver('e', { type: 'cancel' }));
        },
        atEnd: {
          'both or nothing': ({ world, state }) =>
            taken(world) === (state(kind, 'e')?.value === 'booked' ? 2 : 0),
        },
      },
      options,
    );
  },
  'the agent example': async (options) => {
    const names = ['chat.ts', 'steps.ts', 'messages.ts'];
    const files = Object.fromEntries(
      names.map((name) => [name, sourceOf(`examples/agent/${name}`)]),
    );
    // The steps have fakes here, so the AI SDK is not needed.
    const loaded = await load({ ...files, 'services.ts': 'export const services = {};' });
    const kind: ReturnType<typeof kindOf> = loaded.chatKind;
    type World = { refunds: Set<string>; result?: string };
    const refund = { toolCallId: 'c', toolName: 'refund', needsApproval: true };
    const steps = {
      saveQuestion: () => {},
      think: ({ input }: StepArgs<{ position: number }>) => (input.position === 1 ? [refund] : []),
      saveDraft: () => [],
      tool: ({ key }: StepArgs<unknown>, { world }: Play<World>) => {
        world.refunds.add(key);
      },
      closeCalls: (
        { input }: StepArgs<{ calls: { outcome: string }[] }>,
        { world }: Play<World>,
      ) => {
        world.result ??= input.calls[0]?.outcome ?? '';
      },
    };
    return explore(
      {
        kinds: [kind],
        world: (): World => ({ refunds: new Set() }),
        steps,
        start: async ({ of, may }) => {
          const ask = (event: AnyEventObject) => of(kind).get('e').ask(event);
          const click = (type: string) => () => ask({ type, turn: 1, position: 1, draft: '' });
          await ask({ type: 'say', text: 'A refund, please' });
          may('Ann approves', click('approve'));
          may('Ann stops', click('stop'));
        },
        atEnd: {
          'one refund if the model is told so, and otherwise none': ({ world }) =>
            world.refunds.size === Number(world.result === 'The call has succeeded.'),
        },
      },
      options,
    );
  },
};

describe.each(Object.keys(SCENARIOS))('the machine of %s', { timeout: 900_000 }, (name) => {
  test('keeps its invariants when `explore` injects two faults and makes two choices', async () => {
    expect(await SCENARIOS[name]?.({ faults: 2, choices: 2 })).toMatchObject({ fallback: null });
  });

  test('keeps its invariants under one fault in the full simulation, without pruning', () =>
    expect(SCENARIOS[name]?.({ prune: false })).resolves.toHaveProperty('runs'));
});

describe.each([true, false])('with `prune: %s`, `explore` finds the bug in', (prune) => {
  const twoFaults = { timeout: 900_000 };

  test('an order that is cancelled after any error of its charge, even if the money was taken', async () => {
    await expect(payment(await machineIn(tutorial()), { prune })).rejects.toMatchObject(
      WRONG_PAYMENT,
    );
  });

  test('an order that is reopened after any error of its charge, even if the money was taken', async () => {
    const machine = await nextOrder((text) => replaced(text, GUARDED, '$1'));
    await expect(payment(machine, { prune })).rejects.toMatchObject(WRONG_PAYMENT);
  });

  test('an order that is declined after any error of its charge, even if the money was taken', async () => {
    const machine = await machineIn(replaced(stepsPage(), GUARDED, '$1'));
    await expect(payment(machine, { prune })).rejects.toMatchObject(WRONG_PAYMENT);
  });

  test('a guard that mistakes an interrupted attempt for a declined card', twoFaults, async () => {
    const guard = 'guard: ({ event }) => event.error.retryable === false';
    // A crash makes a step fail for good only from its tenth attempt on. With eight retries, an
    // outage uses nine attempts, and an operator's `retry` starts the tenth.
    const order = replaced(stepsPage(), 'retries: 5', 'retries: 8');
    const machine = await machineIn(replaced(order, 'guard: isDefiniteFailure', guard));
    await expect(payment(machine, { prune, faults: 2 })).rejects.toMatchObject(WRONG_PAYMENT);
  });

  test('a payment deadline that restarts with each declined card', twoFaults, async () => {
    const edit = (text: string) =>
      replaced(text, /payWithin: \(\{.*/, 'payWithin: 15 * MINUTE_MS,');
    await expect(shop({ prune, faults: 2 }, { isDeclined: true, edit })).rejects.toMatchObject({
      ...violates('an order that can be paid holds its seats'),
      message: expect.stringMatching(/min.*settled -> awaitingPayment.*gig: release/s),
    });
  });
});
