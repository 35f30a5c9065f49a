/** A node warns while another running node lacks one of its feeds, or names a limit differently. */
import { expect, onTestFinished, test } from 'vitest';
import { type AnyKind, defineKind, entities } from '../../../src/durable/index.ts';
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

test('the node with a new feed reports once that the old node lacks it', async () => {
  expect(await deploy(mails(null, ['audit']), mails(null, ['audit', 'search']))).toEqual([
    expect.stringMatching(/^n2 FEEDS_DIFFER mails: n1\S* serves .* the feed "search"/),
  ]);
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
  ['a step gets its first limit', mails(null), mails('smtp')],
  ['the old node serves another kind', bills, mails('smtp', ['search'])],
] as const)('nothing is reported if %s', async ([, old, next]) => {
  expect(await deploy(old, next)).toEqual([]);
});

test('nothing is reported for the lease that a killed node has left', async () => {
  expect(await deploy(mails('smtp'), mails('provider', ['search']), true)).toEqual([]);
});
