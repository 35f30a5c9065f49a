/**
 * The types of child entities, of `resolve` and of late replies. Each marked line must not compile,
 * and all others must. Nothing here runs.
 */
import { Cluster } from 'chartmesh';
import { defineKind, entities } from 'chartmesh/durable';
import { now, type ReplyTo, reply, runEntity, scheduledAt, step } from 'chartmesh/machine';
import { assign, setup, spawnChild } from 'xstate';

const parcel = setup({
  types: {
    input: {} as { sku: string },
    output: {} as { isDelivered: boolean },
    events: {} as { type: 'cancel'; reason: string; replyTo?: ReplyTo<boolean> },
  },
}).createMachine({ output: { isDelivered: true } });
const parcelKind = defineKind({ name: 'parcels', machine: parcel, requireNames: true });

const ship = runEntity<typeof parcelKind>('parcels', { cancel: { type: 'cancel', reason: 'x' } });
runEntity<typeof parcelKind>('parcels', { cancel: null });
// @ts-expect-error the kind has another name
runEntity<typeof parcelKind>('parcel', { cancel: null });
// @ts-expect-error the child has no such event
runEntity<typeof parcelKind>('parcels', { cancel: { type: 'stop' } });
// @ts-expect-error the event needs a reason
runEntity<typeof parcelKind>('parcels', { cancel: { type: 'cancel' } });
// @ts-expect-error `cancel` is required
runEntity<typeof parcelKind>('parcels', {});

const charge = step(async ({ input }: { input: number }) => ({ receipt: `r-${input}` }));
const inner = setup({ actors: { label: step(async () => 7) } }).createMachine({});
const order = setup({
  types: {
    context: {} as {
      at: number;
      asker?: ReplyTo<{ state: 'paid' | 'open'; ids: number[] }> | undefined;
    },
    events: {} as { type: 'cancel'; replyTo?: ReplyTo<boolean> } | { type: 'note'; text: string },
  },
  actors: { ship, charge, inner },
  guards: { isLate: ({ context }) => now() > context.at },
  actions: {
    date: assign({ at: ({ self }) => scheduledAt(self) }),
    answer: reply(
      ({ context }) => context.asker,
      ({ context }) => ({ state: 'paid', ids: [context.at] }),
    ),
    wrong: reply(
      ({ context }) => context.asker,
      // @ts-expect-error the caller expects another reply
      ({ context }) => ({ state: 'lost', ids: [context.at] }),
    ),
  },
});

order.createStateConfig({
  entry: spawnChild('ship', { input: { key: 'p-1', input: { sku: 'tea' } } }),
  invoke: {
    src: 'ship',
    input: { input: { sku: 'tea' } },
    onDone: { guard: ({ event }) => event.output.isDelivered },
  },
});
// @ts-expect-error the child needs an input
order.createStateConfig({ invoke: { src: 'ship', input: { key: 'p-1' } } });
// @ts-expect-error the child takes a string
order.createStateConfig({ invoke: { src: 'ship', input: { input: { sku: 1 } } } });

const machine = order.createMachine({ context: { at: 0 } });
const orders = entities(Cluster, defineKind({ name: 'orders', machine }));

orders.resolve('o', 'charge', { output: { receipt: 'r' } }, { by: 'ada' });
orders.resolve('o', 'charge', { error: 'no such payment' });
orders.resolve('o', 'ship', { output: { isDelivered: false } });
orders.resolve('o', 'label', { output: 7 });
orders.resolve('o', 'inner/label', { output: 7 });
orders.resolve('o', 'tool-2', { output: 7 });
orders.resolve('o', 'call_7', { error: 'no' });
orders.resolve('o', `tool-${now()}`, { output: 7 });
orders.resolve('o', 'ann' as string, { output: 7 });
const mailer = setup({ actors: { 'send-mail': step(async () => 7) } }).createMachine({});
const mails = entities(Cluster, defineKind({ name: 'mails', machine: mailer }));
mails.resolve('m', 'send-mail', { output: 7 });
// @ts-expect-error a name that looks like an id keeps its output
mails.resolve('m', 'send-mail', { output: 'sent' });
// @ts-expect-error the machine has no such step
orders.resolve('o', 'charg', { error: 'no' });
// @ts-expect-error the step has another output
orders.resolve('o', 'charge', { output: 'r' });
// @ts-expect-error a step has one outcome
orders.resolve('o', 'charge', { output: { receipt: 'r' }, error: 'no' });

orders.retry('o', { event: { type: 'cancel' }, by: 'ada' });
// @ts-expect-error the event needs a text
orders.retry('o', { event: { type: 'note' } });

orders.create('o', undefined, { wait: false, ifExists: 'replaceFinished' });
// @ts-expect-error no such value
orders.create('o', undefined, { ifExists: 'replace' });
