/** Migrations that work on 0.5.0, and take care of a waiting step's input themselves. */
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { releaseFolder } from '../../harness/release.mjs';
import { describeRelease } from './release.ts';

const OLD = '0.5.0';
const PROGRAM = `
import { defineKind, entities } from 'chartmesh/durable';
import { sequence } from 'chartmesh/machine';
import { createSimulation } from 'chartmesh/testing';

const inCents = (old) => ({ ...old, amount: old.amount * 100 });
const adding = (fields) => (old) => ({ ...old, ...fields });
const ofInput = (change) => ({ context: (old) => ({ ...old, input: change(old.input) }) });

async function inputAfter(migrate, marks = {}, input = { amount: 7 }) {
  let [jobs, seen, options] = [];
  const pay = ({ input, attempt }) => {
    if (attempt > 1) return void (seen = input);
    Object.assign(input, marks);
    throw new Error('503');
  };
  const machine = sequence().step('pay', pay, { minDelayMs: 5000, maxDelayMs: 5000 }).done();
  const onStart = ({ cluster }) => {
    jobs = entities(cluster, defineKind({ name: 'jobs', machine, ...options }));
  };
  const sim = createSimulation({ nodes: 1, onStart });
  sim.start();
  await sim.settle(jobs.create('j', input));
  await sim.advance(500);
  options = { version: Object.keys(migrate).length + 1, migrate };
  sim.kill('n1');
  sim.start('n1');
  await sim.advance(20_000);
  return seen;
}

console.log(JSON.stringify({
  besideOtherChange: await inputAfter({
    1: ofInput(inCents),
    2: { ...ofInput(adding({ memo: 'x' })), inputs: { pay: inCents } },
  }),
  inSecondFunction: await inputAfter({
    1: ofInput(inCents),
    2: { ...ofInput(adding({ memo: 'x' })), inputs: { pay: adding({ memo: 'x' }) } },
    3: { inputs: { pay: inCents } },
  }),
  addedEarlier: await inputAfter({
    1: { inputs: { pay: adding({ bank: 'old' }) } },
    2: ofInput(adding({ bank: 'new' })),
  }),
  removed: await inputAfter({ 1: ofInput(() => ({})) }),
  removedLater: await inputAfter({
    1: ofInput(inCents),
    2: { ...ofInput(() => ({})), inputs: { pay: inCents } },
  }),
  nested: await inputAfter({ 1: ofInput(adding({ card: {} })) }, {}, { card: { token: 't' } }),
  marked: await inputAfter({ 1: ofInput(adding({ sent: 0 })) }, { sent: 3 }),
}));
`;

describeRelease(OLD, 'release', () => {
  test('and today’s build pass the same input to a step that is retried after a migration', () => {
    for (const cwd of [releaseFolder(OLD), '.']) {
      const args = ['--input-type=module', '--eval', PROGRAM];
      const inputs = JSON.parse(execFileSync(process.execPath, args, { cwd, encoding: 'utf8' }));
      expect(inputs, cwd).toEqual({
        besideOtherChange: { amount: 700 },
        inSecondFunction: { amount: 700, memo: 'x' },
        addedEarlier: { amount: 7, bank: 'old' },
        removed: { amount: 7 },
        removedLater: { amount: 700 },
        nested: { card: { token: 't' } },
        marked: { amount: 7, sent: 3 },
      });
    }
  });
});
