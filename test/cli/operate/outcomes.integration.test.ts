/** `retry`, `repair` and `resolve` say what has become of the entities that they have resumed. */
import { expect, test } from 'vitest';
import type { Plan } from '../../../src/console/protocol/actions.ts';
import { debounced, defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { runEntity, sequence } from '../../../src/machine.ts';
import { consoleOf } from '../../console/client.ts';
import { DELAYS_MS, haltedParcels, MIXED } from '../../console/parcels.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';
import { openShop } from '../shop.ts';

async function startNode() {
  const node = await LocalNode.start({
    guestsMayManage: true,
    store: memoryStore(),
    logger: false,
  });
  const cli = (...args: string[]) => callProgram([...args, '--yes'], { CHARTMESH_SEEDS: node.id });
  return { cluster: node.cluster, cli };
}

async function depot(ms: number) {
  const { cluster, cli } = await startNode();
  await haltedParcels(cluster, MIXED, ms);
  return cli;
}

function refuse() {
  throw new Error('refused');
}

function failOnce({ attempt }: { attempt: number }) {
  if (attempt === 1) refuse();
}

test.for(DELAYS_MS)(
  'a bulk `retry` counts those that halt again after %i ms separately',
  async (ms) => {
    const cli = await depot(ms);
    // Only those that halt before the reply have a line with their cause.
    expect((await cli('retry', 'parcels', '--halted')).stdout).toMatch(
      /^10 of 10 entities retried\n {2}6 went on, 4 halted again\n( {2}[1-4] halted at once: .*\n)?$/,
    );
    const { stdout } = await cli('retry', 'parcels', '--halted', '--json');
    expect(JSON.parse(stdout)).toMatchObject({ matched: 4, outcomes: { haltedAgain: 4 } });
  },
);

test.for(DELAYS_MS)(
  '`retry` and `repair` of one entity report its outcome after %i ms',
  async (ms) => {
    const cli = await depot(ms);
    expect((await cli('retry', 'parcels/a1')).stdout).toBe('parcels/a1 is retried\nIt went on.\n');
    // A halt before the reply fails the command, which then prints it as an error.
    for (const args of [
      ['retry', 'parcels/x1'],
      ['repair', 'parcels/x2', '{"input":{"key":"x9"}}'],
    ]) {
      const { stdout, stderr } = await cli(...args);
      expect(stdout + stderr).toMatch(/halted.*no such street/s);
    }
  },
);

test('a plain promise that has not ended is reported as still running', async () => {
  const { cli, orders, provider, stateOf } = await openShop();
  provider.error = '503';
  await orders.get('o').ask({ type: 'pay' });
  await expect.poll(() => stateOf('o')).toHaveProperty('halted');
  provider.hangs = true;
  expect((await cli('retry', 'orders/o')).stdout).toBe(
    'orders/o is retried\nIts work is still running, so the outcome is not known yet.\n',
  );
});

test('a debounced key whose new job fails after `quietMs` is reported as failed again', async () => {
  const { cluster, cli } = await startNode();
  const machine = sequence<object>()
    .step('index', refuse, { retries: 0, mayFail: 'always' })
    .done();
  const kind = defineKind({ name: 'index', machine, forgetAfterMs: 86_400_000, handOverMs: 1 });
  entities(cluster, kind);
  const soon = entities(cluster, debounced(kind, { quietMs: 700, maxWaitMs: 5_000 }));
  await soon.get('home').ask({ type: 'run', input: {} });
  await expect.poll(() => soon.count({ in: 'stale' })).toBe(1);
  const { stdout } = await cli('retry', 'index.debounced/home', '--failed');
  expect(stdout).toBe('index.debounced/home is retried\nIt has failed again.\n');
});

test('a job that `forgetSoonerMs` deletes at once is reported as deleted, and not as unreadable', async () => {
  const { cluster, cli } = await startNode();
  const machine = sequence<object>().step('mail', failOnce, { retries: 0 }).done();
  const kind = defineKind({ name: 'mails', machine, forgetSoonerMs: { done: 1 }, handOverMs: 1 });
  const mails = entities(cluster, kind);
  await mails.create('m', {});
  await expect.poll(() => mails.count({ status: 'halted' })).toBe(1);
  await cli('retry', 'mails/m');
  await expect.poll(() => mails.get('m').snapshot()).toBeUndefined();
  const body = { keys: ['m'] };
  expect(await consoleOf(cluster).api('fates', { machine: 'entity:mails' }, { body })).toEqual({
    fates: ['deleted'],
  });
});

test('a parent whose child halts is reported as waiting, and not as running', async () => {
  const { cluster, cli } = await startNode();
  const child = sequence<object>().step('bill', refuse, { retries: 0 }).done();
  entities(cluster, defineKind({ name: 'bills', machine: child, handOverMs: 1 }));
  const machine = sequence<object>()
    .step('pack', failOnce, { retries: 0 })
    .invoke('bill', () => ({ input: {} }), runEntity('bills', { cancel: null }))
    .done();
  const orders = entities(cluster, defineKind({ name: 'orders', machine, handOverMs: 1 }));
  await orders.create('o', {});
  await expect.poll(() => orders.count({ status: 'halted' })).toBe(1);
  expect((await cli('retry', 'orders', '--halted')).stdout).toBe(
    '1 of 1 entity retried\n  1 still waiting\n',
  );
});

test('the console reports a repair that is not stored as a failure', async () => {
  const { cluster } = await startNode();
  const machine = sequence<{ n: number }>().step('pay', refuse, { atMostOnce: true }).done();
  const history = { keepMs: 86_400_000 };
  const jobs = entities(cluster, defineKind({ name: 'jobs', machine, history, handOverMs: 1 }));
  await jobs.create('j', { n: 1 });
  await expect.poll(() => jobs.count({ status: 'halted' })).toBe(1);
  const { api } = consoleOf(cluster);
  const [place, changes] = [{ machine: 'entity:jobs', key: 'j' }, { input: { n: 2 } }];
  const { stamp } = await api<Plan>('repair-plan', place, { body: { changes } });
  const body = { changes, stamp, inputs: {}, newKeys: [] };
  expect(await api('repair', place, { body })).toMatchObject({
    error: { message: expect.stringContaining('the repair is not stored') },
  });
});
