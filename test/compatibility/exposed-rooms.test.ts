/**
 * Today's web handler with rooms on a node of 0.6.0, which supports neither conditional events nor
 * the stored replies that deduplicate retries.
 */
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type * as webModule from '../../src/web/index.ts';
import { type Build, folderOf, Member, type Scene } from './member.ts';
import { describeRelease } from './release.ts';

const OLD = '0.6.0';

async function start(build: Build, nodeName: string, seeds: string[] = []) {
  const member = await Member.start(build, {
    nodeName,
    seeds,
    leaveTimeoutMs: 30_000,
    joinTimeoutMs: 30_000,
  });
  onTestFinished(() => member.kill());
  await member.run(async (scene) => {
    const { assign, createMachine } = scene.xstate;
    const add = { actions: assign({ n: ({ context }) => context.n + 1 }) };
    const machine = createMachine({
      context: { n: 0 },
      on: { add },
      after: { 3600000: {} },
    } as object);
    const games = scene.sharding.rooms(scene.cluster, { name: 'games', machine });
    await Object.assign(scene, { games }).games.list();
  });
  return member;
}

/** Sends an event to each of 20 rooms. Returns the distinct pairs of an outcome and a count. */
async function click(scene: Scene, path: string, once: string) {
  const { expose, web }: typeof webModule = await new Function('path', 'return import(path)')(path);
  const games: ReturnType<Scene['sharding']['rooms']> = Reflect.get(scene, 'games');
  const rules = { read: () => true, send: () => true, view: () => 0, events: { add: null } };
  const api = web({
    caller: () => ({ id: 'ann' }),
    onError() {},
    kinds: { games: expose(games, rules) },
  });
  const found = new Set<string>();
  for (let at = 0; at < 20; at += 1) {
    const game = await games.create(`g${at}`);
    const body = JSON.stringify({ kind: 'games', key: game.key, event: { type: 'add' }, once });
    const headers = { 'content-type': 'application/json' };
    const { status } = await api(
      new Request('http://localhost/ask', { method: 'POST', headers, body }),
    );
    found.add(`${status} ${(await game.snapshot())?.context.n}`);
  }
  return [...found].sort();
}

describeRelease(OLD, 'exposed rooms beside release', () => {
  test('rooms on the old node answer 503 until it stops and hands them back, and the old node can subscribe to all rooms', async () => {
    const path = join(folderOf('today'), 'dist/web/index.js');
    const today = await start('today', 'a');
    expect(await today.run(click, path, 'first')).toEqual(['200 1']);
    const old = await start(OLD, 'b', [today.id]);
    await expect.poll(() => today.run(click, path, 'first')).toEqual(['200 1', '503 1']);
    const followed = await old.run(async (scene) => {
      const first = (_: unknown, at: number) =>
        scene.until(Reflect.get(scene, 'games').get(`g${at}`).snapshots$, () => true);
      return Promise.all(Array.from({ length: 20 }, first));
    });
    expect(followed).toMatchObject(Array(20).fill({ context: { n: 1 } }));
    await old.run(({ cluster }) => cluster.stop());
    expect(await today.run(click, path, 'second')).toEqual(['200 2']);
  });
});
