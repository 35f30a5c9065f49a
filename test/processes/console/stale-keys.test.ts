/** The repair of stale debounced keys on PostgreSQL, from the command line and from the console. */
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { debounced, defineKind, entities, postgresStore } from '../../../src/durable/index.ts';
import { sequence } from '../../../src/machine.ts';
import { describeBrowser, openBrowser } from '../../support/browser.ts';
import { textsOf } from '../../support/console-page.ts';
import { LocalNode } from '../../support/local-node.ts';
import { describePostgres, PostgresServer } from '../../support/postgres-server.ts';
import { Program } from '../../support/program.ts';

const PROGRAM = fileURLToPath(new URL('../../../dist/cli/main.js', import.meta.url));
const PATIENTLY = { timeout: 180_000, interval: 500 };
const TEST = { timeout: 400_000 };

let server: PostgresServer;

/** Each of `count` keys is stale with revision 1. */
async function outage(name: string, count: number) {
  await server.tool('createdb', [name]);
  const { user, host } = server.options;
  const store = postgresStore(`postgres://${user}@/${name}?host=${host}`);
  const node = await LocalNode.start({ store, guestsMayManage: true, logger: false });
  const provider = { isDown: true, saves: new Map<string, number[]>() };
  const machine = sequence<{ page: string; revision: number }>()
    .step(
      'save',
      ({ input: { page, revision } }) => {
        if (provider.isDown) throw new Error('status 503');
        provider.saves.set(page, [...(provider.saves.get(page) ?? []), revision]);
      },
      { retries: 0, mayFail: 'always' },
    )
    .done();
  const kind = defineKind({ name, machine, forgetAfterMs: 86_400_000 });
  const [jobs, soon] = [entities(node.cluster, kind), entities(node.cluster, debounced(kind))];
  await soon.started;
  const pages = Array.from({ length: count }, (_, index) => `p${index}`);
  const latest = new Map<string, number>();
  const edit = (page: string) => {
    const revision = (latest.get(page) ?? 0) + 1;
    latest.set(page, revision);
    return soon.get(page).post({ type: 'run', input: { page, revision } }, { timeoutMs: 60_000 });
  };
  const reach = (state: 'stale' | 'idle', keys = count) =>
    expect.poll(() => soon.count({ in: state }), PATIENTLY).toBe(keys);
  const start = (...args: string[]) => {
    const program = new Program([PROGRAM, ...args, '--seed', node.id]);
    onTestFinished(() => program.dispose());
    return program;
  };
  const cli = async (...args: string[]) => {
    const program = start(...args, '--timeout', '60');
    return { code: await program.exit(), text: program.log };
  };
  const open = async (path: string) => {
    const [address = ''] = await start('console', '--port', '0', '--no-open', '--manage').until(
      /http:\S+/,
    );
    const browser = await openBrowser();
    onTestFinished(() => browser.close());
    const page = await browser.newPage();
    await page.goto(address);
    const visit = (to: string) => page.goto(new URL(to, address).href);
    await visit(path);
    return { page, visit };
  };
  /** Once the repair has begun, edits every fifth page. */
  const editDuringRepair = async () => {
    await expect.poll(() => provider.saves.size, { ...PATIENTLY, interval: 10 }).toBeGreaterThan(0);
    for (const page of pages.toSorted().filter((_, index) => index % 5 === 0)) await edit(page);
  };
  const expectRepaired = async () => {
    const wrong = () =>
      pages.filter((page) => provider.saves.get(page)?.at(-1) !== latest.get(page));
    await expect.poll(wrong, PATIENTLY).toEqual([]);
    await reach('idle');
    const histories = new Set([...provider.saves.values()].map(String));
    expect([...histories].filter((each) => !['1', '2', '1,2'].includes(each))).toEqual([]);
    await expect
      .poll(() => cli('doctor', '--strict'), PATIENTLY)
      .toEqual({ code: 0, text: expect.not.stringMatching(/stale|failed|Fix/) });
  };
  await Promise.all(pages.map(edit));
  await reach('stale');
  return { provider, jobs, edit, reach, cli, open, editDuringRepair, expectRepaired };
}

describePostgres('stale debounced keys', () => {
  beforeAll(async () => {
    server = await PostgresServer.start();
  });
  afterAll(() => server.stop());

  test('`retry --failed` repairs 1,000 keys while new events arrive', TEST, async () => {
    const { provider, cli, editDuringRepair, expectRepaired } = await outage('pages', 1_000);
    const advice = /1,000 debounced keys are stale.*chartmesh retry pages.debounced --failed/s;
    await expect.poll(async () => (await cli('doctor')).text, PATIENTLY).toMatch(advice);
    provider.isDown = false;
    const repair = cli('retry', 'pages.debounced', '--failed', '--yes');
    await editDuringRepair();
    expect(await repair).toEqual({ code: 0, text: expect.stringContaining('of 1,000 entities') });
    await expectRepaired();
  });

  test(
    "with the jobs' kind, `retry --failed` skips superseded jobs, and says so",
    TEST,
    async () => {
      const { provider, jobs, edit, reach, cli, expectRepaired } = await outage('posts', 3);
      await edit('p0');
      await expect.poll(() => jobs.count({ in: 'failed' })).toBe(4);
      await reach('stale');
      provider.isDown = false;
      expect(await cli('retry', 'posts', '--failed', '--yes')).toEqual({
        code: 0,
        text: expect.stringMatching(/3 of 4 entities retried.*1 skipped as superseded/s),
      });
      await expectRepaired();
    },
  );

  describeBrowser('in the console', () => {
    test('"Retry all" repairs 1,000 keys while new events arrive', TEST, async () => {
      const { provider, open, editDuringRepair, expectRepaired } = await outage('files', 1_000);
      const { page, visit } = await open('.');
      const texts = async (selector: string) => (await textsOf(page, selector)).join('\n');
      await expect
        .poll(() => texts('main'), PATIENTLY)
        .toContain('files: 1,000 debounced keys are stale');
      provider.isDown = false;
      await page.getByRole('button', { name: 'Retry all' }).click();
      await page.getByRole('button', { name: 'Retry 1,000 keys' }).click();
      await editDuringRepair();
      await expect
        .poll(() => texts('dialog'), PATIENTLY)
        .toMatch(/retried.* [\d,]+ went on Close$/);
      await expectRepaired();
      await visit('.');
      await expect.poll(() => texts('main'), PATIENTLY).toContain('No problems');
    });

    test(
      'pages offer "Retry" only where it helps, and the jobs have "Retry all" too',
      TEST,
      async () => {
        const { provider, jobs, edit, reach, open } = await outage('cards', 3);
        const [superseded, forgotten] = await jobs.list();
        await edit('p0');
        await expect.poll(() => jobs.count({ in: 'failed' })).toBe(4);
        await reach('stale');
        await jobs.forget(forgotten?.key ?? '');
        provider.isDown = false;
        const { page, visit } = await open('entities/cards.debounced/p1');
        const texts = async (selector: string) => (await textsOf(page, selector)).join('\n');
        await expect.poll(() => texts('.verdict')).toMatch(/503 .*job is gone.*give it up\.$/);
        await expect.poll(() => texts('main')).not.toContain('defineKind');
        await visit(`entities/cards/${superseded?.key}`);
        await expect.poll(() => texts('.verdict')).toMatch(/a newer input has run\.$/);
        await visit('entities/cards.debounced/p2');
        await page.getByRole('button', { name: 'Retry' }).click();
        await page.getByRole('dialog').getByRole('button', { name: 'Retry' }).click();
        await reach('idle', 1);
        await visit('entities/cards?state=sequence.failed');
        await page.getByRole('button', { name: 'Retry all' }).last().click();
        await page.getByRole('button', { name: 'Retry 3 jobs' }).click();
        await expect.poll(() => texts('dialog')).toMatch(/1 of 3 retried.*2 skipped as superseded/);
        await reach('idle', 2);
        expect(Object.fromEntries(provider.saves)).toEqual({ p0: [2], p2: [1] });
      },
    );
  });
});
