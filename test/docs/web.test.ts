/** docs/web.md: its server and its page run together, and its tables are true. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { buildSync } from 'esbuild';
import { expect, onTestFinished, test } from 'vitest';
import { WEB_LIMITS } from '../../src/limits/web.ts';
import { Refusal } from '../../src/web/refusal.ts';
import { blockOf } from '../readme/blocks.ts';
import { backticked, section, tableRows } from '../readme/markdown.ts';
import { freePort } from '../support/free-port.ts';
import { Program } from '../support/program.ts';

const root = fileURLToPath(new URL('../../', import.meta.url));
const rowsOf = (heading: string) =>
  tableRows(section(readFileSync(`${root}docs/web.md`, 'utf8'), heading)).map(
    ([name = '', value = '']) => [backticked(name)[0], Number(value.replaceAll(',', ''))] as const,
  );

const shopAt = (port: number) => `
  import { Cluster } from 'chartmesh';
  import { defineKind, memoryStore } from 'chartmesh/durable';
  import { createMachine } from 'xstate';
  await Cluster.start({ store: memoryStore(), port: ${port} });
  const pay = { guard: ({ context }) => context.cents > 0, target: 'paid' };
  const states = { open: { on: { pay } }, paid: {} };
  const machine = createMachine({ context: ({ input }) => input, initial: 'open', states });
  export const orderKind = defineKind({ name: 'orders', machine });
  export const loginOf = () => ({ id: 'ann' });`;

const MAIN = `
  import { Cluster } from 'chartmesh';
  import { renderToStaticMarkup } from 'react-dom/server';
  import { client, Order } from './page.tsx';
  import { server } from './server.ts';
  const show = (id) => console.log(renderToStaticMarkup(<Order id={id} />));
  const [empty, full] = [client.entity('orders', 'a'), client.entity('orders', 'b')];
  show('a');
  await empty.create({ cents: 0 });
  await full.create({ cents: 420 });
  show(empty.key);
  show(full.key);
  await full.ask({ type: 'pay' });
  show(full.key);
  server.close();
  await Cluster.stop();`;

test('the server and the page of docs/web.md pay an order', async () => {
  mkdirSync(`${root}.tmp`, { recursive: true });
  const folder = mkdtempSync(`${root}.tmp/docs-`);
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const port = await freePort();
  const files = {
    'shop.ts': shopAt(await freePort()),
    'server.ts': blockOf('docs/web.md', 'loginOf(request)').replace('3000', `${port}`),
    'page.tsx': blockOf('docs/web.md', 'useSelector(order').replace(
      "'/api'",
      `'http://127.0.0.1:${port}/api'`,
    ),
    'main.tsx': MAIN,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(`${folder}/${name}`, text);
  buildSync({
    entryPoints: [`${folder}/main.tsx`],
    outfile: `${folder}/main.mjs`,
    bundle: true,
    format: 'esm',
    platform: 'node',
    packages: 'external',
    jsx: 'automatic',
  });
  const child = new Program([`${folder}/main.mjs`]);
  onTestFinished(() => child.dispose());
  expect(await child.exit(), child.log).toBe(0);
  expect(child.stdout.trim().split('\n')).toEqual([
    '<p>loading</p>',
    '<button disabled="">Pay 0 cents</button>',
    '<button>Pay 420 cents</button>',
    '<p>Thank you</p>',
  ]);
});

test('docs/web.md has every limit, with its default', () => {
  expect(rowsOf('Limits')).toEqual(Object.entries(WEB_LIMITS));
});

test('docs/web.md has the status of each reason', () => {
  const rows = rowsOf('Errors');
  expect(rows).toHaveLength(16);
  expect(rows.map(([reason]) => [reason, new Refusal(reason as never).status])).toEqual(rows);
});
