import { expect, onTestFinished, test } from 'vitest';
import { type AnyStateMachine, createActor, createMachine } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { withDeferred } from '../../../src/machine.ts';
import { createSimulation } from '../../../src/testing/index.ts';
import { log, logAfter } from './defer.fixtures.ts';

test('random parallel machines defer events in the same way under `withDeferred` as in an entity', async () => {
  let seed = 1;
  const pick = (count: number) => {
    seed = (seed * 48_271) % 2_147_483_647;
    return seed % count;
  };
  const types = ['a', 'b', 'c', 'd'];
  const some = () => types.filter(() => pick(3) === 0);
  const state = () => ({
    meta: { defer: some() },
    on: Object.fromEntries(some().map((type) => [type, { target: `s${pick(3)}`, actions: log }])),
  });
  const region = () => ({ initial: 's0', states: { s0: state(), s1: state(), s2: state() } });
  const charts: AnyStateMachine[] = Array.from({ length: 30 }, () =>
    createMachine({
      type: 'parallel',
      context: { log: [] },
      on: { a: { actions: log }, '*': { guard: () => false } },
      states: { left: region(), right: region() },
    } as never),
  );
  const sim = createSimulation({ seed: 1, nodes: 1 });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  let changed = 0;
  for (const [index, chart] of charts.entries()) {
    const kind = defineKind({ name: `k${index}`, machine: chart, idleMs: 1 });
    const entity = await sim.settle(entities(sim.node('n1').cluster, kind).create('x', undefined));
    const events = Array.from({ length: 25 }, (_, n) => ({ type: types[pick(4)] ?? '', n }));
    let plain = createActor(withDeferred(chart)).start();
    for (const event of events) {
      plain.send(event);
      const snapshot = JSON.parse(JSON.stringify(plain.getPersistedSnapshot()));
      plain = createActor(withDeferred(chart), { snapshot }).start();
      await sim.settle(entity.post(event));
      await sim.advance(50);
    }
    const expected = plain.getSnapshot().context.log;
    expect((await sim.settle(entity.snapshot()))?.context.log).toEqual(expected);
    if (String(expected) !== String(logAfter(chart, ...events))) changed += 1;
  }
  expect(changed).toBeGreaterThan(10);
});
