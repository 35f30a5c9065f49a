/** An application for the tests of the console: orders that run charges and shipments. */
import { assign, setup } from 'xstate';
import { defineKind, entities, memoryStore } from '../../src/durable/index.ts';
import { createCluster, type StoreClusterConfig } from '../../src/index.ts';
import { runEntity, step } from '../../src/machine.ts';
import { freePort } from '../support/free-port.ts';
import { until } from '../support/until.ts';

const DAY_MS = 86_400_000;
const history = { keepMs: DAY_MS };

export const FRAUD_ERROR = 'the fraud check answered 503';
/** Each is the value of a secret field somewhere in an entity, or part of an error. */
export const SECRETS = ['hunter2-secret', 'gate-4711', 'tok_visa_4242', 'sk_live_abc123'] as const;
const [PASSWORD, GATE_CODE, CARD_TOKEN, API_KEY] = SECRETS;

interface ChargeInput {
  readonly cents: number;
  readonly provider: 'up' | 'down' | 'declines' | 'leaks';
  readonly cardToken: string;
}

interface OrderInput {
  readonly customer: string;
  readonly lines: readonly { sku: string; quantity: number; cents: number; isGift: boolean }[];
  readonly address: { street: string; zip: string; city: string; gateCode: string };
  readonly password: string;
  readonly provider: ChargeInput['provider'];
}

type Paid = { readonly isPaid: boolean; readonly reason?: string };

function kindsOf(outage: { isOn: boolean }) {
  const capture = step<Paid, ChargeInput>(
    async ({ input: { provider }, attempt }) => {
      if (outage.isOn && provider === 'down') throw new Error(FRAUD_ERROR);
      if (provider === 'leaks' && attempt === 1)
        throw new Error(`401 for ${API_KEY}, gateCode=${GATE_CODE}`);
      return provider === 'declines'
        ? { isPaid: false, reason: 'insufficient funds' }
        : { isPaid: true };
    },
    { retries: 0 },
  );
  const charge = setup({
    types: {
      input: {} as ChargeInput,
      context: {} as ChargeInput & { result?: Paid },
      output: {} as Paid,
    },
    actors: { capture },
    actions: { keep: assign({ result: (_, result: Paid) => result }) },
  }).createMachine({
    id: 'charge',
    context: ({ input }) => input,
    initial: 'capturing',
    states: {
      capturing: {
        invoke: {
          id: 'capture',
          src: 'capture',
          input: ({ context }) => context,
          onDone: {
            target: 'settled',
            actions: { type: 'keep', params: ({ event }) => event.output },
          },
        },
        on: { cancel: 'voided' },
      },
      settled: { type: 'final' },
      voided: { type: 'final' },
    },
    output: ({ context }): Paid => context.result ?? { isPaid: false },
  });
  const charges = defineKind({ name: 'charges', machine: charge, history });

  const shipment = setup({}).createMachine({
    id: 'shipment',
    initial: 'packing',
    states: {
      packing: { on: { dispatch: 'inTransit', cancel: 'closed' } },
      inTransit: { on: { deliver: 'closed', scan: {} } },
      closed: { type: 'final' },
    },
  });
  const shipments = defineKind({ name: 'shipments', machine: shipment, history });

  const cancel = { type: 'cancel' } as const;
  const order = setup({
    types: { input: {} as OrderInput, context: {} as OrderInput & { cents: number } },
    actors: {
      reserveStock: step(async () => ({ warehouse: 'Leipzig' })),
      charge: runEntity<typeof charges>('charges', { cancel }),
      ship: runEntity<typeof shipments>('shipments', { cancel }),
    },
    guards: { isPaid: (_, { isPaid }: Paid) => isPaid },
  }).createMachine({
    id: 'order',
    context: ({ input }) => ({
      ...input,
      cents: input.lines.reduce((sum, { cents, quantity }) => sum + cents * quantity, 0),
    }),
    initial: 'reserving',
    states: {
      reserving: { invoke: { id: 'reserve', src: 'reserveStock', onDone: 'payment' } },
      payment: {
        initial: 'open',
        on: { cancel: 'cancelled' },
        after: { [7 * DAY_MS]: 'cancelled' },
        states: {
          open: { on: { pay: 'charging' } },
          charging: {
            invoke: {
              id: 'charge',
              src: 'charge',
              input: ({ context: { cents, provider } }) => ({
                input: { cents, provider, cardToken: CARD_TOKEN },
              }),
              onDone: [
                {
                  guard: { type: 'isPaid', params: ({ event }) => event.output },
                  target: '#order.shipping',
                },
                { target: 'declined' },
              ],
            },
          },
          declined: { on: { pay: 'charging' } },
        },
      },
      shipping: {
        invoke: { id: 'ship', src: 'ship', input: {}, onDone: 'delivered' },
        on: { cancel: 'cancelled' },
      },
      delivered: { type: 'final' },
      cancelled: { type: 'final' },
    },
  });
  const orders = defineKind({
    name: 'orders',
    machine: order,
    history,
    feeds: ['invoices'],
    index: { customer: ({ context }) => context.customer },
    sort: { total: { by: ({ context }) => context.cents } },
  });
  return { orders, charges, shipments };
}

export type TeaShop = Awaited<ReturnType<typeof openTeaShop>>;

/** Starts a node. The caller stops its `cluster`. */
export async function openTeaShop(config: Partial<StoreClusterConfig> = {}) {
  const outage = { isOn: true };
  const kinds = kindsOf(outage);
  const cluster = createCluster();
  const quiet = { debug() {}, info() {}, warn() {}, error() {} };
  await cluster.start({
    ...{ nodeName: 'shop', host: '127.0.0.1', port: await freePort(), logger: quiet },
    ...{ store: memoryStore(), secretNames: ['gateCode'], ...config },
  });
  const orders = entities(cluster, kinds.orders);
  const charges = entities(cluster, kinds.charges);
  const shipments = entities(cluster, kinds.shipments);
  await Promise.all([orders.started, charges.started, shipments.started]);
  const eventually = (test: () => Promise<unknown>) =>
    until(async () => !!(await test()), { everyMs: 10 });
  const reaches = (key: string, state: string) =>
    eventually(async () =>
      JSON.stringify((await orders.get(key).snapshot())?.value).includes(state),
    );

  /** Creates an order, which then waits for its payment. */
  async function place(key: string, input: Partial<OrderInput> = {}) {
    await orders.create(key, {
      customer: 'grace',
      lines: [
        { sku: 'sencha-250', quantity: 3, cents: 1_290, isGift: false },
        { sku: 'kyusu-pot', quantity: 1, cents: 4_900, isGift: true },
      ],
      address: { street: 'Torstraße 14', zip: '10119', city: 'Berlin', gateCode: GATE_CODE },
      password: PASSWORD,
      provider: 'up',
      ...input,
    });
    await reaches(key, 'open');
    return orders.get(key);
  }

  /** The key of the child entity that an order waits for. */
  async function childOf(key: string): Promise<string> {
    const awaited = (await orders.get(key).snapshot())?.questions?.[0]?.entity ?? '';
    return awaited.slice(awaited.indexOf('/') + 1);
  }

  /** Creates an order whose charge halts, and resolves to the key of that charge. */
  async function block(key: string, input: Partial<OrderInput> = {}): Promise<string> {
    const order = await place(key, { provider: 'down', ...input });
    await order.ask({ type: 'pay', cardToken: CARD_TOKEN }, { by: input.customer });
    const charge = await childOf(key);
    await eventually(async () => (await charges.get(charge).snapshot())?.halted);
    return charge;
  }

  /** Creates charges without an order, which halt. */
  async function haltCharges(keys: readonly string[], provider: ChargeInput['provider'] = 'down') {
    const before = await charges.count({ status: 'halted' });
    const input = { cents: 990, provider, cardToken: CARD_TOKEN };
    await Promise.all(keys.map((key) => charges.create(key, input)));
    await eventually(
      async () => (await charges.count({ status: 'halted' })) >= before + keys.length,
    );
  }

  /** Posts an event that the order refuses. */
  async function misdeliver(key: string, by = 'warehouse') {
    const before = (await orders.deadLetters()).length;
    await orders.get(key).post({ type: 'packed', parcel: 'DHL 0034', gateCode: GATE_CODE }, { by });
    await eventually(async () => (await orders.deadLetters()).length > before);
  }

  const helpers = { place, block, haltCharges, misdeliver, childOf, reaches };
  return { cluster, outage, orders, charges, shipments, ...helpers };
}
