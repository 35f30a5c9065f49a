/** `retry`, `repair` and `resolve` say what has become of the entities that they have resumed. */
import { expect, test } from 'vitest';
import { createMachine, fromPromise } from 'xstate';
import { run } from '../../../src/cli/run.ts';
import type { Plan } from '../../../src/console/protocol/actions.ts';
import { debounced, defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { limit, runEntity, sequence } from '../../../src/machine.ts';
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
    expect(await cli('retry', 'parcels', '--halted')).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(
        /^10 of 10 entities retried\n {2}6 went on, 4 halted again\n {2}4 halted: no such street \(such as parcels\/x.*\)\n$/,
      ),
    });
    const { stdout } = await cli('retry', 'parcels', '--halted', '--json');
    expect(JSON.parse(stdout)).toMatchObject({
      matched: 4,
      done: 0,
      failed: 4,
      outcomes: { haltedAgain: 4 },
      causes: [{ cause: 'halted: no such street', count: 4 }],
    });
  },
);

test.for(DELAYS_MS)(
  '`retry` and `repair` of one entity report its outcome after %i ms',
  async (ms) => {
    const cli = await depot(ms);
    expect((await cli('retry', 'parcels/a1')).stdout).toBe('parcels/a1 is retried\nIt went on.\n');
    const retried = await cli('retry', 'parcels/x1');
    expect(retried.code).toBe(1);
    // A halt before the reply is printed as an error.
    const repaired = await cli('repair', 'parcels/x2', '{"input":{"key":"x9"}}');
    for (const { stdout, stderr } of [retried, repaired])
      expect(stdout + stderr).toMatch(/halted.*no such street/s);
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
    halts: [],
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

test('a job that is aborted after its retry is reported as cancelled, and not as having gone on', async () => {
  const { cluster, cli } = await startNode();
  const { parcels, carrier } = await haltedParcels(cluster, ['a1'], 50_000);
  const retried = cli('retry', 'parcels', '--halted');
  await expect.poll(() => carrier.calls).toEqual(['a1']);
  await parcels.get('a1').ask({ type: 'cancel', abort: true });
  expect((await retried).stdout).toBe('1 of 1 entity retried\n  1 cancelled\n');
});

test('a retried step that waits for a permit is reported as waiting', async () => {
  const { cluster, cli } = await startNode();
  const options = { retries: 0, limit: limit('carrier', { concurrency: 1 }) };
  const machine = sequence<object>().step('book', failOnce, options).done();
  const jobs = entities(cluster, defineKind({ name: 'jobs', machine, handOverMs: 1 }));
  await jobs.create('j', {});
  await expect.poll(() => jobs.count({ status: 'halted' })).toBe(1);
  await cli('pause', 'carrier');
  expect((await cli('retry', 'jobs', '--halted')).stdout).toBe(
    '1 of 1 entity retried\n  1 still waiting\n',
  );
});

test('`resolve --error` says that the job has ended as failed, and succeeds', async () => {
  const { cluster, cli } = await startNode();
  const machine = sequence<object>().step('pay', refuse, { retries: 0, mayFail: true }).done();
  const jobs = entities(cluster, defineKind({ name: 'jobs', machine, handOverMs: 1 }));
  await jobs.create('j', {});
  await expect.poll(() => jobs.count({ status: 'halted' })).toBe(1);
  expect(await cli('resolve', 'jobs/j', 'pay', '--error', 'declined')).toMatchObject({
    code: 0,
    stdout: 'the step pay of jobs/j is resolved\nIt has ended as failed.\n',
  });
});

test('a bulk `retry` says that it has not repeated an `atMostOnce` call, and names the remedy', async () => {
  const { cluster, cli } = await startNode();
  const machine = sequence<object>().step('pay', refuse, { atMostOnce: true }).done();
  const jobs = entities(cluster, defineKind({ name: 'jobs', machine, handOverMs: 1 }));
  await jobs.create('j', {});
  await expect.poll(() => jobs.count({ status: 'halted' })).toBe(1);
  expect(await cli('retry', 'jobs', '--halted')).toEqual({
    code: 1,
    stdout: expect.stringMatching(
      /1 halted again\n {2}1 halted: .* is not repeated, because the step has `atMostOnce`/,
    ),
    stderr: expect.stringContaining('chartmesh resolve'),
  });
});

test('after Ctrl-C, a bulk `retry` reports what it has done and what is left', async () => {
  const node = await LocalNode.start({
    guestsMayManage: true,
    store: memoryStore(),
    logger: false,
  });
  const keys = Array.from({ length: 100 }, (_, at) => `a${at}`);
  const { parcels, carrier } = await haltedParcels(node.cluster, keys);
  const output = { stdout: '', stderr: '' };
  const code = await run(['retry', 'parcels', '--halted', '--yes'], {
    env: { CHARTMESH_SEEDS: node.id },
    stdout: { write: (text) => (output.stdout += text) },
    stderr: { write: (text) => (output.stderr += text) },
    onInterrupt(listener) {
      carrier.onCall = listener;
      return () => {};
    },
  });
  expect({ code, ...output }).toEqual({
    code: 1,
    stdout: '32 of 100 entities retried\n  32 went on\n',
    stderr: expect.stringContaining('it was interrupted before it reached 68 entities'),
  });
  expect(await parcels.count({ status: 'halted' })).toBe(68);
});

test("the cause of a halt hides a secret that only the invocation's input contains", async () => {
  const { cluster, cli } = await startNode();
  const src = fromPromise(({ input }: { input: { password: string } }) =>
    Promise.reject(new Error(`refused ${input.password}`)),
  );
  const machine = createMachine({
    initial: 'idle',
    states: {
      idle: { on: { login: 'checking' } },
      checking: {
        invoke: { id: 'check', src, input: ({ event }) => ({ password: event.password }) },
      },
    },
  });
  const logins = entities(cluster, defineKind({ name: 'logins', machine, handOverMs: 1 }));
  await (await logins.create('k')).ask({ type: 'login', password: 'hunter2-very-secret' });
  await expect.poll(() => logins.count({ status: 'halted' })).toBe(1);
  const body = { keys: ['k'] };
  const { api } = consoleOf(cluster);
  const place = { machine: 'entity:logins' };
  const sent = { event: { type: 'login' }, once: 'a' };
  const outputs = [
    await api('send', { ...place, key: 'k' }, { body: sent }),
    await api(
      'send-many',
      { ...place, status: 'halted' },
      { body: { ...sent, ...body, after: null } },
    ),
    await cli('retry', 'logins', '--halted'),
    await cli('retry', 'logins/k'),
    await api('fates', place, { body }),
  ];
  for (const output of outputs) expect(JSON.stringify(output)).toMatch(/refused \[/);
  expect(JSON.stringify(outputs)).not.toContain('hunter2');
});
