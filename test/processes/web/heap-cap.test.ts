import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { fork } from '../../../harness/child-process.mjs';
import { freePort } from '../../support/free-port.ts';

/** Opens a stream, and counts its first states by status. The stream stays open. */
async function watch(url: string, keys: readonly string[]): Promise<Record<string, number>> {
  const response = await fetch(`${url}/watch`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ entities: keys.map((key) => ({ kind: 'notes', key })) }),
  });
  const counts: Record<string, number> = {};
  let [rest, left] = ['', new Set(keys).size];
  for await (const chunk of response.body?.values({ preventCancel: true }) ?? []) {
    const frames = (rest + Buffer.from(chunk).toString('latin1')).split('\n\n');
    rest = frames.pop() ?? '';
    for (const frame of frames) {
      const [, status] = /"status":"(\w+)"/.exec(frame.slice(0, 200)) ?? [];
      if (status === undefined) continue;
      counts[status] = (counts[status] ?? 0) + 1;
      left -= 1;
    }
    if (left <= 0) break;
  }
  // A response that is garbage collected would close its stream.
  onTestFinished(() => response.body?.cancel().catch(() => {}));
  return counts;
}

const page = (from: number) => Array.from({ length: 100 }, (_, n) => `n${from + n}`);

test.each([
  ['one note, 100 times each', 1, () => Array(100).fill('n0'), { active: 1 }],
  ['the same 100 notes', 100, () => page(0), { active: 100 }],
  ['2,000 notes', 2_000, (n: number) => page(100 * n), undefined],
])(
  'a server with a heap of 200 MB survives 20 streams of one caller who watches notes of 60 kB: %s',
  { timeout: 300_000 },
  async (_, notes, keysOf, expected) => {
    const program = fileURLToPath(new URL('heap-cap-server.mjs', import.meta.url));
    const given = [notes, await freePort()].map(String);
    const child = fork(program, given, { execArgv: ['--max-old-space-size=200'] });
    onTestFinished(() => void child.kill('SIGKILL'));
    const ended = once(child, 'exit').then(() => ['the server has ended']);
    const [url] = await Promise.race([once(child, 'message'), ended]);
    const counts = [];
    for (let n = 0; n < 20; n += 1) counts.push(await watch(url, keysOf(n)));
    if (expected) expect(counts).toEqual(Array(20).fill(expected));
    else expect([counts[0], counts[19]?.active === 100]).toEqual([{ active: 100 }, false]);
    expect(child.exitCode ?? child.signalCode).toBeNull();
  },
);
