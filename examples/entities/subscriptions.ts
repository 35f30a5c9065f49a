// Tests a service over a year, in some seconds: a subscriber pays every thirty days. Each time the
// store loses a reply, and the node that asks the bank dies. The bank still takes the money once a
// month.
import { defineKind, entities, invocationKey } from 'chartmesh/durable';
import { createSimulation, type SimulatedNode } from 'chartmesh/testing';
import { type AnyActorRef, fromPromise, setup } from 'xstate';

const DAY_MS = 86_400_000;

/** The times of payments by their keys: the bank takes the money for each key once. */
const payments = new Map<string | undefined, number>();
/** The node that made each request. */
const requests: string[] = [];

const bankOf = ({ name, clock }: SimulatedNode) =>
  fromPromise(async ({ self }: { readonly self: AnyActorRef }) => {
    requests.push(name);
    const key = invocationKey(self);
    if (!payments.has(key)) payments.set(key, clock.wallNow());
    // The bank answers after a second.
    await new Promise<void>((resolve) => void clock.setTimeout(resolve, 1_000));
  });

const subscription = setup({
  delays: { month: 30 * DAY_MS },
  actors: { pay: fromPromise(async () => {}) },
}).createMachine({
  initial: 'paying',
  states: {
    paying: { invoke: { id: 'pay', src: 'pay', onDone: 'paid' } },
    paid: { after: { month: 'paying' } },
  },
});

const subscriptionKind = defineKind({ name: 'subscriptions', machine: subscription });

const sim = createSimulation({
  seed: Number(process.env.SEED ?? 1),
  onStart: (node) => {
    entities(node.cluster, subscriptionKind.provide({ actors: { pay: bankOf(node) } }));
  },
});
const subscriptions = () =>
  entities<typeof subscriptionKind>(sim.node('n1').cluster, { name: 'subscriptions' });
sim.start();
await sim.settle(subscriptions().create('ann'));

for (let month = 1; month <= 12; month += 1) {
  await sim.skip(30 * DAY_MS - 120_000);
  const { length } = requests;
  sim.store.loseReply();
  await sim.until(() => requests.length > length, { withinMs: 180_000 });
  sim.kill(requests.at(-1) ?? '');
  await sim.advance(60_000);
  sim.start();
}
const state = await sim.settle(subscriptions().get('ann').snapshot());
await sim.dispose();

console.log(`ann is ${state?.value}`);
console.log(`the bank was asked ${requests.length} times`);
console.log(`it has taken the money ${payments.size} times`);
const times = [...payments.values()];
const gaps = times.slice(1).map((time, at) => Math.round((time - (times[at] ?? 0)) / DAY_MS));
console.log(`days between two payments: ${[...new Set(gaps)].join()}`);
