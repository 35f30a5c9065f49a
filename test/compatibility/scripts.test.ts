/** Shell scripts of 0.6.0 get the same output and exit codes from today's commands and nodes. */
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { run } from '../../harness/child-process.mjs';
import { describeSqlite } from '../support/sqlite.ts';
import type { AppScene } from './app.ts';
import { command } from './command.ts';
import { type Build, folderOf, type StartedMember } from './member.ts';
import { SECRET, sqliteCluster } from './mixed-cluster.ts';
import { describeRelease } from './release.ts';

const OLD = '0.6.0';
const config = { guestsMayManage: true };

/** An entity and a room are both `orders/a`. An actor and a room are both `games/a`. */
async function namesakes({ actors, cluster, durable, machine, sharding, xstate }: AppScene) {
  const chart = (is: string) =>
    xstate.createMachine({ context: { is }, on: { who: { actions: machine.reply(() => is) } } });
  const kind = durable.defineKind({ name: 'orders', machine: chart('entity') });
  const orders = durable.entities(cluster, kind);
  await orders.create('a');
  const rooms = await Promise.all(
    ['orders', 'games'].map((name) =>
      sharding.rooms(cluster, { name, machine: chart('room') }).create('a'),
    ),
  );
  actors.behaviors.register('game', chart('actor'));
  await actors.register('games/a', await actors.spawn('game'));
  return { rooms };
}

/** The first attempt of a job hangs, unless its input makes it fail. */
function worker({ cluster, durable, machine, record }: AppScene) {
  const job = machine
    .sequence<{ fails: boolean }>()
    .step(
      'send',
      async ({ input, key, attempt }) => {
        record('sent', key);
        if (input.fails) throw new Error('504');
        if (attempt === 1) await new Promise(() => {});
      },
      { retries: 0, mayFail: 'always' },
    )
    .done();
  return { mails: durable.entities(cluster, durable.defineKind({ name: 'mails', machine: job })) };
}

async function exitCode(build: Build, { id }: StartedMember, line: string) {
  const args = [join(folderOf(build), 'dist/cli/main.js'), ...line.split(' '), '--timeout=30'];
  const env = { ...process.env, CHARTMESH_SECRET: SECRET, CHARTMESH_SEEDS: id };
  return (await run(process.execPath, args, { env })).status;
}

describeRelease(OLD, 'shell scripts that call the command line, written for release', () => {
  describeSqlite('in SQLite', () => {
    describe.each([OLD, 'today'] as const)('on %s', (build) => {
      test('commands prefer an entity or an actor to a room of the same name', async () => {
        const node = await sqliteCluster().startApp(build, 'a', namesakes, { config });
        const printed = ['orders/a', 'games/a'].map(async (target) => [
          (await command(build, node, ['snapshot', target]))[0].context.is,
          ...(await command(build, node, ['ask', target, 'who'])),
        ]);
        expect(await Promise.all(printed)).toEqual([
          ['entity', 'entity'],
          ['actor', 'actor'],
        ]);
        expect(await exitCode(build, node, 'forget orders/a --yes')).toBe(0);
        const codes = [
          ...['forget orders/a --yes', 'snapshot orders/a', 'snapshot games/none'],
          ...['ask games/none who', 'snapshot none/a', 'forget none/a --yes'],
        ].map((line) => exitCode(build, node, line));
        expect(await Promise.all(codes)).toEqual([0, 1, 1, 1, 1, 1]);
        const left = node.call(({ rooms }) =>
          Promise.all(rooms.map((room) => room.ask({ type: 'who' }))),
        );
        expect(await left).toEqual(['room', 'room']);
      });

      test('`doctor --strict` and `ls --strict` exit with 0 after an interrupted step and a failed job', async () => {
        const site = sqliteCluster();
        const crashed = await site.startApp(build, 'a', worker);
        await crashed.call(async ({ mails }) => void (await mails.create('a', { fails: false })));
        await expect.poll(() => site.effects()).toHaveLength(1);
        await crashed.kill();
        const node = await site.startApp(build, 'a', worker, { replaces: crashed });
        const results = await node.call(async ({ mails }) => [
          await mails.get('a').result(),
          await (await mails.create('b', { fails: true })).result(),
        ]);
        expect(results).toMatchObject([{ outcome: 'done' }, { outcome: 'failed' }]);
        const codes = ['doctor --strict', 'ls --strict'].map((line) => exitCode(build, node, line));
        expect(await Promise.all(codes)).toEqual([0, 0]);
      });
    });
  });
});
