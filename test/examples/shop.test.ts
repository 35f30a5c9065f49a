/** Runs the shop of the README as it is written, in two processes of which one is killed. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { blockOf } from '../../harness/manual/blocks.ts';
import { openDatabase } from '../../src/durable/store/sqlite/driver.ts';
import { blockInComments } from '../manual/programs/comments.ts';
import { ROOT } from '../package/packed.ts';
import { Program } from '../support/program.ts';

function newShop() {
  // The folder is inside the checkout, so that the import 'chartmesh' resolves to this package.
  mkdirSync(join(ROOT, '.tmp'), { recursive: true });
  const cwd = mkdtempSync(join(ROOT, '.tmp/shop-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  writeFileSync(join(cwd, 'shop.mjs'), blockOf('README.md', '// shop.mjs'));
  const run = (...args: readonly string[]) => {
    const program = new Program(['shop.mjs', ...args], {
      cwd,
    });
    onTestFinished(() => program.dispose());
    return program;
  };
  return { run, file: join(cwd, 'shop.db') };
}

describe('the shop', () => {
  test('ships an order after the process that took the payment was killed', async () => {
    const { run, file } = newShop();
    const first = run('pay');
    await first.until(/o-17 is paid/);
    const second = run();
    await second.until(/o-17 is paid/);
    first.child.kill('SIGKILL');
    await second.until(/o-17 is shipped/);
    expect(second.stdout).toBe('o-17 is paid\no-17 is shipped\n');
    expect(first.stderr).toBe('');
    expect(second.stderr).toMatch(/^chartmesh \[NODE_DOWN] node down: node@[^\n]*\n$/);

    const database = openDatabase(file);
    onTestFinished(() => void database.close());
    const rows = database
      .prepare(blockInComments('src/durable/entity-types.ts', 'select '))
      .all({});
    expect(rows).toEqual([
      expect.objectContaining({ key: 'o-17', state: 'shipped', halted: null }),
    ]);
  });
});
