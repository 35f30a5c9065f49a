/** Delays that are not numbers, and invokes that share an id. XState accepts both. */
import { describe, expect, test } from 'vitest';
import { createMachine, raise } from 'xstate';
import { check, defineKind, memoryStore } from '../../../src/durable/index.ts';
import { step } from '../../../src/machine.ts';
import { KindNode } from './kind-node.ts';

const actors = { notify: step(async () => {}) };
const kindOf = (config: object, delays: object = {}) =>
  defineKind({ name: 'posts', machine: createMachine(config, { actors, delays } as never) });
const waiting = (state: object) => ({
  initial: 'draft',
  states: { draft: { on: { plan: 'planned' } }, planned: state, sent: {} },
});
const after = waiting({ after: { due: 'sent' } });
const raised = waiting({
  entry: raise({ type: 'send' }, { delay: 'due' as never }),
  on: { send: 'sent' },
});
const invoke = { id: 'n', src: 'notify' };

describe('a transition fails if a delay is invalid', { tags: 'slow' }, () => {
  test.each([
    [after, () => Number.NaN, "'due' of 'posts' must be a number of milliseconds, got NaN"],
    [after, () => undefined, "'due' of 'posts' must be a number of milliseconds, got undefined"],
    [after, () => '5', "'due' of 'posts' must be a number of milliseconds"],
    [after, undefined, "'due' of 'posts' is not in setup({ delays })"],
    [raised, () => Number.NaN, `the delay of "send" in 'posts' must be a number`],
    [raised, () => new Date(0), `the delay of "send" in 'posts' must be a number`],
  ])('and the error names the delay (case %#)', async (config, due, text) => {
    const kind = kindOf(config, due && { due });
    const site = await KindNode.start([kind]);
    await site.create(kind, 'p');
    expect(await site.ask(kind, 'p', 'plan')).toMatchObject({
      reason: 'threw',
      cause: { message: expect.stringContaining(text) },
    });
    expect((await site.snapshot(kind, 'p')).value).toBe('draft');
  });
});

describe('a migration', { tags: 'slow' }, () => {
  async function starting(delay: unknown) {
    const old = kindOf(waiting({}));
    const site = await KindNode.start([old]);
    await site.create(old, 'p');
    await site.ask(old, 'p', 'plan');
    const { machine } = kindOf(after, { due: () => delay });
    const migrate = { 1: { start: { delays: ['due'] } } } as never;
    return { site, next: defineKind({ name: 'posts', machine, version: 2, migrate }) };
  }

  test.each([null, '', 'soon'])(
    'that would start a delay of %j is rejected by `check`',
    async (delay) => {
      const { site, next } = await starting(delay);
      expect(await site.run(check(next, { store: site.sim.store }))).toMatchObject({
        ok: false,
        findings: [{ remedy: expect.stringContaining("the delay 'due' must be a number") }],
      });
    },
  );

  test.each(['600000', 600_000n])(
    'converts a delay of %o to a number when it starts it',
    async (delay) => {
      const { site, next } = await starting(delay);
      site.kinds = [next];
      await site.crash();
      await site.ask(next, 'p', 'wake');
      await site.sim.skip(500_000);
      expect((await site.snapshot(next, 'p')).value).toBe('planned');
      await site.sim.skip(100_000);
      await site.sim.advance(5_000);
      expect((await site.snapshot(next, 'p')).value).toBe('sent');
    },
  );
});

test.each([
  ['a misspelt `after`', after, {}, ['invalid_delay due']],
  ['a misspelt delay of `raise`', raised, {}, ['invalid_delay due']],
  ['a constant NaN', after, { due: Number.NaN }, ['invalid_delay due']],
  ['a child machine', { invoke: { src: createMachine(after) } }, {}, ['invalid_delay due']],
  ['a negative delay', after, { due: -1 }, []],
  [
    'two regions',
    { type: 'parallel', states: { a: { invoke }, b: { invoke } } },
    {},
    ['duplicate_id n'],
  ],
  [
    'a state and its child',
    { invoke, initial: 'a', states: { a: { invoke } } },
    {},
    ['duplicate_id n'],
  ],
  ['one state', { invoke: [invoke, invoke] }, {}, ['duplicate_id n']],
  ['two states in turn', { initial: 'a', states: { a: { invoke }, b: { invoke } } }, {}, []],
])(
  '`check` and a starting node report the same definition mistakes, if any, for %s',
  async (_, config, delays, expected) => {
    const kind = kindOf(config, delays);
    const { ok, findings } = await check(kind, { store: memoryStore() });
    expect(findings.map(({ reason, name }) => `${reason} ${name}`)).toEqual(expected);
    expect(ok).toBe(expected.length === 0);
    const { troubles } = await KindNode.start([kind]);
    expect(troubles).toEqual(findings.map(({ text }) => expect.stringContaining(text)));
  },
);

test.each([
  [30, [expect.stringContaining("'posts' remembers an idempotency key for only 30 ms")]],
  [60_000, []],
])('a node warns of an onceForMs below a minute: %i', async (onceForMs, warnings) => {
  const kind = defineKind({ name: 'posts', machine: createMachine({}), onceForMs });
  expect((await KindNode.start([kind])).troubles).toEqual(warnings);
});
