/** A program with child entities, resolutions, history notes and stored trace contexts. */
import { expect } from 'vitest';
import type { App, AppScene } from './app.ts';
import type { MixedCluster } from './mixed-cluster.ts';

export type WorkflowsApp = App<ReturnType<typeof workflowsProgram>>;

/**
 * A payment halts unless its process has called `accept`. An order runs the shipment whose key is
 * its input. Release 0.2.0 has no `runEntity`, so it can run only the payments.
 */
export async function workflowsProgram(scene: AppScene) {
  const { build, cluster, durable, machine, xstate } = scene;
  const dayMs = 86_400_000;
  let isAccepted = false;
  const charge = machine.step(async () => {
    if (!isAccepted) throw Object.assign(new Error('no answer'), { retryable: false });
  });
  const payment = xstate.setup({ actors: { charge } }).createMachine({
    initial: 'open',
    states: {
      open: { on: { charge: 'charging' } },
      charging: {
        invoke: { id: 'charge', src: 'charge', onDone: 'paid' },
        after: { [dayMs]: 'closed' },
        on: { close: 'closed' },
      },
      paid: { on: { close: 'closed' } },
      closed: { type: 'final' },
    },
  });
  const shipment = xstate.createMachine({
    initial: 'open',
    states: { open: { on: { deliver: 'ended', cancel: 'ended' } }, ended: { type: 'final' } },
    output: () => `ended on ${build}`,
  });
  const ship = machine.runEntity?.('shipments', { cancel: { type: 'cancel' } });
  const order = xstate
    .setup({
      types: {} as { context: { key: string; result?: unknown }; input: { key: string } },
      actors: { ship: ship ?? xstate.fromPromise(() => new Promise(() => {})) },
    })
    .createMachine({
      context: ({ input }) => input,
      initial: 'shipping',
      states: {
        shipping: {
          invoke: {
            id: 'ship',
            src: 'ship',
            input: ({ context }) => context,
            onDone: {
              target: 'ended',
              actions: xstate.assign({ result: ({ event }) => event.output }),
            },
            onError: {
              target: 'ended',
              actions: xstate.assign({ result: ({ event }) => Object(event.error).reason }),
            },
          },
          on: { cancel: 'ended' },
        },
        ended: { type: 'final' },
      },
      output: ({ context }) => context.result,
    });

  const history = { keepMs: dayMs };
  const payments = durable.defineKind({ name: 'payments', machine: payment, history });
  const shipments = durable.defineKind({ name: 'shipments', machine: shipment });
  const orders = durable.defineKind({ name: 'orders', machine: order });
  const served = {
    payments: durable.entities(cluster, payments),
    shipments: durable.entities(cluster, shipments),
    orders: durable.entities(cluster, orders),
  };
  await Promise.all(Object.values(served).map(({ started }) => started));
  const accept = () => {
    isAccepted = true;
  };
  return { ...served, accept };
}

/** Creates a payment, and waits until it has halted. */
export async function haltPayment({ call }: WorkflowsApp, key: string): Promise<void> {
  await call(async ({ payments }, id) => {
    const payment = await payments.create(id, undefined, { timeoutMs: 30_000 });
    await payment.ask({ type: 'charge' }, { timeoutMs: 30_000 });
  }, key);
  await expect.poll(() => paymentAt({ call }, key)).toMatchObject({ halted: expect.any(String) });
}

export function paymentAt({ call }: WorkflowsApp, key: string) {
  return call(({ payments }, id) => payments.get(id).snapshot(), key);
}

/** The stored envelope. It is an array of MessagePack, so its second byte is the format. */
export async function bodyOf(site: MixedCluster, kind: string, key: string): Promise<Buffer> {
  const [row] = await site.query(
    `select body from chartmesh_entity where kind = '${kind}' and key = '${key}'`,
  );
  return Buffer.from((row?.body ?? []) as Uint8Array);
}
