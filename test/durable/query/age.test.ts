/** The age of a state, as `olderThanMs` finds it. */
import { expect, onTestFinished, test } from 'vitest';
import { type AnyActorLogic, createMachine } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { createSimulation } from '../../../src/testing/index.ts';

function carts(open: string, options: object = {}) {
  const machine: AnyActorLogic = createMachine({
    initial: open,
    states: { [open]: { on: { look: {}, pay: 'paying' } }, paying: { on: { cancel: open } } },
  });
  return defineKind({ name: 'carts', machine, history: { keepMs: 1_000_000 }, ...options });
}

/** The carts `a` and `b` have been open for a minute. */
async function start() {
  const sim = createSimulation({ seed: 1, nodes: 1 });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.advance(3_000);
  const { cluster } = sim.node('n1');
  const serve = (kind: ReturnType<typeof carts>) => entities(cluster, kind);
  const all = serve(carts('open'));
  await sim.settle(Promise.all([all.create('a'), all.create('b')]), { withinMs: 60_000 });
  await sim.advance(60_000);
  return { sim, all, serve };
}

test('the age of a state is reset by a return to it, even within one write', async () => {
  const { sim, all } = await start();
  await sim.settle(Promise.all(['pay', 'cancel'].map((type) => all.get('a').ask({ type }))));
  await sim.settle(all.get('b').ask({ type: 'look' }));
  expect(await sim.settle(all.list({ olderThanMs: 30_000 }))).toMatchObject([{ key: 'b' }]);
  await sim.advance(60_000);
  await sim.settle(all.get('a').ask({ type: 'look' }));
  expect(await sim.settle(all.count({ olderThanMs: 30_000 }))).toBe(2);
});

test('a state keeps its age when the migration at a load renames it', async () => {
  const { sim, all, serve } = await start();
  await sim.settle(all.stop(), { withinMs: 60_000 });
  const migrate = { 1: { states: { open: 'unpaid' } } };
  const next = serve(carts('unpaid', { version: 2, migrate }));
  await sim.settle(next.get('a').ask({ type: 'pay' }), { withinMs: 60_000 });
  await sim.settle(next.get('b').ask({ type: 'look' }));
  const old = await sim.settle(next.list({ olderThanMs: 30_000 }));
  expect(old).toMatchObject([{ key: 'b', value: 'unpaid', revision: 2 }]);
});
