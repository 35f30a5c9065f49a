/** Large rooms, whose changes travel as patches, between the last release and today's build. */
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { LAST_RELEASE } from '../../harness/release.mjs';
import { type Build, folderOf, Member, type Scene } from './member.ts';
import { describeLastRelease } from './release.ts';

/** So many that each of two nodes owns some. */
const KEYS = Array.from({ length: 24 }, (_, at) => `board-${at}`);

/** Runs in a member. Its handler serves each room to one page of each build. */
async function serve(scene: Scene, webPath: string, clientPaths: string[], keys: string[]) {
  const load = new Function('path', 'return import(path)');
  const { expose, web } = await load(webPath);
  const slide = scene.xstate.assign(({ context: { rows } }) => {
    rows.push({ id: rows.shift().id + 500 });
    return { pid: process.pid };
  });
  const machine = scene.xstate.createMachine({
    context: () => ({ rows: Array.from({ length: 500 }, (_, id) => ({ id })) }),
    on: { slide: { actions: slide } },
  } as object);
  const boards = scene.rooms(scene.cluster, { name: 'boards', machine });
  const shown = { shared: ['rows', 'pid'], view: () => ({}) };
  const rules = { read: () => true, send: () => true, events: { slide: null }, ...shown };
  const api = web({
    caller: () => ({ id: 'ann' }),
    limits: { requestBurst: 1_000 },
    kinds: { boards: expose(boards, rules) },
  });
  const snapshots = new Map<string, unknown>();
  for (const key of keys) {
    (await boards.create(key)).snapshots$.subscribe(({ context }) => snapshots.set(key, context));
  }
  const fetch = (url: string, init: RequestInit) => api(new Request(url, init));
  const clients = await Promise.all(clientPaths.map((path) => load(path)));
  const pages = clients
    .map(({ connect }) => connect('http://localhost', { fetch }))
    .flatMap((client) => keys.map((key) => client.entity('boards', key)));
  for (const page of pages) page.subscribe(() => {});
  Object.assign(scene, {
    slide: () => Promise.all(pages.map((page) => page.ask({ type: 'slide' }))),
    contexts: () => [...snapshots.values(), ...pages.map((page) => page.getSnapshot().context)],
  });
}

async function start(build: Build, nodeName: string, seeds: string[] = []) {
  const member = await Member.start(build, {
    nodeName,
    seeds,
    leaveTimeoutMs: 30_000,
    joinTimeoutMs: 30_000,
  });
  onTestFinished(() => member.kill());
  const pathOf = (from: Build, entry: string) => join(folderOf(from), 'dist', entry, 'index.js');
  await member.run(
    serve,
    pathOf(build, 'web'),
    [pathOf(LAST_RELEASE, 'client'), pathOf('today', 'client')],
    KEYS,
  );
  return member;
}

/** Each page slides its room three times. Returns the number of processes that own rooms. */
async function slideTo(firstId: number, members: readonly Member[]) {
  const onAll = (task: string) =>
    Promise.all(
      members.map((member) => member.run((scene, name) => Reflect.get(scene, name)(), task)),
    );
  for (let round = 0; round < 3; round += 1) await onAll('slide');
  const contexts = async () => (await onAll('contexts')).flat();
  const rows = JSON.stringify(Array.from({ length: 500 }, (_, at) => ({ id: firstId + at })));
  await expect
    .poll(async () => (await contexts()).map((context) => JSON.stringify(context?.rows)))
    .toEqual(Array(72 * members.length).fill(rows));
  return new Set((await contexts()).map(({ pid }) => pid)).size;
}

describeLastRelease('large rooms that change in place, beside release', () => {
  test.each([
    [LAST_RELEASE, 'today'],
    ['today', LAST_RELEASE],
  ] as const)(
    'subscribers and the pages of both builds stay up to date on both nodes, while %s is replaced by %s',
    async (from, to) => {
      const first = await start(from, 'a');
      expect(await slideTo(6, [first])).toBe(1);
      const second = await start(to, 'b', [first.id]);
      expect(await slideTo(18, [first, second])).toBe(2);
      await first.run(({ cluster }) => cluster.stop());
      expect(await slideTo(24, [second])).toBe(1);
    },
  );
});
