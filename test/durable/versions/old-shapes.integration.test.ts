/**
 * `check` warns if a migration changes the shape of the context, but leaves the old shape in stored
 * inputs and events.
 */
import { describe, expect, test } from 'vitest';
import { check, defineKind } from '../../../src/durable/index.ts';
import { step } from '../../../src/machine.ts';
import { KindNode, machineWith } from '../entities/kind-node.ts';

type Old = { parts: string[] };
const publish = step(() => new Promise(() => {}));
const ofContext = ({ context }: { context: Old }) => ({ parts: context.parts });
const ofEvent = ({ event }: { event: object }) => ({ event });
const reshaped = (old: Old) => ({ parts: old.parts.map((text) => ({ text })) });
const widened = (old: Old) => ({ ...old, isPinned: false });

async function warningsOf(input: unknown, migration: unknown, event?: object) {
  const machine = machineWith({ publish }, {
    context: { parts: ['hello'] },
    initial: 'publishing',
    states: {
      publishing: { invoke: { id: 'publish', src: 'publish', input }, meta: { defer: ['edit'] } },
      idle: { on: { edit: {} } },
    },
  } as never);
  const old = defineKind({ name: 'posts', machine });
  const site = await KindNode.start([old]);
  await site.create(old, 'p');
  if (event) await site.run(site.of(old).get('p').post(event));
  const next = defineKind({
    name: 'posts',
    machine,
    version: 2,
    migrate: { 1: migration } as never,
  });
  const { ok, warnings } = await site.sim.settle(check(next, { store: site.sim.store }));
  expect(ok).toBe(true);
  return warnings.map(({ reason, text, remedy }) => `${reason}: ${text}; ${remedy}`);
}

describe('a migration of the context', () => {
  test('causes a warning if it leaves the old shape in the input of a running step', async () => {
    expect(await warningsOf(ofContext, { context: reshaped })).toEqual([
      "changed_shape: 1 in `publishing` runs `publish` with a stored `input.parts[]` whose shape differs from what the new code computes; add to migrate[1]: inputs: { 'publish': (old) => NEW_INPUT }",
    ]);
  });

  test("causes the same warning about a step's input if it is written as a function", async () => {
    const migration = ({ value, context }: { value: unknown; context: Old }) => ({
      value,
      context: reshaped(context),
    });
    expect(await warningsOf(ofContext, migration)).toEqual([
      expect.stringMatching(/^changed_shape/),
    ]);
  });

  test("causes a warning if it changes a shape while a running step's input, which reads the event, cannot be recomputed", async () => {
    expect(await warningsOf(ofEvent, { context: reshaped })).toEqual([
      expect.stringContaining('cannot be compared, and `context.parts[]` has changed its shape'),
    ]);
  });

  test.each([
    ['converts the input too', ofContext, { context: reshaped, inputs: { publish: reshaped } }],
    ['adds a field that the input lacks', ofContext, { context: widened }],
    ['adds a field beside an input that reads the event', ofEvent, { context: widened }],
  ])('has no warning if it %s', async (_, input, migration) => {
    expect(await warningsOf(input, migration)).toEqual([]);
  });

  test('causes a warning that counts the entities with a deferred event, if that event has a payload', async () => {
    const migration = { context: widened };
    expect(await warningsOf(ofContext, migration, { type: 'edit', parts: ['hi'] })).toEqual([
      expect.stringMatching(/^waiting_event: 1 has a deferred or delayed event `edit`/),
    ]);
    expect(await warningsOf(ofContext, migration, { type: 'edit' })).toEqual([]);
    expect(await warningsOf(ofContext, {}, { type: 'edit', parts: ['hi'] })).toEqual([]);
  });
});
