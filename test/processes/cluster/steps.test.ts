/** A step and a pending ask outlive real processes. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../support/free-port.ts';
import { Program } from '../../support/program.ts';

const NODE = fileURLToPath(new URL('../../support/node-steps.mjs', import.meta.url));

describe('with SQLite', () => {
  test('a step keeps its idempotency key after kill -9 during a backoff and during an attempt', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'chartmesh-steps-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const start = (port: number, ...seeds: readonly string[]) => {
      const program = new Program([NODE, join(folder, 'shop.db'), String(port), ...seeds]);
      onTestFinished(() => program.dispose());
      return program;
    };
    const [port, otherPort] = [await freePort(), await freePort()];

    const first = start(port);
    const [, key] = await first.until(/attempt 1 of 5 as (\S+)\n/);
    await first.until(/charging paused/);
    first.dispose();
    await first.exit();

    // On a busy machine the backoff may have ended before the kill.
    const second = start(port);
    await second.until(/attempt [23] /);
    const third = start(otherPort, `shop@127.0.0.1:${port}`);
    await third.until(/started/);
    second.dispose();
    await third.until(/holds 1\n/);

    const attempts = [first, second, third].flatMap(
      ({ stdout }) => stdout.match(/attempt.*/g) ?? [],
    );
    expect(attempts.at(-1)).toBe(`attempt 3 of 5 as ${key}`);
    expect(attempts.filter((line) => !line.endsWith(` as ${key}`))).toEqual([]);
    expect(new Set(attempts).size).toBe(attempts.length);
  });
});
