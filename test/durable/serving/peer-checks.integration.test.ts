/** A node warns while another running node lacks one of its feeds, or names a limit differently. */
import { expect, onTestFinished, test } from 'vitest';
import { type AnyKind, defineKind, entities } from '../../../src/durable/index.ts';
import { PeerChecks } from '../../../src/durable/serving/peer-checks.ts';
import { fieldsOf } from '../../../src/fields.ts';
import { limit, sequence } from '../../../src/machine.ts';
import { createSimulation } from '../../../src/testing/index.ts';

const mails = (name: string | null, feeds: string[] = [], concurrency = 1) => {
  const options = name === null ? {} : { limit: limit(name, { concurrency }) };
  const machine = sequence()
    .step('send', async () => {}, options)
    .done();
  return defineKind({ name: 'mails', machine, feeds });
};

/** Starts n1 with the old kind, and then n2 with the new one. Returns the reports of both. */
async function deploy(old: AnyKind, next: AnyKind, killsOld = false) {
  const reports: string[] = [];
  const sim = createSimulation({
    seed: 1,
    nodes: ['n1', 'n2'].map((name) => ({ name, seeds: ['n1', 'n2'] })),
    onStart: ({ cluster, name }) => {
      entities(cluster, name === 'n1' ? old : next);
      cluster.events$.subscribe((event) => {
        if (event.type !== 'entity.troubled') return;
        reports.push(`${name} ${event.code} ${event.entity}: ${(event.error as Error).message}`);
      });
    },
  });
  onTestFinished(() => sim.dispose());
  sim.start('n1');
  await sim.advance(3_000);
  if (killsOld) sim.kill('n1');
  sim.start('n2');
  await sim.advance(10_000);
  return reports.sort();
}

test('a node reports once that a node of 2.0.0, whose lease names no chart, lacks its feed', () => {
  const reports: string[] = [];
  const checks = new PeerChecks({
    node: 'new',
    isOwn: (life) => life === 1,
    troubled: (kind, error) =>
      reports.push(`${kind} ${fieldsOf(error).code}: ${fieldsOf(error).message}`),
  });
  for (const beat of [1, 2, 3])
    checks.renewed([
      { life: 1, name: 'new', beat, serves: [{ kind: 'mails', version: 1, feeds: ['search'] }] },
      { life: 2, name: 'old', beat, serves: [{ kind: 'mails', version: 1 }] },
    ]);
  expect(reports).toEqual([expect.stringMatching(/^mails FEEDS_DIFFER: old serves .* "search"/)]);
});

test('both nodes report a renamed limit once', async () => {
  expect(await deploy(mails('smtp'), mails('provider'))).toEqual([
    expect.stringMatching(
      /^n1 LIMITS_DIFFER mails: The step 'mails\/send' .*"smtp".*"provider" on n2/,
    ),
    expect.stringMatching(
      /^n2 LIMITS_DIFFER mails: The step 'mails\/send' .*"provider".*"smtp" on n1/,
    ),
  ]);
});

const bills = defineKind({ name: 'bills', machine: mails('bank').machine });

test.for([
  ['a limit has new settings', mails('smtp'), mails('smtp', [], 5)],
  ['a feed is new, which the old node then writes too', mails(null), mails(null, ['search'])],
  ['a step gets its first limit', mails(null), mails('smtp')],
  ['the old node serves another kind', bills, mails('smtp', ['search'])],
] as const)('nothing is reported if %s', async ([, old, next]) => {
  expect(await deploy(old, next)).toEqual([]);
});

test('nothing is reported for the lease that a killed node has left', async () => {
  expect(await deploy(mails('smtp'), mails('provider', ['search']), true)).toEqual([]);
});
