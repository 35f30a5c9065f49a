/** A step blocks the event loop of a real process, while another process serves the same kind. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, onTestFinished, test } from 'vitest';
import { openDatabase } from '../../../src/durable/store/sqlite/driver.ts';
import { callProgram } from '../../support/call-program.ts';
import { freePort } from '../../support/free-port.ts';
import { Program } from '../../support/program.ts';

const NODE = fileURLToPath(new URL('../../support/node-blocking.mjs', import.meta.url));
const PATIENCE = { interval: 100 };

/** The first node is alone when its step begins to block. The second one has the default lease. */
async function startBlocked(options: { leaseMs?: number; awaitsFirst?: boolean }) {
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-leases-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const start = async (given: object) => {
    const program = new Program([
      NODE,
      folder,
      JSON.stringify({ port: await freePort(), ...given }),
    ]);
    onTestFinished(async () => {
      program.dispose();
      await program.exit();
    });
    return program;
  };
  const port = await freePort();
  const blocked = await start({ ...options, port, creates: true });
  await blocked.until(/attempt 1\n/);
  const rival = await start({});
  await rival.until(/started\n/);
  return {
    blocked,
    rival,
    folder,
    seed: `127.0.0.1:${port}`,
    release: () => writeFileSync(join(folder, 'release'), ''),
  };
}

describe('with SQLite', () => {
  test('a step that blocks the event loop for less than `leaseMs` is not taken over, and runs once', async () => {
    const { blocked, rival, folder, release } = await startBlocked({ leaseMs: 120_000 });
    const database = openDatabase(join(folder, 'exports.db'));
    onTestFinished(() => void database.close());
    database.exec('pragma busy_timeout = 30000');
    // Wait for twelve lease renewals of the second node. They take longer than the default lease,
    // even though the first few follow each other quickly.
    const renewals = database.prepare('select 1 from chartmesh_life where beat >= 12');
    await expect.poll(() => renewals.all({}).length, PATIENCE).toBe(1);
    release();
    await blocked.until(/done\n/);
    expect(blocked.stdout).toBe('started\nattempt 1\ndone\n');
    expect(rival.stdout).not.toContain('attempt');
  });

  test.each([
    ['before', false, /The step renderSheet blocked the event loop for \d+\.\d s/],
    ['after', true, /blocked, or the process paused, for \d+\.\d s while the step renderSheet was/],
  ])(
    'a step that blocks the event loop %s its first await is reported by name after another node has taken over',
    async (_, awaitsFirst, message) => {
      const { blocked, rival, seed, release } = await startBlocked({ awaitsFirst });
      await rival.until(/attempt 2\ndone\n/);
      release();
      const [report] = await blocked.until(/EVENT_LOOP_BLOCKED exports\/sheet: .*\n/);
      expect(report).toMatch(message);
      expect(report).toContain('after 4000 ms (leaseMs)');

      const doctor = ['doctor', '--strict', '--seed', seed];
      await expect
        .poll(() => callProgram(doctor), PATIENCE)
        .toMatchObject({
          code: 0,
          stdout: expect.stringMatching(
            /while the step "exports\/renderSheet" ran\.\n {2}Leases last \d+ s .*\n.*worker thread.*graceMs/,
          ),
        });
    },
  );
});
