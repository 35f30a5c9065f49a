import { expect, test } from 'vitest';
import type { AppScene } from './app.ts';
import type { Build } from './member.ts';
import { describePostgresClusters, stop } from './mixed-cluster.ts';
import { describeRelease } from './release.ts';

const OLD = '0.5.0';

/** Serves 100 kinds. Between `begin` and `end`, it runs their jobs in turn. */
async function program({ cluster, durable, machine, record, name, build }: AppScene) {
  const job = machine
    .sequence<{ key: string }>()
    .step('run', async ({ input }) => record(build, input.key))
    .done();
  const kinds = Array.from({ length: 100 }, (_, n) =>
    durable.entities(cluster, durable.defineKind({ name: `k${n}`, machine: job })),
  );
  await Promise.all(kinds.map(({ started }) => started));
  let count = 0;
  let isEnding = false;
  let running: Promise<string[]>;
  const run = async () => {
    const keys: string[] = [];
    for (isEnding = false; !isEnding; count += 1) {
      const key = `${name}-${count}`;
      const created = await kinds[count % 100]?.create(key, { key }, { timeoutMs: 120_000 });
      const result = await created?.result();
      keys.push(result?.outcome === 'done' ? key : `${key} has failed`);
    }
    return keys;
  };
  return {
    begin: () => {
      running = run();
    },
    end: () => {
      isEnding = true;
      return running;
    },
  };
}

describeRelease(OLD, '100 kinds beside release', () => {
  describePostgresClusters((openCluster) => {
    test('during a rolling upgrade and a rollback, the shards of every kind are spread evenly and each job runs once', async () => {
      const site = await openCluster();
      // On a busy machine, a shorter lease could expire and repeat a step.
      const start = (build: Build, name: string) =>
        site.startApp(build, name, program, { config: { leaseMs: 600_000 } });
      const halves = async () =>
        (
          await site.query(`select from chartmesh_shard join chartmesh_life using (cluster, life)
        where not gone group by kind, life having count(*) = 128`)
        ).length;
      let [leaving, staying] = await Promise.all([start(OLD, 'a'), start(OLD, 'b')]);
      const done: string[] = [];
      for (const [index, build] of (['today', 'today', OLD, OLD] as const).entries()) {
        await staying.call(({ begin }) => begin());
        await stop(leaving);
        const joined = await start(build, `n${index}`);
        await expect.poll(halves, { interval: 500, timeout: 120_000 }).toBe(200);
        done.push(...(await staying.call(({ end }) => end())));
        [leaving, staying] = [staying, joined];
      }
      const effects = site.effects();
      expect(effects.map(({ key }) => key)).toEqual(done);
      expect(new Set(effects.map(({ what }) => what))).toEqual(new Set([OLD, 'today']));
    }, 600_000);
  });
});
