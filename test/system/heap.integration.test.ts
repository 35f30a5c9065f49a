import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { Program } from '../support/program.ts';

/** Two nodes exchange 50 MiB of arrays, and the program prints the observable effects on V8. */
const PROGRAM = `
  import { constants, PerformanceObserver } from 'node:perf_hooks';
  import { setImmediate as turn } from 'node:timers/promises';
  import v8 from 'node:v8';
  import { runInNewContext } from 'node:vm';
  import { createTestCluster } from 'chartmesh/testing';
  const options = { host: '127.0.0.1', port: 0, ...JSON.parse(process.argv[1]) };
  const flags = v8.cachedDataVersionTag();
  const forced = new Set();
  new PerformanceObserver((entries) => {
    for (const { detail } of entries.getEntries()) {
      if (!(detail.flags & constants.NODE_PERFORMANCE_GC_FLAGS_FORCED)) continue;
      forced.add(detail.kind === constants.NODE_PERFORMANCE_GC_MINOR ? 'young' : 'other');
    }
  }).observe({ entryTypes: ['gc'] });
  const [a, b] = [createTestCluster(), createTestCluster()];
  await a.start({ nodeName: 'a', ...options });
  await b.start({ nodeName: 'b', ...options, seeds: [a.getLocalNodeId()] });
  a.actors.behaviors.register('measure', (bytes) => bytes.length);
  const ref = await b.actors.spawn('measure', { on: a.getLocalNodeId(), timeoutMs: 60_000 });
  const payload = new Uint8Array(262_144);
  let bytes = 0;
  for (let count = 0; count < 200; count += 1) bytes += await ref.ask(payload, { timeoutMs: 60_000 });
  await Promise.all([a.stop(), b.stop()]);
  await turn();
  console.log(JSON.stringify({
    bytes,
    forced: [...forced],
    gc: [typeof gc, runInNewContext('typeof gc')],
    hasSameFlags: v8.cachedDataVersionTag() === flags,
  }));
`;

const UNCHANGED = { bytes: 52_428_800, gc: ['undefined', 'undefined'], hasSameFlags: true };
const EXPOSED = { ...UNCHANGED, gc: ['function', 'function'] };

async function run(flags: readonly string[], options: string): Promise<unknown> {
  const cwd = fileURLToPath(new URL('../..', import.meta.url));
  const program = new Program([...flags, '--input-type=module', '-e', PROGRAM, options], { cwd });
  onTestFinished(() => program.dispose());
  expect(await program.exit(), program.log).toBe(0);
  return { ...JSON.parse(program.stdout), warnings: program.stderr.match(/CHARTMESH_\w+/g) ?? [] };
}

test('by default, a node changes no V8 flag and forces no garbage collection', async () => {
  expect(await run([], '{}')).toEqual({ ...UNCHANGED, forced: [], warnings: [] });
});

test('a node does not call an exposed `gc` without `collectGarbage`', async () => {
  expect(await run(['--expose-gc'], '{}')).toEqual({ ...EXPOSED, forced: [], warnings: [] });
});

test('with `collectGarbage` and an exposed `gc`, large messages cause young collections', async () => {
  const seen = await run(['--expose-gc'], '{"collectGarbage":true}');
  expect(seen).toEqual({ ...EXPOSED, forced: ['young'], warnings: [] });
});

test('with `collectGarbage` and no `gc`, each node warns, and changes no flag', async () => {
  const warnings = ['CHARTMESH_NO_GC', 'CHARTMESH_NO_GC'];
  expect(await run([], '{"collectGarbage":true}')).toEqual({ ...UNCHANGED, forced: [], warnings });
});
