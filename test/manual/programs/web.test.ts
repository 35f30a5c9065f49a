/**
 * Runs the server and the page of docs/entities/browser.md together, and checks the numbers in the
 * reference of the web API.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { buildSync } from 'esbuild';
import { expect, onTestFinished, test } from 'vitest';
import { blockOf } from '../../../harness/manual/blocks.ts';
import { WEB_LIMITS } from '../../../src/limits/web.ts';
import { Refusal } from '../../../src/web/refusal.ts';
import { freePort } from '../../support/free-port.ts';
import { Program } from '../../support/program.ts';
import { commentsOf } from './comments.ts';

const root = fileURLToPath(new URL('../../../', import.meta.url));
/** The items of a list in a doc comment that have a name and a number, as in "- `streams` (20)". */
const rowsOf = (path: string) =>
  [...commentsOf(path).matchAll(/^- `(\w+)` \(([\d,]+)\)/gm)].map(
    ([, name, value = '']) => [name, Number(value.replaceAll(',', ''))] as const,
  );

const MAIN = `
  import { Cluster } from 'chartmesh';
  import { renderToStaticMarkup } from 'react-dom/server';
  import { client, Order } from './page.tsx';
  import { server, sessions } from './server.ts';
  sessions.set(null, { id: 'ann' });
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

test('the server and the page of docs/entities/browser.md pay an order', async () => {
  mkdirSync(`${root}.tmp`, { recursive: true });
  const folder = mkdtempSync(`${root}.tmp/docs-`);
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const port = await freePort();
  const files = {
    'order.ts': blockOf('docs/entities/browser.md', '// order.ts'),
    'server.ts': blockOf('docs/entities/browser.md', '// server.ts').replace('3000', `${port}`),
    'page.tsx': blockOf('docs/entities/browser.md', 'useSelector(order').replace(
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

test('the reference lists every limit of `web`, with its default', () => {
  expect(rowsOf('src/web/options.ts')).toEqual(Object.entries(WEB_LIMITS));
});

test('the reference lists the right HTTP status for each reason of a refusal', () => {
  const rows = rowsOf('src/client/protocol.ts');
  expect(rows).toHaveLength(16);
  expect(rows.map(([reason]) => [reason, new Refusal(reason as never).status])).toEqual(rows);
});
