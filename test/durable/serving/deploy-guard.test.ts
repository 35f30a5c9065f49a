/** How the check of a deploy copes with a failing store, other starting nodes and many entities. */
import { expect, onTestFinished, test } from 'vitest';
import { memoryStore } from '../../../src/durable/index.ts';
import { definitionOf } from '../../../src/durable/kind.ts';
import { DeployGuard } from '../../../src/durable/serving/deploy-guard.ts';
import type { StoreSession } from '../../../src/durable/store/entity-store.ts';
import { asEntityStore, openSession } from '../../../src/durable/store/wrappers.ts';
import { sampledEvidence } from '../../../src/durable/versions/evidence.ts';
import { ServedCharts } from '../../../src/durable/versions/served-charts.ts';
import { StoreError } from '../../../src/errors/stores.ts';
import { systemClock as clock } from '../../../src/system/clock.ts';
import { systemRandom as random } from '../../../src/system/random.ts';
import { orders } from '../versions/rollout.ts';

async function guarded() {
  const scan = { store: asEntityStore(memoryStore()), cluster: 'shop', clock, random };
  const session = await openSession(scan.store, 'shop', clock, {});
  onTestFinished(() => session.close());
  const reports: string[] = [];
  const admit = (state: string) =>
    new DeployGuard({
      ...scan,
      session,
      troubled: () => reports.push('troubled'),
      failed: (kinds, _, isFirst) => reports.push(`${kinds} failed${isFirst ? '' : ' again'}`),
      recovered: (kinds) => reports.push(`${kinds} recovered`),
    }).admit({ kind: definitionOf(orders({ [state]: {} })), mode: 'refuse', isWanted: () => true });
  return { scan, session, reports, admit };
}

test('a store that fails during the check is reported, and tried again', async () => {
  const { session, reports, admit } = await guarded();
  const read = session.readRetention.bind(session);
  const failure = new StoreError('memory', 'unreachable', 'undone');
  let reads = 0;
  session.readRetention = (kinds) => (++reads <= 2 ? Promise.reject(failure) : read(kinds));
  await admit('open');
  expect(reports).toEqual(['orders failed', 'orders failed again', 'orders recovered']);
});

test('the machines of nodes that start together are all recorded', async () => {
  const { session, admit } = await guarded();
  await Promise.all(['a', 'b', 'c'].map(admit));
  const { rows } = await session.readRetention(['orders/fields']);
  const { fields } = JSON.parse(rows[0]?.body ?? '');
  const hasServed = (state: string) =>
    new ServedCharts(definitionOf(orders({ [state]: {} })), fields, []).hasServed;
  expect(['a', 'b', 'c', 'd'].map(hasServed)).toEqual([true, true, true, false]);
});

test('a crowded state gets only its share of the reads, and hides no other', async () => {
  const { scan } = await guarded();
  const crowd = Array.from({ length: 500 }, () => ({ key: 'old', state: 'crowded' }));
  let searches = 0;
  const session = {
    states: async () => ['crowded', 'rare'],
    finalStates: async () => [],
    find: async ({ skippedStates }: { skippedStates: string[] }) => {
      const isSkipped = skippedStates.includes('crowded') || ++searches > 100;
      return { rows: isSkipped ? [{ key: 'new', state: 'rare' }] : crowd };
    },
    read: async () => ({ body: new Uint8Array(1) }),
  } as unknown as StoreSession;
  const pages = await Array.fromAsync(
    sampledEvidence(scan, session).entities('orders', () => true),
  );
  expect([pages.flat().length, pages.flat().at(-1)?.key]).toEqual([5_001, 'new']);
});
