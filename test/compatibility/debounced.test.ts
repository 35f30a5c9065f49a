/**
 * A node of the last release posts to debounced keys and runs their jobs, while today's build
 * serves the keys.
 */
import { expect, test } from 'vitest';
import { LAST_RELEASE } from '../../harness/release.mjs';
import type { AppScene } from './app.ts';
import { describeStores, stop } from './mixed-cluster.ts';
import { describeLastRelease } from './release.ts';

/** Only the release serves the jobs, so that all of a key's requests go to the other build. */
async function program({ build, cluster, durable, machine, record, newStore }: AppScene) {
  const index = ({ input: { page, text } }: { input: { page: string; text: string } }) => {
    record(text, page);
    if (text === 'broken') throw new Error('status 500');
  };
  const job = durable.defineKind({
    name: 'index',
    machine: machine
      .sequence<{ page: string; text: string }>()
      .step('index', (args) => args.input.page !== 'once' && index(args), { retries: 0 })
      .step('send', (args) => args.input.page === 'once' && index(args), { atMostOnce: true })
      .done(),
  });
  const codes: string[] = [];
  cluster.events$.subscribe(
    (event) => event.type === 'entity.troubled' && codes.push(`${event.code}`),
  );
  if (build === 'today')
    await durable.entities(cluster, durable.debounced(job, { quietMs: 300 })).started;
  else await durable.entities(cluster, job).started;
  const soon =
    build === 'today'
      ? null
      : durable.entities(cluster, { name: 'index.debounced' }, { store: await newStore() });
  return { soon, codes, jobs: durable.entities<typeof job>(cluster, { name: 'index' }) };
}

describeLastRelease('debounced jobs in one cluster with release', () => {
  describeStores((openCluster) => {
    async function start() {
      const site = await openCluster();
      const config = { leaseMs: 600_000 };
      const old = await site.startApp(LAST_RELEASE, 'old', program, { config });
      const post = (page: string, input: unknown) =>
        old.call(({ soon }, key, event) => soon?.get(key).post(event), page, {
          type: 'run',
          input,
        });
      return {
        old,
        post,
        edit: (page: string, text: string) => post(page, { page, text }),
        deploy: (name: string) => site.startApp('today', name, program, { config }),
        textsOf: (page: string) =>
          site.effects().flatMap(({ key, what }) => (key === page ? what : [])),
      };
    }

    test('inputs from before a deploy and during a rollback run once a new node serves the keys', async () => {
      const { edit, deploy, textsOf } = await start();
      for (const text of 'abc') await edit('home', text);
      const first = await deploy('first');
      await expect.poll(() => textsOf('home')).toEqual(['c']);
      await edit('about', 'd');
      await stop(first);
      for (const text of 'ef') await edit('home', text);
      await deploy('second');
      await expect.poll(() => ['home', 'about'].map(textsOf)).toEqual([['c', 'f'], ['d']]);
    });

    test('a halted job on the old node is superseded unless its step has atMostOnce', async () => {
      const { old, edit, deploy, textsOf } = await start();
      const today = await deploy('new');
      const halted = () =>
        old.call(async ({ jobs }) => (await jobs.list({ status: 'halted' })).map(({ key }) => key));
      for (const page of ['home', 'once']) await edit(page, 'broken');
      await expect.poll(halted).toHaveLength(2);
      for (const page of ['home', 'once']) await edit(page, 'fixed');
      await expect.poll(() => today.call(({ codes }) => codes)).toContain('DEBOUNCE_BLOCKED');
      await expect.poll(() => textsOf('home')).toEqual(['broken', 'fixed']);
      expect(textsOf('once')).toEqual(['broken']);
      await old.call(
        ({ jobs }, key) => jobs.resolve(key, 'send', { error: 'not sent' }),
        String(await halted()),
      );
      await expect.poll(() => textsOf('once')).toEqual(['broken', 'fixed']);
    });

    test('an input that the old node refuses becomes a dead letter, and the next one runs', async () => {
      const { old, post, edit, deploy, textsOf } = await start();
      await deploy('new');
      await post('home', 7);
      await expect
        .poll(() => old.call(({ jobs }) => jobs.deadLetters()))
        .toMatchObject([{ reason: 'threw' }]);
      await edit('home', 'a');
      await expect.poll(() => textsOf('home')).toEqual(['a']);
    });
  });
});
