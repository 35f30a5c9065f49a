/**
 * Each row of the table in docs/entities/changing-a-machine.md, in a rolling deploy whose new code
 * uses the change as soon as its first node is ready.
 */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { assign } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { step } from '../../../src/machine.ts';
import { deployOf, each } from './deploy.ts';
import { machineWith } from './kind-node.ts';

interface Row {
  /** The states of each machine. The first is the initial one, and `right` is added. */
  readonly old: object;
  readonly next: object;
  readonly migration?: object;
  readonly event?: string;
  readonly calls?: readonly string[];
}

const invoking = (src: string, onDone: string) => ({ invoke: { id: src, src, onDone } });
const hasCurrency = ({ context }: { context: { currency?: string } }) => context.currency === 'EUR';

const ROWS: Record<string, Row> = {
  'New states, transitions, guards, code': {
    old: { open: {} },
    next: {
      open: { on: { pay: { guard: () => true, target: 'paying' } } },
      paying: { after: { short: 'right' } },
    },
    event: 'pay',
  },
  'A new event': { old: { open: {} }, next: { open: { on: { hold: 'right' } } }, event: 'hold' },
  'An existing event must act differently': {
    old: { open: { on: { refund: 'full' } }, full: {} },
    next: { open: { on: { refund: 'right' } }, full: {} },
    migration: {},
    event: 'refund',
  },
  'A new field in the context': {
    old: { open: { on: { pay: {} } } },
    next: { open: { on: { pay: { guard: hasCurrency, target: 'right' } } } },
    migration: { context: (old: object) => ({ ...old, currency: 'EUR' }) },
    event: 'pay',
  },
  'Another length of a named delay': {
    old: { open: { after: { shortened: 'right' } } },
    next: { open: { after: { shortened: 'right' } } },
    migration: { reschedule: ['shortened'] },
  },
  'A new `after` or `invoke` in a state': {
    old: { open: {} },
    next: { open: { after: { short: 'right' }, invoke: { id: 'ship', src: 'ship' } } },
    migration: { start: { delays: ['short'], actors: ['ship'] } },
    calls: ['ship'],
  },
  'Steps are reordered': {
    old: { charging: invoking('charge', 'shipping'), shipping: invoking('ship', 'right') },
    next: {
      shipFirst: invoking('ship', 'chargeLast'),
      chargeLast: invoking('charge', 'right'),
      charging: invoking('charge', 'shipping'),
      shipping: invoking('ship', 'right'),
    },
    calls: ['charge', 'ship'],
  },
  'A state is renamed or removed': {
    old: { open: { on: { pay: {} } } },
    next: { unpaid: { on: { pay: 'right' } } },
    migration: { states: { open: 'unpaid' } },
    event: 'pay',
  },
  'A delay is renamed or removed': {
    old: { open: { after: { short: 'right' } } },
    next: { open: { after: { patience: 'right' } } },
    migration: { delays: { short: 'patience' } },
  },
  'An actor is renamed or removed': {
    old: { open: invoking('charge', 'right') },
    next: { open: invoking('chargeCard', 'right') },
    migration: { actors: { charge: 'chargeCard' } },
    calls: ['chargeCard'],
  },
};

test('these tests cover every row of the table in changing-a-machine.md', () => {
  const page = readFileSync('docs/entities/changing-a-machine.md', 'utf8');
  const [, , ...lines] = /^\| Change .*?(?=\n\n)/ms.exec(page)?.[0].split('\n') ?? [];
  expect(lines.map((line) => line.split('|')[1]?.trim())).toEqual(Object.keys(ROWS));
});

test.for(Object.entries(ROWS))(
  'a rolling deploy loses no event or step with this change: %s',
  async ([, row]) => {
    const calls: string[] = [];
    // The first attempt fails, so that each step is in its backoff during the deploy.
    const stepOf = (name: string) =>
      step(async ({ attempt }) => (attempt > 1 ? calls.push(name) : JSON.parse('')), {
        minDelayMs: 6_000,
      });
    const site = await deployOf((isNew) => {
      const states = { ...(isNew ? row.next : row.old), right: {} };
      const actors = {
        charge: stepOf('charge'),
        chargeCard: stepOf('chargeCard'),
        ship: stepOf('ship'),
      };
      const on = { touch: { actions: assign({ isTouched: true }) as never } };
      const machine = machineWith(actors, { initial: Object.keys(states)[0], on, states }).provide({
        delays: { short: 10_000, patience: 1e9, shortened: isNew ? 10_000 : 1e9 },
      });
      const migration: object =
        isNew && row.migration ? { version: 2, migrate: { 1: row.migration } } : {};
      return defineKind({ name: 'orders', machine, ...migration });
    });
    await site.start('new1');
    await site.post('new1', row.event ?? 'touch');
    await site.sim.advance(1_000);
    await site.finish();
    await site.sim.advance(15_000);
    expect(await site.states('new2')).toMatchObject(each({ value: 'right' }));
    expect(calls.sort()).toEqual((row.calls ?? []).flatMap(each));
    expect(await site.letters('new2')).toEqual([]);
    expect(site.warnings.filter((warning) => !warning.endsWith('NEW_EVENT'))).toEqual([]);
  },
);
