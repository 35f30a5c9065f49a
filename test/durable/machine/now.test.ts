import { expect, onTestFinished, test, vi } from 'vitest';
import { assign, createActor, createMachine } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { now, scheduledAt } from '../../../src/machine.ts';
import { createSimulation } from '../../../src/testing/index.ts';
import { KindNode } from '../entities/kind-node.ts';

const machine = createMachine({ context: ({ self }) => ({ begun: now(self) }) });

test('`now` returns the system time in a plain actor', () => {
  vi.useFakeTimers({ now: 1_234, toFake: ['Date'] });
  onTestFinished(() => void vi.useRealTimers());
  expect(createActor(machine).getSnapshot().context.begun).toBe(1_234);
});

test('`now` returns the simulated time in a simulated entity', async () => {
  const sim = createSimulation({ nodes: 1 });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  const clocks = entities(sim.node('n1').cluster, defineKind({ name: 'clocks', machine }));
  await sim.skip(Date.parse('2031-05-06T12:00:00Z') - sim.clock.wallNow());
  const clock = await sim.settle(clocks.create('a'));
  const { begun = 0 } = (await sim.settle(clock.snapshot()))?.context ?? {};
  expect(new Date(begun).toISOString().slice(0, 16)).toBe('2031-05-06T12:00');
});

test('`now()` without `self` returns the simulated time in a guard of an entity', async () => {
  const guard = () => now() > Date.parse('2100-01-01');
  const kind = defineKind({
    name: 'sales',
    machine: createMachine({ on: { return: { guard } } }),
  });
  const site = await KindNode.start([kind]);
  await site.create(kind, 'a');
  expect(await site.ask(kind, 'a', 'return')).toMatchObject({ reason: 'no_transition' });
  await site.sim.skip(Date.parse('2100-01-02') - site.sim.clock.wallNow());
  expect(await site.ask(kind, 'a', 'return')).toBe(undefined);
});

test('`scheduledAt()` returns the time at which a timer was due, even if it fires late', async () => {
  const kind = defineKind({
    name: 'reports',
    machine: createMachine({
      context: () => ({ begun: now(), due: 0, ran: 0 }),
      after: { 10000: { actions: assign(() => ({ due: scheduledAt(), ran: now() })) } },
    }),
  });
  const site = await KindNode.start([kind]);
  await site.create(kind, 'a');
  await site.crash(60_000);
  const { begun, due, ran } = (await site.snapshot(kind, 'a')).context;
  expect(Math.floor(due - begun)).toBe(10_000);
  expect(ran - begun).toBeGreaterThan(60_000);
});
