/** The step outputs that a halted entity keeps, and reopened entities, after `kill -9`. */
import { expect, test } from 'vitest';
import type { App, AppScene } from './app.ts';
import type { Build, StartedMember } from './member.ts';
import { describeStores, type MixedCluster } from './mixed-cluster.ts';
import { describeDeploys } from './release.ts';
import { bodyOf } from './workflows.ts';

/** With `hasBug`, an order throws on its charge, and its label waits for `print`. */
function program({ cluster, durable, machine, xstate, build, record }: AppScene, hasBug = false) {
  let print = () => {};
  const printed = new Promise<void>((resolve) => {
    print = resolve;
  });
  const call = machine.step<string, string>(async ({ input, key }) => {
    record(input, key);
    if (input === 'label' && hasBug) await printed;
    return `${input} of ${hasBug ? 'the buggy process' : build}`;
  });
  const setup = xstate.setup({
    types: { context: {} as Record<string, string> },
    actors: { call },
    actions: {
      keep: xstate.assign((_, outputs: Record<string, string>) => {
        if (hasBug) throw new Error('a bug in onDone');
        return outputs;
      }),
    },
  });
  const regionOf = (name: string) =>
    setup.createStateConfig({
      initial: 'calling',
      states: {
        calling: {
          invoke: {
            src: 'call',
            input: name,
            onDone: {
              target: 'called',
              actions: { type: 'keep', params: ({ event }) => ({ [name]: event.output }) },
            },
          },
        },
        called: { type: 'final' },
      },
    });
  const order = setup.createMachine({
    context: {},
    type: 'parallel',
    states: { label: regionOf('label'), charge: regionOf('charge') },
    output: ({ context }) => context,
  });
  const claim = setup.createMachine({
    context: {},
    initial: 'paying',
    states: {
      paying: { invoke: { src: 'call', input: 'pay', onDone: 'declined' } },
      review: { on: { approve: 'paying' } },
      declined: { type: 'final' },
    },
  });
  const history = { keepMs: 86_400_000 };
  const claims = durable.defineKind({ name: 'claims', machine: claim, history });
  return {
    print,
    orders: durable.entities(cluster, durable.defineKind({ name: 'orders', machine: order })),
    claims: durable.entities(cluster, claims),
  };
}

type Node = StartedMember & App<ReturnType<typeof program>>;

async function replace(site: MixedCluster, node: Node, build: Build): Promise<Node> {
  await node.kill();
  return site.startApp(build, 'a', program, { replaces: node });
}

/** Halts an order on its charge, lets its label end afterwards, and retries it in a new process. */
async function resultAfterFix(site: MixedCluster, from: Build, to: Build) {
  const buggy = await site.startApp(from, 'a', program, { input: true });
  await buggy.call(async ({ orders }) => void (await orders.create('o')));
  await expect.poll(() => site.list('orders')).toMatchObject([{ halted: 'a bug in onDone' }]);
  await buggy.call(({ print }) => print());
  await expect
    .poll(async () => String(await bodyOf(site, 'orders', 'o')))
    .toContain('label of the buggy process');
  const fixed = await replace(site, buggy, to);
  expect(await fixed.call(({ orders }) => orders.retry('o', { timeoutMs: 30_000 }))).toBe(true);
  return fixed.call(({ orders }) => orders.get('o').result());
}

const decline = (node: Node, key: string) =>
  node.call(async ({ claims }, id) => {
    await claims.create(id);
    await claims.get(id).result();
  }, key);

/** Resolves to `applied`, or to the fields of the error. */
const reopen = (node: Node, key: string) =>
  node.call(
    ({ claims }, id) =>
      claims
        .reopen(id, {
          from: 'declined',
          to: 'review',
          accept: ['call'],
          by: 'ann',
          timeoutMs: 30_000,
        })
        .then(
          ({ applied }) => applied,
          ({ name, reason, delivered }) => ({ name, reason, delivered }),
        ),
    key,
  );

const callsOf = (site: MixedCluster) =>
  site
    .effects()
    .map(({ build, what }) => `${what} on ${build}`)
    .sort();
const countKeys = (site: MixedCluster) => new Set(site.effects().map(({ key }) => key)).size;

describeDeploys('halted and reopened entities', '0.5.0', (from, to) => {
  describeStores((openCluster) => {
    test('`retry` uses the step outputs that a halted entity has kept, and does not call the steps again', async () => {
      const site = await openCluster();
      expect(await resultAfterFix(site, from, to)).toEqual({
        charge: 'charge of the buggy process',
        label: 'label of the buggy process',
      });
      expect(callsOf(site)).toEqual([`charge on ${from}`, `label on ${from}`]);
    });

    test('a reopened entity runs its step under a new idempotency key, and a repeated `reopen` is not applied again', async () => {
      const site = await openCluster();
      const first = await site.startApp(from, 'a', program);
      await decline(first, 'c');
      expect(await reopen(first, 'c')).toBe(true);

      const next = await replace(site, first, to);
      const history = await next.call(async ({ claims }) => {
        await claims.get('c').ask({ type: 'approve' }, { timeoutMs: 30_000 });
        await claims.get('c').result();
        return claims.get('c').history();
      });
      expect(history.slice(2)).toMatchObject([
        { event: { type: 'chartmesh.reopen' }, by: 'ann', from: 'declined', to: 'review' },
        { to: 'paying' },
        { to: 'declined' },
      ]);
      expect(callsOf(site)).toEqual([`pay on ${from}`, `pay on ${to}`].sort());
      expect(countKeys(site)).toBe(2);
      expect(await reopen(next, 'c')).toBe(false);
    });
  });
});
