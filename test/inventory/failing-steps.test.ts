import { expect, test } from 'vitest';
import { brokenIn } from '../../src/console/problems/broken.ts';
import { FailingSteps } from '../../src/inventory/failing-steps.ts';
import { machineFindingsIn } from '../../src/operations/diagnosis/machine-findings.ts';
import { totalsOf } from '../../src/operations/inventory/totals.ts';
import { A, B, machine } from '../console/problems/stand-in.ts';

const failure = (at: number, step = 'send') => ({ step, at, key: `m-${at}`, error: `error ${at}` });

test('a failing step is listed until two minutes after its last retry is due, and a later failure restarts its count', () => {
  const steps = new FailingSteps();
  steps.add(failure(1_000), 300_000);
  steps.add(failure(2_000), 3_000);
  expect(steps.list(419_999)).toEqual([{ ...failure(2_000), attempts: 2, since: 1_000 }]);
  expect(steps.list(420_000)).toEqual([]);
  steps.add(failure(420_000), 421_000);
  expect(steps.list(420_000)).toEqual([{ ...failure(420_000), attempts: 1, since: 420_000 }]);
});

test('the list of failing steps keeps only the 32 that failed most recently', () => {
  const steps = new FailingSteps();
  for (let n = 0; n < 40; n += 1) steps.add(failure(n, `step ${n}`), 1_000);
  expect(steps.list(100)).toHaveLength(32);
  expect(steps.list(100)[0]?.step).toBe('step 8');
});

test("the console adds up a step's failed attempts from all nodes, and links to the entity that failed last", () => {
  const mails = (at: number, attempts: number, since: number) => [
    machine('entity:mails', {}, { failing: [{ ...failure(at), attempts, since }] }),
  ];
  const totals = totalsOf([
    { node: A, machines: mails(9_000, 3, 2_000) },
    { node: B, machines: mails(5_000, 4, 1_000) },
  ]);
  expect(brokenIn(machineFindingsIn(totals, 10_000), 10_000)).toEqual([
    {
      kind: 'failing',
      title: 'mails: 7 failed attempts of the step send in the last 9 s',
      detail: 'The latest, 1 s ago: error 9000 (mails/m-9000). Fix the cause if it persists.',
      since: null,
      place: { machine: 'entity:mails', key: 'm-9000' },
    },
  ]);
});

test('a last attempt is counted while its step is listed, but neither lists the step nor keeps it listed', () => {
  const steps = new FailingSteps();
  steps.add(failure(500), null);
  expect(steps.list(500)).toEqual([]);
  steps.add(failure(1_000), 2_000);
  steps.add(failure(60_000), null);
  expect(steps.list(121_999)).toEqual([{ ...failure(60_000), attempts: 2, since: 1_000 }]);
  expect(steps.list(122_000)).toEqual([]);
});
