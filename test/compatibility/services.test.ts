/** Today's nodes start and stop beside the nodes of the last release. */
import { expect, onTestFinished, test } from 'vitest';
import { LAST_RELEASE } from '../../harness/release.mjs';
import { type Build, Member } from './member.ts';
import { describeLastRelease } from './release.ts';

/** A node with an actor that has the node's name, and is in the group `workers`. */
async function startWorker(
  build: Build,
  nodeName: string,
  seeds: string[] = [],
  // A long limit, so that a loaded machine does not cut off the drain.
  leaveTimeoutMs = 30_000,
) {
  const member = await Member.start(build, { nodeName, seeds, leaveTimeoutMs });
  onTestFinished(() => member.kill());
  await member.run(async ({ actors, cluster }, name) => {
    let finish = () => {};
    const finished = new Promise<void>((resolve) => {
      finish = resolve;
    });
    actors.behaviors.register('work', async (does: string) => {
      if (does === 'finish') finish();
      if (does !== 'stop') return name;
      await null;
      void cluster.stop();
      // The ask outlasts the call of `stop`.
      await finished;
      return name;
    });
    const ref = await actors.spawn('work');
    await actors.register(name, ref);
    await actors.group('workers').join(ref);
  }, nodeName);
  return member;
}

describeLastRelease('starts and stops beside nodes of release', () => {
  test('`start` resolves without waiting for the join timeout, and the names and groups of the old nodes are known by then', async () => {
    const a = await startWorker(LAST_RELEASE, 'a');
    await startWorker(LAST_RELEASE, 'b', [a.id]);
    const joiner = await Member.fork('today');
    onTestFinished(() => joiner.kill());
    const known = await joiner.run(async ({ actors, cluster }, seed) => {
      // The timeout is longer than the test may take.
      const config = { nodeName: 'c', host: '127.0.0.1', port: 0, joinTimeoutMs: 600_000 };
      await cluster.start({ ...config, seeds: [seed] });
      const holders = ['a', 'b'].map((name) => actors.whereis(name)?.nodeId[0]);
      return [holders, actors.group('workers').members.length];
    }, a.id);
    expect(known).toEqual([['a', 'b'], 2]);
  });

  test.each([
    ['today', LAST_RELEASE],
    [LAST_RELEASE, 'today'],
  ] as const)(
    'a stopping node of %s answers the running asks of a node of %s, and refuses later ones as not delivered',
    async (stopping, caller) => {
      const a = await startWorker(caller, 'a');
      await startWorker(stopping, 'b', [a.id]);
      const outcomes = await a.run(async ({ actors, until }) => {
        const workers = actors.group('workers');
        await until(workers.members$, ({ length }) => length === 2);
        const running = actors.whereis('b')?.ask('stop');
        await until(workers.members$, ({ length }) => length === 1);
        const late = actors.whereis('b')?.ask('late');
        const refusal = await late?.catch(({ reason, delivered }) => [reason, delivered]);
        actors.whereis('b')?.send('finish');
        return [await running, refusal, await workers.ask('any')];
      });
      expect(outcomes).toEqual(['b', ['stopping', 'no'], 'a']);
    },
  );

  test('an ask that is cut off when an old node stops fails with `stopped`, and its `delivered` is `maybe`', async () => {
    const a = await startWorker(LAST_RELEASE, 'a', [], 500);
    const b = await Member.start('today', { nodeName: 'b', seeds: [a.id], joinTimeoutMs: 30_000 });
    onTestFinished(() => b.kill());
    const failure = await b.run(({ actors }) =>
      actors
        .group('workers')
        .ask('stop')
        .catch(({ reason, delivered }) => [reason, delivered]),
    );
    expect(failure).toEqual(['stopped', 'maybe']);
  });
});
