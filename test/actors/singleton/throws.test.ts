import { expect, onTestFinished, test } from 'vitest';
import { assign, createMachine, fromCallback, fromPromise, raise, spawnChild } from 'xstate';
import { reply } from '../../../src/machine.ts';
import { createSimulation } from '../../../src/testing/index.ts';

function fail(): never {
  throw new TypeError('no customer');
}

const count = assign({ last: ({ context }) => context.last + 1 });
const answer = reply(({ context }: { context: { last: number } }) => context.last);

/** A singleton that has handed out the number 1, and takes the transition `go` on that event. */
async function invoices(go: object, handOver = true) {
  const sim = createSimulation({ seed: 1, nodes: 2 });
  onTestFinished(() => sim.dispose());
  sim.start('n1');
  await sim.advance(3_000);
  const { cluster } = sim.node('n1');
  const seen: string[] = [];
  cluster.events$.subscribe(({ type }) => type === 'actor.threw' && seen.push(type));
  cluster.actors.deadLetters$.subscribe(({ reason }) => seen.push(reason));
  const config: object = {
    context: { last: 0 },
    on: { next: { actions: [count, answer] }, bad: { actions: fail }, go },
  };
  const actors = { broken: fromPromise(async () => fail()), idle: fromCallback(() => {}) };
  const machine = createMachine(config, { actors });
  const serve = (name: string) => {
    const { actors } = sim.node(name).cluster;
    actors.behaviors.register('invoices', machine);
    return sim.settle(actors.singleton('invoices', { handOver }));
  };
  const singleton = await serve('n1');
  async function ask(type: string, handle = singleton) {
    const outcome = handle
      .ask({ type })
      .catch(({ reason, cause }) => `${reason}: ${cause?.message}`);
    const result = await sim.settle(outcome);
    await sim.advance(30_000);
    return result;
  }
  await ask('next');
  return { sim, cluster, seen, ask, serve };
}

test.each([
  ['a guard', { guard: fail }],
  ['an assign', { actions: [count, assign(fail)] }],
  ['an action', { actions: [count, fail] }],
  ['a reply', { actions: [count, reply(fail)] }],
  ['an assign after a reply', { actions: [count, answer, assign(fail)] }],
  ['a raised event', { actions: [count, raise({ type: 'bad' })] }],
  ['an action after a delayed event', { actions: [raise({ type: 'next' }, { delay: 5 }), fail] }],
])('if %s throws on an ask, only that ask fails with handOver', async (_, go) => {
  const { ask } = await invoices(go);
  expect([await ask('go'), await ask('next')]).toEqual([
    expect.stringMatching(/^failed: .*no customer/s),
    2,
  ]);
});

test('a TypeError on a refused ask is reported', async () => {
  const { ask, seen } = await invoices({ actions: assign(fail) });
  await ask('go');
  expect(seen).toEqual(['actor.threw']);
});

test('a sent event that throws becomes a dead letter, and the state is kept', async () => {
  const { sim, cluster, ask, seen } = await invoices({ actions: [count, assign(fail)] });
  (await sim.settle(cluster.actors.whereis('invoices')))?.send({ type: 'go' });
  expect([await ask('next'), seen]).toEqual([2, ['actor.threw', 'threw']]);
});

test('a refused event frees the systemId of the child that it has spawned', async () => {
  const { ask } = await invoices({
    actions: [spawnChild('idle', { id: 'idle', systemId: 'idle' }), fail],
  });
  expect([await ask('go'), await ask('go')]).toEqual(Array(2).fill('failed: no customer'));
});

test('the state moves in a deploy after an event was refused', async () => {
  const { sim, cluster, ask, serve } = await invoices({ actions: [count, fail] });
  await ask('go');
  sim.start('n2');
  await sim.advance(3_000);
  const next = await serve('n2');
  await sim.settle(cluster.stop());
  expect(await ask('next', next)).toBe(2);
});

test('an assign sees what an earlier action of its transition has done', async () => {
  let last = 0;
  const load = () => {
    last = 7;
  };
  const { ask } = await invoices({ actions: [load, assign({ last: () => last }), answer] });
  expect(await ask('go')).toBe(7);
});

test('a reply is not changed by a later assign that empties its list in place', async () => {
  const batch = reply(({ context }: { context: { batch: string[] } }) => context.batch);
  const take = assign({ taken: ({ context }) => context.batch.splice(0) });
  const { ask } = await invoices({ actions: [assign({ batch: ['a'] }), batch, take] });
  expect(await ask('go')).toEqual(['a']);
});

test.each([
  ['its child fails', { actions: [spawnChild('broken', { id: 'broken' }), answer] }, true],
  ['a delayed event throws', { actions: [raise({ type: 'bad' }, { delay: 5 }), answer] }, true],
  ['an event throws without handOver', { actions: fail }, false],
])('a singleton starts afresh if %s', async (_, go, handOver) => {
  const { ask } = await invoices(go, handOver);
  await ask('go');
  expect(await ask('next')).toBe(1);
});
