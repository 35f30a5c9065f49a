import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities, memoryStore, sqliteStore } from '../../src/durable/index.ts';
import { systemClock } from '../../src/system/clock.ts';
import { callProgram } from '../support/call-program.ts';
import { LocalNode } from '../support/local-node.ts';
import { newFile } from '../support/sqlite.ts';

const MODULE = fileURLToPath(new URL('receipts-kind.mjs', import.meta.url));

describe('with a file of SQLite', () => {
  test('`check` says how many entities a new `forgetAfterMs` will delete', async () => {
    const file = newFile();
    const machine = createMachine({ initial: 'paid', states: { paid: { type: 'final' } } });
    const { cluster } = await LocalNode.start({ nodeName: 'till' });
    const kind = defineKind({ name: 'receipts', machine });
    const receipts = entities(cluster, kind, { store: sqliteStore(file) });
    await receipts.started;
    await Promise.all([receipts.create('1'), receipts.create('2')]);
    await cluster.stop();
    const { code, stdout } = await callProgram(['check', MODULE, '--store', file]);
    expect(stdout).toContain('\n  forgetAfterMs will delete 2 of them\n');
    expect(code).toBe(0);
    const skipped = await callProgram(['check', MODULE, '--store', file, '--skip-finished']);
    expect(skipped.stdout).toContain('\n  note: forgetAfterMs may delete finished entities');
  });
});

test('`doctor` reports a shortened `forgetAfterMs` that has not taken effect yet, until it is rolled back', async () => {
  const machine = createMachine({ initial: 'paid', states: { paid: { type: 'final' } } });
  const { cluster, id } = await LocalNode.start({ nodeName: 'till' });
  // The receipt is a month old by the clock of the store.
  let aheadMs = 0;
  const clock = Object.create(systemClock, { wallNow: { value: () => Date.now() + aheadMs } });
  const store = memoryStore({ clock });
  const serve = (forgetAfterMs: number) =>
    entities(cluster, defineKind({ name: 'receipts', machine, forgetAfterMs }), { store });
  const doctor = () => callProgram(['doctor', '--strict', '--seed', id]);
  const intended = serve(7_776_000_000);
  await intended.create('1');
  await intended.stop();
  aheadMs = 2_592_000_000;

  const typo = serve(90);
  await typo.started;
  await expect.poll(doctor).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(
      /receipts: forgetAfterMs is shortened from 7776000000 ms \(90 d\) to 90 ms\. .* all of them at \S+Z\.\s+.*roll back/,
    ),
  });
  await typo.stop();
  await serve(7_776_000_000).started;
  await expect.poll(doctor).toMatchObject({ code: 0 });
});
