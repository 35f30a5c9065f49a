/** Steps whose option `limit` is a function of their input. */
import { expect, test } from 'vitest';
import { createMachine, setup } from 'xstate';
import { check, defineKind, entities, limits } from '../../../src/durable/index.ts';
import { isDefiniteFailure, limit, type StepOptions, step } from '../../../src/machine.ts';
import { createSimulation, testEntities } from '../../../src/testing/index.ts';
import { keysOf, startProvider, tenantOf } from './provider.ts';

type Args = { readonly input: string };

/**
 * Returns a new limit object on each call. The tenant `a` may run one call at a time, and each
 * other tenant three.
 */
const byTenant = (args: Args) =>
  limit(tenantOf(args), { concurrency: tenantOf(args) === 'a' ? 1 : 3 });

async function started(optionsOf: () => StepOptions<string>, nodes = 1, callMs = 100) {
  const provider = await startProvider(optionsOf, { nodes, callMs });
  const all = (node = 'n1') => limits(provider.sim.node(node).cluster);
  const listed = async (node = 'n1') =>
    (await provider.sim.settle(all(node).list())).map(({ name, queued }) => `${name} ${queued}`);
  return { ...provider, all, listed };
}

test('a `limit` function gives each tenant its own limit, which holds across all nodes', async () => {
  const provider = await started(() => ({ limit: byTenant }), 2);
  expect(await provider.listed()).toEqual([]);
  await provider.send('go', [...keysOf('a', 6), ...keysOf('b', 12)]);
  await provider.untilCalled(18);
  expect([provider.mostAtOnce('a'), provider.mostAtOnce('b')]).toEqual([1, 3]);
  expect(provider.site.told).toEqual([]);
});

test('a pause of a limit that a function chose applies on nodes that have never used it, and is still listed after restarts', async () => {
  const { sim, site, all, listed, send, keys } = await started(() => ({ limit: byTenant }), 2);
  await expect(sim.settle(all().pause('a'))).rejects.toThrow(
    'no served kind lists the limit "a"; there are none; the steps of jobs choose their limits',
  );
  await send('go', ['a-first']);
  await sim.advance(1_000);
  await sim.settle(all('n2').pause('a'));
  for (const node of ['n1', 'n2']) await site.crash(node, 10_000);
  expect(await sim.settle(all().list())).toMatchObject([
    { name: 'a', kinds: ['jobs'], concurrency: 1, paused: { until: null } },
  ]);
  await send('go', [...keysOf('a', 4), 'b-0']);
  await sim.advance(2_000);
  expect([keys(), await listed('n2')]).toEqual([
    ['a-first', 'b-0'],
    ['a 4', 'b 0'],
  ]);
  await sim.settle(all().resume('a'));
  await sim.advance(2_000);
  expect(keys()).toHaveLength(6);
});

test('after a deploy changes the `limit` function, queued steps move to the new limit in their order, without being loaded', async () => {
  let name = 'old';
  const provider = await started(
    () => {
      const chosen = limit(name, { concurrency: 1 });
      return { limit: () => chosen };
    },
    1,
    5_000,
  );
  await provider.enqueue(keysOf('a', 6));
  name = 'new';
  await provider.site.crash('n1', 7_000);
  expect(provider.loaded()).toBeLessThanOrEqual(1);
  expect((await provider.listed())[0]).toMatch(/^new [45]$/);
  await provider.untilCalled(6);
  expect(provider.keys().filter((key) => key !== 'a-0')).toEqual(keysOf('a', 6).slice(1));
});

test('if a `limit` function returns different options under one name, the strictest apply, with a warning', async () => {
  const provider = await started(() => ({
    limit: (args) => limit('api', { concurrency: tenantOf(args) === 'a' ? 1 : 3 }),
  }));
  await provider.send('go', [...keysOf('a', 3), ...keysOf('b', 3)]);
  await provider.untilCalled(6);
  expect(provider.mostAtOnce()).toBe(1);
  expect(provider.site.told).toEqual([expect.stringContaining("'api' with different options")]);
});

test('limits beyond the 200 that are listed are still enforced and can be paused, and cause a warning', async () => {
  const provider = await started(() => ({
    limit: ({ input }) => limit(input, { concurrency: 1 }),
  }));
  const { sim, all, site } = provider;
  await provider.send('go', keysOf('a', 256));
  await sim.advance(1_000);
  await provider.send('go', ['late']);
  await provider.untilCalled(257);
  expect(await provider.listed()).toHaveLength(200);
  expect(site.told).toEqual([expect.stringContaining('more than 200 limits')]);
  await sim.settle(all().pause('late'));
});

test('an unused limit leaves the list after a month, unless it is paused', async () => {
  const { sim, all, listed, send } = await started(() => ({ limit: byTenant }));
  await send('go', ['a-0', 'b-0']);
  await sim.advance(1_000);
  await sim.settle(all().pause('b'));
  await sim.skip(32 * 86_400_000);
  await send('go', ['c-0']);
  await sim.advance(1_000);
  expect(await listed()).toEqual(['b 0', 'c 0']);
});

function broken(): never {
  throw new Error('no such provider');
}

const WRONG: readonly [() => unknown, string][] = [
  [broken, 'the limit function of the step call has thrown: no such provider'],
  [() => undefined, 'must return a limit(), got undefined'],
  [() => ({ name: 'a', concurrency: 1 }), 'must return a limit(), got'],
  [() => limit('a', { perGroup: 1 }), "the limit 'a' has perGroup, so the step needs a group"],
];

test.for(WRONG)(
  'a `limit` function that throws or returns an invalid limit halts the entity without a call, until a deploy fixes it (case %#)',
  async ([wrong, text]) => {
    let choose: typeof byTenant = wrong as never;
    const { sim, site, keys } = await started(() => ({ limit: choose }));
    await site.outcome(site.get('jobs', 'a-0').ask({ type: 'go' }));
    await sim.advance(1_000);
    expect([keys(), site.told[0]]).toEqual([[], expect.stringContaining(text)]);
    choose = byTenant;
    await site.crash('n1', 10_000);
    await site.outcome(site.of('jobs').retry('a-0'));
    await site.outcome(site.get('jobs', 'a-0').ask({ type: 'go' }));
    await sim.advance(1_000);
    expect(keys()).toEqual(['a-0']);
  },
);

function paymentsWith(options: StepOptions<string>, name = 'payments') {
  const call = step<void, string>(async () => {}, options);
  const onError = [{ guard: isDefiniteFailure, target: 'refused' }, { target: 'unknown' }];
  const machine = setup({ actors: { call } }).createMachine({
    initial: 'calling',
    states: { calling: { invoke: { src: 'call', input: 'a', onError } }, refused: {}, unknown: {} },
  });
  return defineKind({ name, machine });
}

/** In each case, the options are valid until the first attempt has been made. */
test.for<[string, (isValid: () => boolean) => StepOptions<string>, string]>([
  [
    'throws',
    (isValid) => ({ limit: (args) => (isValid() ? byTenant(args) : broken()) }),
    'unknown',
  ],
  [
    'needs a group',
    (isValid) => ({ limit: () => limit('a', isValid() ? { concurrency: 1 } : { perGroup: 1 }) }),
    'unknown',
  ],
  [
    'gets an invalid priority',
    (isValid) => ({ limit: byTenant, priority: () => (isValid() ? 0 : -1) }),
    'refused',
  ],
])(
  'a step whose choice of a limit %s does not count as a definite failure if it has already made an attempt',
  async ([, optionsOf, ifFresh]) => {
    let attempts = 0;
    const kind = paymentsWith(optionsOf(() => attempts === 0));
    const call = () => Promise.reject(new Error(`attempt ${++attempts} has no response`));
    const { of, skip, dispose } = await testEntities({ kinds: [kind], steps: { call } });
    const attempted = await of(kind).create('attempted');
    const fresh = await of(kind).create('fresh');
    await skip(5_000);
    expect([(await attempted.snapshot())?.value, (await fresh.snapshot())?.value]).toEqual([
      'unknown',
      ifFresh,
    ]);
    await dispose();
  },
);

test('`check` finds the stored steps for which the new `limit` function throws', async () => {
  const { sim, send } = await started(() => ({ limit: byTenant }), 1, 60_000);
  await send('go', [...keysOf('a', 3), 'b-0']);
  const choose = (args: Args) => (tenantOf(args) === 'a' ? broken() : byTenant(args));
  const kind = paymentsWith({ limit: choose }, 'jobs');
  const { findings } = await sim.settle(check(kind, { store: sim.store }));
  expect(findings).toContainEqual(
    expect.objectContaining({ reason: 'threw', name: 'call', count: 3 }),
  );
});

test('`check` finds a throwing `limit` function also in a step that is invoked inline in a child machine', async () => {
  const kindWith = (choose: typeof byTenant) => {
    const src = step<void, string>(() => new Promise(() => {}), { limit: choose });
    const inner = createMachine({ invoke: { id: 'call', src, input: 'a' } });
    const machine = createMachine({ invoke: { id: 'inner', src: inner } });
    return defineKind({ name: 'jobs', machine });
  };
  const sim = createSimulation({ nodes: 1 });
  sim.start();
  await sim.settle(entities(sim.node('n1').cluster, kindWith(byTenant)).create('a'));
  const { findings } = await sim.settle(check(kindWith(broken), { store: sim.store }));
  expect(findings).toMatchObject([{ reason: 'threw', name: 'call', count: 1 }]);
});

test('a node requests no permits for groups in which it already holds all that `perGroup` allows', async () => {
  const serial = limit('api', { perGroup: 1 });
  const provider = await started(() => ({ limit: serial, group: tenantOf }), 1, 5_000);
  const { sim } = provider;
  await provider.send('go', [...keysOf('a', 2), ...keysOf('b', 2)]);
  await sim.advance(2_000);
  const session = await sim.store.open('default', sim.clock);
  const { body } = await sim.settle(session.readLimit('api'));
  expect(JSON.parse(Buffer.from(body ?? []).toString())[1]).toMatchObject({
    groups: [],
    members: [{ wants: [], queued: 2 }],
  });
  await provider.untilCalled(4, 5_000);
});
