/** The commands for services and groups, in a cluster with a node of 1.0.0. */
import { expect, onTestFinished, test } from 'vitest';
import { command } from './command.ts';
import { type Build, Member } from './member.ts';
import { SECRET } from './mixed-cluster.ts';
import { describeRelease } from './release.ts';

const RELEASE = '1.0.0';

async function start(build: Build, nodeName: string, seeds: readonly string[] = []) {
  const member = await Member.start(build, { nodeName, seeds, clusterSecret: SECRET });
  onTestFinished(() => member.kill());
  return member;
}

describeRelease(RELEASE, 'the commands for services beside release', () => {
  test('`ls services` and `ls groups` work with an old node as their seed', async () => {
    const old = await start(RELEASE, 'old');
    const today = await start('today', 'today', [old.id]);
    await old.run(async ({ actors }) => actors.group('pricing').join(await actors.spawn('echo')));
    await today.run(async ({ actors }) => void (await actors.serve('users', { count: () => 1 })));
    await expect
      .poll(() => command('today', old, ['ls', 'services', '--strict']))
      .toMatchObject([{ service: 'users', node: today.id, status: 'ok', methods: ['count'] }]);
    expect(await command('today', old, ['ls', 'groups', '--strict'])).toEqual([
      { group: 'pricing', members: 1, nodes: [old.id], missed: null },
    ]);
  });

  test.each([RELEASE, 'today'] as const)(
    '`doctor --strict` of %s succeeds after an ask of an empty group',
    async (build) => {
      const node = await start(build, 'web');
      await node.run(({ actors }) =>
        actors
          .group('pricing')
          .ask(1)
          .catch(() => {}),
      );
      expect((await command(build, node, ['doctor', '--strict'])).at(-1)).toEqual({
        nodes: [node.id],
      });
    },
  );
});
