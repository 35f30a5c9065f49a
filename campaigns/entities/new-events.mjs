// Rolling deploys on PostgreSQL send a new event from their first new node onwards:
//   node campaigns/entities/new-events.mjs
// The first keeps the version, the second raises it, and the third is rolled back midway.
import { entities } from '../../dist/durable/index.js';
import { shardOf } from '../../dist/parts.js';
import { atLeast, exactly, unjudged } from '../../harness/goals.mjs';
import { flag, readOptions } from '../../harness/options.mjs';
import { report } from '../../harness/report.mjs';
import { NODES, pause, withService } from './service.mjs';

/** Longer than the minute for which the events of a stopped node still wait. */
const PATIENCE = { timeoutMs: 90_000 };
const STEP_MS = 1_500;
const SHARDS = 256;
const KEYS = ['post', 'ask'].flatMap((call) =>
  Array.from({ length: 12 }, (_, at) => `${call}-${at}`),
);

readOptions({ record: flag });

await withService({ release: 1 }, async ({ cluster, nodes, start }) => {
  const parcels = entities(cluster, { name: 'parcels' });
  await Promise.all(KEYS.map((key) => parcels.create(key, undefined, PATIENCE)));
  const sent = new Map(KEYS.map((key) => [key, 0]));
  const events = [];
  const watch = (name) => events.push(...nodes[name].messages.flatMap(({ event }) => event ?? []));
  const replace = async (name, release) => {
    await nodes[name].leave();
    watch(name);
    await start(name, { release });
  };

  /** Sends the newest and the oldest event in turn, while `work` runs. Returns the failed calls. */
  const sending = async (release, work) => {
    const failed = [];
    let isOver = false;
    const callers = KEYS.map(async (key) => {
      for (let turn = 0; !isOver; turn += 1) {
        const number = sent.get(key) + 1;
        sent.set(key, number);
        const event = { type: `scan${turn % 2 === 0 ? release : 1}`, number };
        const [call] = key.split('-');
        await parcels
          .get(key)
          [call](event, PATIENCE)
          .catch(({ reason }) => failed.push({ key, event, reason }));
        await pause(300);
      }
    });
    await work().finally(() => {
      isOver = true;
    });
    await Promise.all(callers);
    return failed;
  };

  /**
   * Waits until each event is applied or reported as failed, and counts the parcels whose log
   * differs from the expected one.
   */
  const outcomeAfter = async (failed) => {
    for (let waitedMs = 0; ; waitedMs += 1_000) {
      const letters = await parcels.deadLetters({ limit: 1_000 });
      const reported = [...letters, ...failed];
      const isRight = async (key) => {
        const { context } = await parcels.get(key).snapshot(PATIENCE);
        const expected = Array.from({ length: sent.get(key) }, (_, at) => at + 1).filter(
          (number) => !reported.some((each) => each.key === key && each.event.number === number),
        );
        return context.log.join() === expected.join();
      };
      const wrong = (await Promise.all(KEYS.map(isRight))).filter((each) => !each).length;
      if (wrong === 0 || waitedMs >= PATIENCE.timeoutMs) return { wrong, reported };
      await pause(1_000);
    }
  };

  const [first, ...others] = NODES;
  const failed = [];
  for (const release of [2, 3]) {
    await replace(first, release);
    const rest = async () => {
      for (const name of others) await pause(STEP_MS).then(() => replace(name, release));
    };
    failed.push(...(await sending(release, rest)));
  }
  const deployed = await outcomeAfter(failed);

  await replace(first, 4);
  const rollBack = () => pause(STEP_MS).then(() => replace(first, 3));
  const back = await outcomeAfter([...failed, ...(await sending(4, rollBack))]);
  const probes = new Map(
    Array.from({ length: 20 * SHARDS }, (_, at) => [shardOf(`p${at}`), `p${at}`]),
  );
  const reads = await Promise.allSettled(
    [...probes.values()].map((key) => parcels.get(key).snapshot(PATIENCE)),
  );
  for (const name of NODES) watch(name);

  const count = (list, test) => list.filter(test).length;
  report({
    name: 'entities-new-events',
    title: 'Rolling deploys send a new event at once, and one is rolled back',
    seeds: null,
    rows: [
      atLeast(
        'nodes at which a new event has waited',
        2,
        count(events, ({ code }) => code === 'NEW_EVENT'),
      ),
      exactly('deploys: dead letters and failed calls', 0, deployed.reported.length),
      exactly('deploys: entities with a lost, doubled or reordered event', 0, deployed.wrong),
      exactly(
        'halts',
        0,
        count(events, ({ type }) => type === 'entity.halted'),
      ),
      exactly(
        'rollback: entities with an event neither applied in order nor reported',
        0,
        back.wrong,
      ),
      exactly(
        'rollback: old events refused',
        0,
        count(back.reported, ({ event }) => event.type === 'scan1'),
      ),
      exactly(
        'rollback: shards served',
        SHARDS,
        count(reads, ({ status }) => status === 'fulfilled'),
      ),
      unjudged('rollback: new events reported', back.reported.length - deployed.reported.length),
      unjudged(
        'events sent',
        [...sent.values()].reduce((sum, each) => sum + each),
      ),
    ],
    notes: deployed.reported.slice(0, 5).map((each) => JSON.stringify(each)),
  });
});
