/**
 * Programs with rooms that work on 0.6.0 must keep working. These are the ones most likely to be
 * broken by the defaults that have changed since.
 */

import { describe, expect, onTestFinished, test } from 'vitest';
import type { MachineContext } from 'xstate';
import { type Build, Member, type Scene } from './member.ts';
import { describeRelease } from './release.ts';

const OLD = '0.6.0';

function program({ cluster, sharding, xstate: { assign, createMachine } }: Scene) {
  const machine = createMachine({
    context: {} as MachineContext,
    initial: 'open',
    states: { open: { on: { close: 'over' } }, over: { type: 'final' } },
    on: {
      fill: { actions: assign({ kept: ({ event }) => new Array(event.count).fill(0) }) },
      spoil: { actions: assign({ kept: () => new WeakMap() }) },
      wait: { actions: assign({ kept: ({ event }) => event }) },
      answer: { actions: ({ context }) => context.kept.replyTo.send('late') },
    },
  });
  return sharding.rooms(cluster, { name: 'games', machine });
}

async function start(build: Build, nodeName: string, seeds: string[] = []) {
  const member = await Member.start(build, {
    nodeName,
    seeds,
    leaveTimeoutMs: 30_000,
    joinTimeoutMs: 30_000,
  });
  onTestFinished(() => member.kill());
  return member;
}

/** Returns a function that runs a task in the member's process. */
async function serve(member: Member) {
  await member.run(async (scene, source) => {
    await Object.assign(scene, { games: new Function(`return ${source}`)()(scene) }).games.list();
  }, String(program));
  return (task: (games: ReturnType<typeof program>) => unknown) =>
    member.run(
      (scene, source) => new Function(`return ${source}`)()(Reflect.get(scene, 'games')),
      String(task),
    );
}

describeRelease(OLD, 'programs with rooms of release', () => {
  describe.for([OLD, 'today'] as const)('on %s', (build) => {
    test('a room can hold a WeakMap or an event in its context without being listed as gone, and `create` does not restart it once finished', async () => {
      const run = await serve(await start(build, 'a'));
      const seen = await run(async (games) => {
        const game = await games.create('g');
        await game.ask({ type: 'spoil' });
        const isSwept = (await games.list().catch(() => null))?.length === 0;
        const [answer] = await Promise.all([
          game.ask({ type: 'wait' }),
          game.ask({ type: 'answer' }),
        ]);
        await game.ask({ type: 'close' });
        await games.create('g');
        return [isSwept, answer, await game.ask({ type: 'close' }).catch(({ reason }) => reason)];
      });
      expect(seen).toEqual([false, 'late', 'finished']);
    });

    test('when two separate nodes with the same room keys join, rooms that have processed events are not all replaced by untouched ones', async () => {
      const [a, b] = [await start(build, 'a'), await start(build, 'b')];
      const [onA, onB] = [await serve(a), await serve(b)];
      await onA(async (games) => {
        for (let at = 0; at < 40; at += 1) await games.create(`g${at}`);
      });
      await onB(async (games) => {
        for (let at = 0; at < 40; at += 1)
          await (await games.create(`g${at}`)).ask({ type: 'close' });
      });
      await start(build, 'c', [a.id, b.id]);
      const played = () => onA(async (games) => (await games.list({ in: 'over' })).length);
      // On 0.6.0, the room that has processed an event survives only for the keys that b owns.
      await expect.poll(played).toBeGreaterThan(build === OLD ? 0 : 39);
    });
  });

  test('large rooms move to an old node and back, and the old node refuses `create` with `replaceFinished`', async () => {
    const a = await start('today', 'a');
    await (await serve(a))(async (games) => {
      for (const key of ['done', 'live'])
        await (await games.create(key)).ask({ type: 'fill', count: 64_900 });
      await games.get('done').ask({ type: 'close' });
    });
    const b = await start(OLD, 'b', [a.id]);
    await serve(b);
    await a.run(({ cluster }) => cluster.stop());
    const caller = await start('today', 'caller', [b.id]);
    const outcomes = await caller.run(({ cluster, sharding }) => {
      const games = sharding.rooms(cluster, { name: 'games' });
      return Promise.all(
        (['keep', 'replaceFinished'] as const).map((ifExists) =>
          games.create('done', 1, { ifExists }).then(
            ({ key }) => key,
            ({ reason }) => reason,
          ),
        ),
      );
    });
    expect(outcomes).toEqual(['done', 'not_served']);
    const onC = await serve(await start('today', 'c', [b.id]));
    await b.run(({ cluster }) => cluster.stop());
    expect(
      await onC(async (games) =>
        (await games.list()).map(({ value, context }) => [value, context.kept.length]),
      ),
    ).toEqual([
      ['over', 64_900],
      ['open', 64_900],
    ]);
  });
});
