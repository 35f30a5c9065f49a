/** Each `js` block of these pages is a whole program, and prints the text of its last comment. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { EntityErrorReason, KindOptions } from '../../src/durable/index.ts';
import { DURABLE } from '../../src/limits/durable.ts';
import { blockOf } from '../readme/blocks.ts';
import { backticked, section, tableRows } from '../readme/markdown.ts';
import { freePort } from '../support/free-port.ts';
import { Program } from '../support/program.ts';
import { describeSqlite } from '../support/sqlite.ts';

const root = fileURLToPath(new URL('../../', import.meta.url));
const read = (path: string) => readFileSync(`${root}${path}`, 'utf8');

/** Inside the checkout, so that 'chartmesh' is this package. */
function newFolder(): string {
  mkdirSync(`${root}.tmp`, { recursive: true });
  const folder = mkdtempSync(`${root}.tmp/docs-`);
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

async function output(source: string): Promise<string> {
  const folder = newFolder();
  const port = await freePort();
  const program = source.replace("host: '127.0.0.1'", `$&, port: ${port}`);
  writeFileSync(`${folder}/program.mjs`, program);
  // Node.js 22 prints a warning about its built-in SQLite.
  const child = new Program(['--disable-warning=ExperimentalWarning', `${folder}/program.mjs`]);
  onTestFinished(() => child.dispose());
  expect(await child.exit(), child.log).toBe(0);
  expect(child.stderr).toBe('');
  return child.stdout;
}

test.each([
  [
    'docs/history.md',
    "1 ada { type: 'xstate.init', input: { seats: 2 } } open\n2 checkout { type: 'pay', card: '[hidden]' } paid\n",
    blockOf('docs/history.md', 'Cluster.start('),
  ],
  ['docs/lists.md', 'o-1 paid 1\n', blockOf('docs/lists.md', 'o-1 paid 1')],
  ['docs/lists.md', 'cups tea\n', blockOf('docs/lists.md', 'cups tea')],
])('the program of %s prints its result and ends', async (_, printed, source) => {
  expect(await output(source)).toBe(printed);
});

describeSqlite('docs/feeds.md', () => {
  test('has a program that writes an invoice, and ends', async () => {
    const file = JSON.stringify(`${newFolder()}/shop.db`);
    const source = blockOf('docs/feeds.md', 'Cluster.start(').replace("'shop.db'", file);
    expect(await output(source)).toBe("[ { id: 'o-17', cents: 4200 } ]\n");
  });
});

describe('docs/versions.md', () => {
  const versions = blockOf('docs/versions.md', 'memoryStore()');

  test('has a program that migrates an entity, and prints its result', async () => {
    expect(await output(versions)).toBe("{ cents: 420, currency: 'EUR' }\n");
  });

  test('has a kind that rolls a deploy back', async () => {
    const back = `
      await orders.stop();
      {
        const machine = old;
        const kind = ${blockOf('docs/versions.md', 'version: 1')}
        console.log((await entities(Cluster, kind).get('o-17').snapshot()).value);
      }
      await Cluster.stop();`;
    expect(await output(versions.replace('await Cluster.stop();', back))).toMatch(/\nopen\n$/);
  });

  describeSqlite('with kinds in TypeScript', () => {
    const imports = `
      import { Cluster } from 'chartmesh';
      import { defineKind, entities, sqliteStore } from 'chartmesh/durable';
      import { createMachine, fromPromise } from 'xstate';`;

    test('has commands that print its report', async () => {
      const folder = newFolder();
      const store = `${folder}/orders.db`;
      await output(`${imports}
        const states = { open: { on: { pay: 'charging' } }, charging: { invoke: { src: 'charge' } } };
        const actors = { charge: fromPromise(() => new Promise(() => {})) };
        const machine = createMachine({ initial: 'open', states }, { actors });
        await Cluster.start({ store: sqliteStore(${JSON.stringify(store)}) });
        const orders = entities(Cluster, defineKind({ name: 'orders', machine, handOverMs: 1 }));
        for (let n = 0; n < 24; n += 1) await orders.create('o-' + n);
        for (let n = 0; n < 12; n += 1) await orders.get('o-' + n).ask({ type: 'pay' });
        await Cluster.stop();`);
      mkdirSync(`${folder}/src`);
      // No Node.js version runs an enum by default.
      const kinds = `${imports}
        enum Version { Second = 2 }
        const states = { open: { after: { closeIn: {} } }, charging: {} };
        const machine = createMachine({ initial: 'open', states }, { delays: { closeIn: 1e6 } });
        const version: number = Version.Second;
        export const orders = defineKind({ name: 'orders', machine, version, migrate: { 1: {} } });`;
      writeFileSync(`${folder}/src/kinds.ts`, kinds);

      const printed: string[] = [];
      for (const line of blockOf('docs/versions.md', 'npx chartmesh').trim().split('\n')) {
        const [, , command = '', module, flag = ''] = line.split(' ');
        const args = [command, `${folder}/${module}`, flag, store];
        const child = new Program([`${root}dist/cli/main.js`, ...args]);
        onTestFinished(() => child.dispose());
        expect(await child.exit(), child.log).toBe(1);
        printed.push(child.stdout);
      }
      const withoutCounts = (text = '') =>
        text.replace(/("o-\d+", )+…/g, 'KEYS').replace(/(?<=[:,] |o-)\d(,?\d)*/g, 'N');
      const report = blockOf('docs/versions.md', '9,316 read');
      expect(withoutCounts(printed[0])).toBe(withoutCounts(report));
      expect(printed[1]).toContain('12 migrated');
    });
  });
});

test('docs/durable.md has every reason of an EntityError', () => {
  const reasons: Record<EntityErrorReason, true> = {
    threw: true,
    halted: true,
    unreadable: true,
    not_storable: true,
    no_transition: true,
    not_an_event: true,
    once_conflict: true,
    too_many_deferred: true,
    store: true,
    forgotten: true,
    not_allowed: true,
    not_served: true,
    not_used: true,
    timeout: true,
    cancelled: true,
    stopped: true,
    finished: true,
    too_large: true,
    overloaded: true,
    crashed: true,
    not_found: true,
    exists: true,
    no_output: true,
    invalid: true,
    outdated: true,
    unexpected: true,
  };
  const rows = tableRows(section(read('docs/durable.md'), 'Errors'));
  expect(rows.flatMap(([cell = '']) => backticked(cell)).sort()).toEqual(
    Object.keys(reasons).sort(),
  );
});

test('docs/durable.md has every option of a kind, with its default', () => {
  const rows = tableRows(section(read('docs/durable.md'), 'Kinds')).map(([cell = '', value]) => [
    backticked(cell)[0],
    value,
  ]);
  const options: Partial<Record<keyof KindOptions<string, never, never, never, 1>, string>> = {
    name: 'required',
    machine: 'required',
    input: 'none',
    schema: 'none',
    index: 'none',
    sort: 'none',
    history: 'off',
    feeds: 'none',
    version: '1',
    migrate: 'none',
    idleMs: DURABLE.idleMs.toLocaleString('en'),
    forgetAfterMs: 'never',
    onceForMs: 'a day',
    handOverMs: DURABLE.handOverMs.toLocaleString('en'),
    maxAwake: 'no limit',
    keepAwake: 'none',
  };
  expect(rows.slice(-Object.keys(options).length)).toEqual(Object.entries(options));
});
