import { fileURLToPath } from 'node:url';
import { runInNewContext } from 'node:vm';
import { gzipSync } from 'node:zlib';
import { buildSync } from 'esbuild';
import { expect, test } from 'vitest';

/** The built client after bundling. Bundling fails if it imports a Node.js module. */
function bundled() {
  const { outputFiles, metafile } = buildSync({
    entryPoints: [fileURLToPath(new URL('../../dist/client/index.js', import.meta.url))],
    bundle: true,
    minify: true,
    write: false,
    metafile: true,
    platform: 'browser',
    globalName: 'chartmesh',
  });
  return { code: outputFiles[0]?.text ?? '', inputs: Object.keys(metafile.inputs) };
}

test('the client is at most 7.5 kB gzipped, and includes no other package', () => {
  const { code, inputs } = bundled();
  expect(gzipSync(code).length).toBeLessThanOrEqual(7_500);
  expect(inputs.filter((path) => path.includes('node_modules'))).toEqual([]);
});

test('the client runs with web globals only', async () => {
  const state = { status: 'active', life: 'a', revision: 1, value: 'open', context: { cents: 5 } };
  const frames = [
    { type: 'hello', caller: 'ann', now: 0, pingMs: 15_000 },
    { type: 'state', kind: 'orders', key: 'o-1', state },
  ].map((frame) => `data: ${JSON.stringify(frame)}\n\n`);
  const fetch = async (url: string) =>
    url === '/api/ask' ? Response.json({ answer: 7, state }) : new Response(frames.join(''));
  const page = `(async () => {
    const order = chartmesh.connect('/api').entity('orders', 'o-1');
    const { cents } = await new Promise((resolve) => {
      const { unsubscribe } = order.subscribe(({ context }) => (unsubscribe(), resolve(context)));
    });
    return cents + (await order.ask({ type: 'add' }));
  })()`;
  const globals = {
    fetch,
    crypto,
    setTimeout,
    clearTimeout,
    AbortController,
    Headers,
    TextDecoder,
  };
  expect(await runInNewContext(bundled().code + page, globals)).toBe(12);
});
