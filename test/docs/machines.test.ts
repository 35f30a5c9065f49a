/** docs/machines.md: its programs run, and its defaults hold. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { STEPS } from '../../src/limits/steps.ts';
import { blockOf } from '../readme/blocks.ts';
import { backticked, section, tableRows } from '../readme/markdown.ts';
import { freePort } from '../support/free-port.ts';
import { Program } from '../support/program.ts';

const root = fileURLToPath(new URL('../../', import.meta.url));

/** In a folder inside the checkout, so that 'chartmesh' is this package. */
async function run(file: string, source: string, args: readonly string[] = [], env = {}) {
  mkdirSync(`${root}.tmp`, { recursive: true });
  const cwd = mkdtempSync(`${root}.tmp/docs-`);
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  writeFileSync(`${cwd}/subscription.mjs`, blockOf('docs/machines.md', '// subscription.mjs'));
  writeFileSync(`${cwd}/payment.mjs`, blockOf('docs/machines.md', '// payment.mjs'));
  writeFileSync(`${cwd}/${file}`, source);
  const program = new Program([...args, file], { cwd, env: { ...process.env, ...env } });
  onTestFinished(() => program.dispose());
  expect([await program.exit(), program.stderr], program.log).toEqual([0, '']);
  return program.stdout;
}

test('its test in plain XState passes', async () => {
  expect(await run('test.mjs', blockOf('docs/machines.md', 'SimulatedClock()'))).toBe('');
});

test('its early event is deferred in plain XState', async () => {
  expect(await run('early.mjs', blockOf('docs/machines.md', 'withDeferred(payment)'))).toBe('');
});

test('its step retries a status 503 under one key, and gives up at 402', async () => {
  const keys: unknown[] = [];
  const bank = createServer(({ headers }, response) => {
    response.writeHead(keys.push(headers['idempotency-key']) === 1 ? 503 : 402).end();
  });
  const port = await freePort();
  onTestFinished(() => void bank.close());
  await new Promise<void>((resolve) => bank.listen(port, '127.0.0.1', resolve));
  const source = `
    import { createActor, toPromise } from 'xstate';
    import { subscription } from './subscription.mjs';
    const charge = createActor(subscription.implementations.actors.charge, { input: 900 });
    await toPromise(charge.start()).catch((error) => console.log(error.message));
  `;
  expect(await run('bank.mjs', source, [], { BANK: `http://127.0.0.1:${port}` })).toBe(
    'status 402\n',
  );
  expect(keys).toEqual([expect.any(String), keys[0]]);
});

test('its import continues at the page that failed', async () => {
  const source = `${blockOf('docs/machines.md', '// import-rows.mjs')}
    import { createActor, toPromise } from 'xstate';
    const pages = [];
    const importPage = async (page) => {
      if (pages.push(page) === 2) throw new Error('503');
    };
    await toPromise(createActor(importRows(importPage), { input: { pages: 3 } }).start());
    console.log(pages.join());
  `;
  expect(await run('import.mjs', source)).toBe('0,1,1,2\n');
});

test('its limit lets ten mails through, and then serves the other tenant', async () => {
  const source = `${blockOf('docs/machines.md', '// send-mail.mjs')}
    import { createActor, toPromise } from 'xstate';
    const sent = [];
    const logic = sendMail(async ({ tenant }) => void sent.push(tenant));
    const start = (tenant) => toPromise(createActor(logic, { input: { tenant } }).start());
    await Promise.all([...'aaaaaaaaaaaaaab'].map(start));
    console.log(sent.join(''));
  `;
  expect(await run('mail.mjs', source)).toBe('aaaaaaaaaaabaaa\n');
});

test('its types compile', async () => {
  const tsc = [`${root}node_modules/typescript/bin/tsc`, '--ignoreConfig', '--noEmit', '--strict'];
  const source = blockOf('docs/machines.md', 'interface Kinds');
  expect(await run('kinds.ts', source, [...tsc, '--skipLibCheck', '--module', 'nodenext'])).toBe(
    '',
  );
});

test('its defaults hold', () => {
  const page = section(readFileSync(`${root}docs/machines.md`, 'utf8'), 'Steps');
  const defaults = tableRows(page)
    .slice(0, 4)
    .map(([name = '', value = '']) => [backticked(name)[0], Number(value.replace(',', ''))]);
  const { retries, minDelayMs, maxDelayMs, timeoutMs } = STEPS;
  expect(defaults).toEqual(Object.entries({ retries, minDelayMs, maxDelayMs, timeoutMs }));
});
