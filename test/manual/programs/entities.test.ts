/** The guide to entities: its programs print what their comments say, and its machines work. */

import { createServer, type RequestListener } from 'node:http';
import { describe, expect, onTestFinished, test } from 'vitest';
import { createActor, SimulatedClock } from 'xstate';
import { blockOf, everyBlockOf, filesOf } from '../../../harness/manual/blocks.ts';
import { defineKind } from '../../../src/durable/index.ts';
import { rulesOf } from '../../../src/durable/machine/step.ts';
import { STEPS } from '../../../src/limits/steps.ts';
import { step } from '../../../src/machine.ts';
import { testEntities } from '../../../src/testing/index.ts';
import { usePostgres } from '../../durable/store/postgres/lab.ts';
import { freePort } from '../../support/free-port.ts';
import { describePostgres } from '../../support/postgres-server.ts';
import { runFiles } from '../pages/run-program.ts';
import { blockInComments } from './comments.ts';
import { load, sourceOf } from './load-source.ts';

const DAY_MS = 86_400_000;

const PAGES = {
  concepts: everyBlockOf('docs/start/concepts.md', 'ts'),
  events: everyBlockOf('docs/entities/events.md', 'ts'),
  steps: everyBlockOf('docs/entities/steps.md', 'ts'),
  jobs: everyBlockOf('docs/entities/jobs.md', 'ts'),
  timers: everyBlockOf('docs/entities/timers.md', 'ts'),
  messages: everyBlockOf('docs/entities/messages.md', 'ts'),
  children: everyBlockOf('docs/entities/children.md', 'ts'),
  limits: everyBlockOf('docs/entities/limits.md', 'ts'),
  lists: everyBlockOf('docs/entities/lists.md', 'ts'),
  history: everyBlockOf('docs/entities/history.md', 'ts'),
  feeds: everyBlockOf('docs/entities/feeds.md', 'ts'),
};

/** The program must print the comments that follow its calls of `console.log`, and then end. */
async function expectComments(blocks: readonly string[], main: string) {
  const files = filesOf(blocks);
  const comments = files[main]?.match(/(?<=console\.log\(.*\); \/\/ ).*/g) ?? [];
  const program = runFiles(files, main);
  expect(await program.exit(), program.log).toBe(0);
  expect(program.stdout.trimEnd().split('\n')).toEqual(comments);
}

const loadBlock = (block: string) => load(filesOf([block]));

async function started(options: Parameters<typeof testEntities>[0]) {
  const entities = await testEntities(options);
  onTestFinished(entities.dispose);
  // The kinds are loaded at run time, so they have no types.
  return entities as Awaited<ReturnType<typeof load>>;
}

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  const port = await freePort();
  onTestFinished(() => void server.close());
  await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
  return `http://127.0.0.1:${port}`;
}

test.each([
  ['concepts', 'main.ts'],
  ['events', 'main.ts'],
  ['steps', 'resolve.ts'],
  ['jobs', 'main.ts'],
  ['jobs', 'bulk.ts'],
  ['jobs', 'many.ts'],
  ['timers', 'hundred-days.ts'],
  ['messages', 'last-seat.ts'],
  ['messages', 'resend.ts'],
  ['children', 'main.ts'],
  ['limits', 'newsletter.ts'],
  ['lists', 'main.ts'],
  ['history', 'audit.ts'],
] as const)('on the page %s, the program %s prints what its comments say', (page, main) =>
  expectComments(PAGES[page], main),
);

test.each([
  ['released', 90_000],
  ['raced', 60_000],
])(
  'limits page: five hanging calls of the step `%s` release their permits after %i ms',
  async (name, ms) => {
    const { [name]: hung } = await loadBlock(filesOf(PAGES.limits)['thumbnails.ts'] ?? '');
    const clock = new SimulatedClock();
    for (const input of 'abcde') createActor(hung, { clock, input }).start();
    const healthy = step(async () => clock.now(), { limit: rulesOf(hung)?.limit });
    const actor = createActor(healthy, { clock }).start();
    clock.increment(ms);
    await expect.poll(() => actor.getSnapshot().output).toBe(ms);
  },
);

test('jobs page: the removal job finishes after a day, the report job runs at night, and signing an envelope sends a mail', async () => {
  const all = ['mails', 'removals', 'reports', 'envelope'].map(
    (name) => `export * from './${name}.ts';`,
  );
  const { mailKind, removalKind, reportKind, envelope } = await load({
    'all.ts': all.join(''),
    ...filesOf(PAGES.jobs),
  });
  const envelopes = defineKind({ name: 'envelopes', machine: envelope });
  const team = () => ({ members: ['ada', 'bob'] });
  const steps = { team, tell() {}, remove() {}, report() {}, send: () => 'sent' };
  const { of, skip } = await started({
    kinds: [mailKind, removalKind, reportKind, envelopes],
    steps,
  });
  const removal = await of(removalKind).create('r', { id: 'tea' });
  await (await of(envelopes).create('e')).ask({ type: 'sign' });
  await skip(DAY_MS + 1_000);
  expect((await removal.snapshot()).output).toEqual({ outcome: 'done', value: 2 });
  expect(await of(reportKind).list()).toMatchObject([{ key: '2026-01-01T02:00:00.000Z' }]);
  expect(await of(mailKind).count({ status: 'done' })).toBe(1);
});

test('jobs page: a run of the sweep job is skipped only while another run is active', () => {
  const main = `// overlap.ts
    import { Cluster } from 'chartmesh';
    import { entities, memoryStore } from 'chartmesh/durable';
    import { sweepKind } from './sweeps.ts';
    await Cluster.start({ store: memoryStore() });
    const sweeps = entities(Cluster, sweepKind);
    const run = async (key) => (await (await sweeps.create(key, { scheduledAt: 0 })).result()).outcome;
    globalThis.sweep = () => {
      globalThis.sweep = () => {};
      return run('second').then((outcome) => console.log(outcome)); // ended
    };
    console.log(await run('first')); // done
    console.log(await run('third')); // done
    await Cluster.stop();`;
  // The schedule is removed, so that it cannot start an extra run during the test.
  const sweeps = blockOf('docs/entities/jobs.md', '// sweeps.ts')
    .replace(/schedule: .*/, '')
    .replace("console.log('sweeping')", 'globalThis.sweep()');
  return expectComments([sweeps, main], 'overlap.ts');
});

test('jobs page: a sent ping is deleted after a minute, and a failed one stays', async () => {
  const { pingKind } = await load(
    filesOf(['// pings.ts', '// mails.ts'].map((name) => blockOf('docs/entities/jobs.md', name))),
  );
  const send = ({ input }: { input: { to: string } }) => {
    if (input.to === 'nobody') throw Object.assign(new Error('550'), { retryable: false });
  };
  const { of, skip } = await started({ kinds: [pingKind], steps: { send } });
  for (const to of ['ada', 'nobody']) await (await of(pingKind).create(to, { to })).result();
  await skip(61_000);
  expect(await of(pingKind).list()).toMatchObject([{ key: 'nobody', value: 'failed' }]);
});

test('terms page: the welcome sequence is still waiting after six days, and then finishes', async () => {
  const { welcomeKind } = await loadBlock(blockOf('docs/start/terms.md', '// welcome.ts'));
  const { of, skip } = await started({ kinds: [welcomeKind], steps: { welcome() {}, tips() {} } });
  const welcome = await of(welcomeKind).create('w', { to: 'ada' });
  await skip(6 * DAY_MS);
  expect((await welcome.snapshot()).value).toBe('week');
  expect(await welcome.result()).toEqual({ outcome: 'done' });
});

describe('feeds', () => {
  test('main.ts writes an invoice', () => expectComments(PAGES.feeds, 'main.ts'));
});

describePostgres('feeds with batch', () => {
  const lab = usePostgres();

  test('invoices.ts writes a row for each sale', async () => {
    const { writeInvoices } = await loadBlock(blockOf('docs/entities/feeds.md', '// invoices.ts'));
    await lab.sql({}, 'create table invoices (id text, cents integer)');
    const sold = (key: string, cents: number) => ({ key, emitted: [{ type: 'sold', cents }] });
    await writeInvoices(
      [sold('a', 5), { key: 'b', emitted: [] }, sold('b', 7)],
      await lab.client(),
    );
    expect(await lab.sql({}, 'table invoices')).toEqual([
      ['a', 5],
      ['b', 7],
    ]);
  });
});

test('the example of withDeferred defers an event in plain XState', () =>
  expectComments([blockInComments('src/durable/machine/defer.ts', 'createActor')], 'main.ts'));

test('terms page: a signup ends as confirmed after `confirm`, and otherwise expires after a week', async () => {
  const { signupKind } = await loadBlock(blockOf('docs/start/terms.md', '// signup.ts'));
  const { of, skip } = await started({ kinds: [signupKind], steps: { sendMail: () => {} } });
  const [ada, bob] = [await of(signupKind).create('ada'), await of(signupKind).create('bob')];
  await ada.post({ type: 'confirm' });
  await skip(7 * DAY_MS);
  expect([await ada.snapshot(), await bob.snapshot()]).toMatchObject([
    { value: 'confirmed' },
    { value: 'expired' },
  ]);
});

test('events page: a webhook that arrives before the charge step has finished is deferred until it has', async () => {
  const { paymentKind } = await loadBlock(blockOf('docs/entities/events.md', '// payment.ts'));
  const charge = ({ attempt }: { attempt: number }) => {
    if (attempt === 1) throw new Error('no response');
  };
  const { of, skip } = await started({ kinds: [paymentKind], steps: { charge } });
  const payment = await of(paymentKind).create('p-1');
  await payment.post({ type: 'settled' });
  expect(await payment.snapshot()).toMatchObject({ value: 'charging' });
  await skip(2_000);
  expect(await payment.snapshot()).toMatchObject({ value: 'paid' });
});

describe('steps', () => {
  async function output(main: string, env: object) {
    const files = { ...filesOf(PAGES.steps), 'main.ts': main };
    const program = runFiles(files, 'main.ts', { env: { ...process.env, ...env } });
    expect(await program.exit(), program.log).toBe(0);
    return program.stdout;
  }

  test('the charge is retried with the same idempotency key after status 503, and the order is declined after status 402', async () => {
    const keys: unknown[] = [];
    const BANK_URL = await serve(({ headers }, response) => {
      response.writeHead(keys.push(headers['idempotency-key']) === 1 ? 503 : 402).end();
    });
    const main = `
      import { createActor, toPromise } from 'xstate';
      import { orderKind } from './order.ts';
      const order = createActor(orderKind.machine, { input: { cents: 900 } });
      await toPromise(order.start());
      console.log(order.getSnapshot().value);`;
    expect(await output(main, { BANK_URL })).toBe('declined\n');
    expect(keys).toEqual([expect.any(String), keys[0]]);
  });

  test('the import continues at the page that failed', async () => {
    const paths: unknown[] = [];
    const SITE = await serve(({ url }, response) => {
      response.writeHead(paths.push(url) === 2 ? 503 : 200).end(url);
    });
    const main = `
      import { createActor, toPromise } from 'xstate';
      import { importPages } from './import-pages.ts';
      const urls = ['/a', '/b', '/c'].map((path) => process.env.SITE + path);
      await toPromise(createActor(importPages, { input: { urls } }).start());`;
    expect(await output(main, { SITE })).toBe('/a\n/b\n/c\n');
    expect(paths).toEqual(['/a', '/b', '/b', '/c']);
  });

  test.each([
    [[429, 200], 'published'],
    [[400], 'refused'],
    [[504], 'unconfirmed'],
  ])(
    'a social media post whose requests get the HTTP statuses %j ends in the state %s',
    async (statuses, value) => {
      let calls = 0;
      const NETWORK_URL = await serve((_, response) => {
        response.writeHead(statuses[calls++] ?? 200).end();
      });
      const main = `
      import { createActor, toPromise } from 'xstate';
      import { postKind } from './post.ts';
      const actor = createActor(postKind.machine, { input: { text: 'Hello' } }).start();
      await toPromise(actor);
      console.log(actor.getSnapshot().value);`;
      expect([await output(main, { NETWORK_URL }), calls]).toEqual([`${value}\n`, statuses.length]);
    },
  );

  test('`cancel` cancels a mail whose step is still queued, but lets a mail that is being sent finish', async () => {
    const main = `
      import { withDeferred } from 'chartmesh/machine';
      import { createActor, waitFor } from 'xstate';
      import { mail } from './mail.ts';
      const actors = [1, 2].map(() => createActor(withDeferred(mail)).start());
      for (const actor of actors) actor.send({ type: 'cancel' });
      for (const actor of actors) {
        console.log((await waitFor(actor, (state) => !state.matches('sending'))).value);
      }`;
    expect(await output(main, {})).toBe('sent\nsent\ncancelled\n');
  });

  test('docs/entities/steps.md states the real defaults for retries, timeout and backoff', () => {
    expect(sourceOf('docs/entities/steps.md').replace(/\s+/g, ' ')).toContain(
      'ten retries, a minute for each attempt, and a backoff that doubles from one second to five',
    );
    expect(STEPS).toMatchObject({
      retries: 10,
      timeoutMs: 60_000,
      minDelayMs: 1_000,
      maxDelayMs: 300_000,
    });
  });
});

test('timers: a sale can be returned for thirty days', async () => {
  const { saleKind } = await loadBlock(blockOf('docs/entities/timers.md', '// sale.ts'));
  const { of, skip } = await started({ kinds: [saleKind] });
  const [early, late] = [await of(saleKind).create('s-1'), await of(saleKind).create('s-2')];
  await skip(29 * DAY_MS);
  await early.ask({ type: 'return' });
  await skip(DAY_MS);
  await expect(late.ask({ type: 'return' })).rejects.toMatchObject({ reason: 'no_transition' });
});

describe('children', () => {
  async function output(statements: string) {
    const main = `
      import { Cluster } from 'chartmesh';
      import { entities, memoryStore } from 'chartmesh/durable';
      import { basketKind } from './basket.ts';
      import { orderKind } from './order.ts';
      import { shipmentKind } from './shipment.ts';
      await Cluster.start({ store: memoryStore() });
      const kinds = [basketKind, orderKind, shipmentKind];
      const [baskets, orders, shipments] = kinds.map((kind) => entities(Cluster, kind));
      ${statements}
      await parent.result();
      const { value, context } = await parent.snapshot();
      console.log(JSON.stringify({ value, context, dead: await shipments.deadLetters() }));
      await Cluster.stop();`;
    const program = runFiles({ ...filesOf(PAGES.children), 'main.ts': main });
    expect(await program.exit(), program.log).toBe(0);
    return JSON.parse(program.stdout);
  }

  test('an order that is cancelled too late ends as delivered', async () => {
    const result = await output(`
      const parent = await orders.create('o-1', { id: 'o-1', sku: 'tea' });
      await shipments.get('o-1').ask({ type: 'dispatch' });
      await parent.ask({ type: 'cancel' });
      // Unlike an ask, a post runs after the forwarded event.
      await shipments.get('o-1').post({ type: 'deliver' });`);
    expect(result).toMatchObject({ value: 'delivered', dead: [] });
  });

  test('a basket collects the output of each shipment', async () => {
    const result = await output(`
      const parent = await baskets.create('b-1', { skus: ['tea', 'cups'] });
      for (const { id, entity } of (await parent.snapshot()).questions) {
        const types = id === 'tea' ? ['dispatch', 'deliver'] : ['cancel'];
        for (const type of types) await shipments.get(entity.split('/')[1]).ask({ type });
      }`);
    expect(result).toMatchObject({
      value: 'ended',
      context: { isDelivered: { tea: true, cups: false } },
    });
  });
});
