/** A rolling deploy from the last release to today's build, and its rollback, under load. */
import { expect, test } from 'vitest';
import { LAST_RELEASE } from '../../harness/release.mjs';
import { Load } from './load.ts';
import type { Build, StartedMember } from './member.ts';
import { describeStores, type MixedCluster, stop } from './mixed-cluster.ts';
import { describeLastRelease } from './release.ts';
import { type TrafficApp, trafficProgram } from './traffic.ts';

const BUILDS = [LAST_RELEASE, 'today'] as const;
/** The builds of the nodes that replace the first three, one after another. */
const REPLACEMENTS = (['today', LAST_RELEASE] as const).flatMap((build) => [build, build, build]);
/** The long timeouts keep a busy host from cutting off a handover. */
const config = { host: '127.0.0.1', leaveTimeoutMs: 30_000, joinTimeoutMs: 30_000 };

const upTo = (count: number) => Array.from({ length: count }, (_, n) => n);

/** Resolves when every lane of these processes has sent ten more numbers, or one has failed. */
async function round(apps: readonly TrafficApp[]): Promise<void> {
  const waits = apps.map(async ({ call }) => {
    const read = () => call(({ progress }) => progress);
    const before = (await read()).counts;
    const isOver = async () => {
      const { counts, failures } = await read();
      const isAhead = ([lane, count]: [string, number]) => count >= Number(before[lane]) + 10;
      return failures.length > 0 || Object.entries(counts).every(isAhead);
    };
    await expect.poll(isOver, { interval: 200 }).toBe(true);
    expect((await read()).failures).toEqual([]);
  });
  await Promise.all(waits);
}

/** Ends the lanes of a process, and returns how many numbers each has sent. */
async function finish({ call }: TrafficApp): Promise<[lane: string, count: number][]> {
  const { counts, failures } = await call(({ stop, progress }) => stop().then(() => progress));
  expect(failures).toEqual([]);
  return Object.entries(counts);
}

/** The numbers of a lane that have taken effect, and the builds that have run them. */
async function outcomeOf(site: MixedCluster, reader: TrafficApp, lane: string) {
  if (!/^(service|job)/.test(lane))
    return reader.call(({ contextOf }, key) => contextOf(key), lane);
  const effects = site.effects().filter(({ what }) => what === lane);
  const numbers = effects.map(({ key }) => Number(key)).sort((a, b) => a - b);
  return { numbers, builds: effects.map(({ build }) => build) };
}

describeLastRelease('a rolling deploy and its rollback, from release', () => {
  describeStores((openCluster) => {
    test('no call of a node, a guest or a page to a service, a room, a job or an entity fails, is lost or runs twice', async () => {
      const site = await openCluster();
      const nodes: (StartedMember & TrafficApp)[] = [];
      const guests: TrafficApp[] = [];
      let started = 0;
      const add = async (build: Build) => {
        const node = await site.startApp(build, `n${started++}`, trafficProgram, { config });
        await node.call(({ start }) => start(['service', 'room', 'job', 'entity']));
        nodes.push(node);
      };
      const route = async () => {
        const addresses = await Promise.all(nodes.map(({ call }) => call((app) => app.address)));
        for (const { call } of guests) await call((app, all) => app.route(all), addresses);
      };
      for (const _ of upTo(3)) await add(LAST_RELEASE);
      for (const build of BUILDS) guests.push(await site.startGuest(build, trafficProgram));
      await route();
      for (const { call } of guests)
        await call(({ start }) => start(['service', 'job', 'entity', 'page']));
      await round([...nodes, ...guests]);

      const sent: [lane: string, count: number][] = [];
      for (const build of REPLACEMENTS) {
        await add(build);
        const oldest = nodes.shift() as (typeof nodes)[number];
        await route();
        sent.push(...(await finish(oldest)));
        await stop(oldest);
        await round([...nodes, ...guests]);
      }
      for (const app of [...nodes, ...guests]) sent.push(...(await finish(app)));

      expect(sent).toHaveLength(44);
      const runs = new Set<string>();
      for (const [lane, count] of sent) {
        const outcome = () => outcomeOf(site, nodes[0] as TrafficApp, lane);
        // The last jobs may still be running.
        await expect.poll(outcome, { message: lane }).toMatchObject({ numbers: upTo(count) });
        for (const build of (await outcome())?.builds ?? [])
          runs.add(`${lane.split(' ')[0]} on ${build}`);
      }
      const targets = ['service', 'room', 'job', 'entity', 'page'];
      expect(runs).toEqual(
        new Set(targets.flatMap((each) => BUILDS.map((build) => `${each} on ${build}`))),
      );
      for (const [index, { call }] of guests.entries()) {
        const lane = `page of guest ${BUILDS[index]}`;
        await expect
          .poll(() => call(({ shownOn }, key) => shownOn(key), lane))
          .toMatchObject({ numbers: upTo(Number(new Map(sent).get(lane))) });
      }
    }, 300_000);

    test('while each node stops before its successor starts, every ask is answered, and every message between entities runs once and in order', async () => {
      const site = await openCluster();
      const load = new Load();
      const places = [];
      for (const lanes of ['ab', 'cd', 'ef'])
        places.push({ lanes, member: await site.start(LAST_RELEASE) });
      for (const { member, lanes } of places) await load.start(member, lanes);
      await load.round();

      for (const build of ['today', LAST_RELEASE] as const) {
        for (const place of places) {
          await load.stop(place.member);
          await stop(place.member);
          place.member = await site.start(build);
          await load.start(place.member, place.lanes);
          await load.round();
        }
      }
      const reader = await site.start('today', []);
      expect(await load.judge(reader)).toEqual(new Set([`${LAST_RELEASE} today`]));
    }, 300_000);
  });
});
