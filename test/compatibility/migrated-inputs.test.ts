/** Migrations convert the input of a step that waited for its next attempt at the upgrade. */
import { expect, test } from 'vitest';
import type { AppScene } from './app.ts';
import { describeStores, stop } from './mixed-cluster.ts';
import { describeUpgrades } from './release.ts';

/** Serves one kind for each way to migrate. Before the upgrade, each attempt fails. */
async function program({ cluster, durable, machine }: AppScene, isUpgraded = false) {
  type Input = { amount?: number; card?: object };
  type Change = (old: Input) => Input;
  const inCents: Change = (old) => ({ ...old, amount: Number(old.amount) * 100 });
  const adding = (fields: object) => (old: Input) => ({ ...old, ...fields });
  const ofInput = (change: Change) => ({
    context: (old: { input: Input }) => ({ ...old, input: change(old.input) }),
  });
  const migrations = {
    besideOtherChange: {
      1: ofInput(inCents),
      2: { ...ofInput(adding({ memo: 'x' })), inputs: { pay: inCents } },
    },
    inSecondFunction: {
      1: ofInput(inCents),
      2: { ...ofInput(adding({ memo: 'x' })), inputs: { pay: adding({ memo: 'x' }) } },
      3: { inputs: { pay: inCents } },
    },
    addedEarlier: {
      1: { inputs: { pay: adding({ bank: 'old' }) } },
      2: ofInput(adding({ bank: 'new' })),
    },
    removed: { 1: ofInput(() => ({})) },
    removedLater: {
      1: ofInput(inCents),
      2: { ...ofInput(() => ({})), inputs: { pay: inCents } },
    },
    nested: { 1: ofInput(adding({ card: {} })) },
    marked: { 1: ofInput(adding({ sent: 0 })) },
  };

  const seen: Record<string, Input> = {};
  const kinds = Object.entries(migrations).map(async ([name, migrate]) => {
    const pay = ({ input }: { input: Input }) => {
      if (!isUpgraded && name === 'marked') Object.assign(input, { sent: 3 });
      seen[name] = input;
      if (!isUpgraded) throw new Error('503');
    };
    const backoff = { retries: 1_000, minDelayMs: 1_000, maxDelayMs: 1_000 };
    const steps = machine.sequence<Input>().step('pay', pay, backoff).done();
    const versions: object = isUpgraded
      ? { version: Object.keys(migrate).length + 1, migrate }
      : {};
    const jobs = durable.entities(
      cluster,
      durable.defineKind({ name, machine: steps, ...versions }),
    );
    await jobs.started;
    if (!isUpgraded)
      await jobs.create('j', name === 'nested' ? { card: { token: 't' } } : { amount: 7 });
    return jobs;
  });
  return { seen, kinds: await Promise.all(kinds) };
}

describeUpgrades('a step in its backoff', '0.5.0', (release) => {
  describeStores((openCluster) => {
    test('gets its input with each migration applied once', async () => {
      const site = await openCluster();
      const old = await site.startApp(release, 'a', program);
      const statuses = () =>
        old.call(({ kinds }) =>
          Promise.all(
            kinds.map(async (jobs) => (await jobs.get('j').snapshot())?.steps?.[0]?.status),
          ),
        );
      await expect.poll(statuses).toEqual(Array(7).fill('paused'));
      await stop(old);

      const today = await site.startApp('today', 'b', program, { input: true });
      await expect.poll(() => today.call(({ seen }) => Object.keys(seen))).toHaveLength(7);
      expect(await today.call(({ seen }) => seen)).toEqual({
        besideOtherChange: { amount: 700 },
        inSecondFunction: { amount: 700, memo: 'x' },
        addedEarlier: { amount: 7, bank: 'old' },
        removed: { amount: 7 },
        removedLater: { amount: 700 },
        nested: { card: { token: 't' } },
        marked: { amount: 7, sent: 3 },
      });
    });
  });
});
