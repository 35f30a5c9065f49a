import { expect, onTestFinished, test } from 'vitest';
import { callProgram } from '../support/call-program.ts';
import { command } from './command.ts';
import { Member } from './member.ts';
import { SECRET } from './mixed-cluster.ts';
import { describeRelease } from './release.ts';

const OLD = '1.0.0';

describeRelease(OLD, '`doctor --strict` beside a guest of release', () => {
  test('names the unencrypted link and its remedy, and still exits with 0', async () => {
    const node = await Member.start('today', { nodeName: 'new', clusterSecret: SECRET });
    onTestFinished(() => node.kill());
    const host = await Member.start(OLD, { nodeName: 'apart', clusterSecret: SECRET });
    onTestFinished(() => host.kill());
    expect(await command('today', node, ['doctor', '--strict'])).toEqual([{ nodes: [node.id] }]);
    await host.run(async ({ chartmesh }, config) => void (await chartmesh.createGuest(config)), {
      seeds: [node.id],
      clusterSecret: SECRET,
    });
    expect(await command('today', node, ['doctor', '--strict'])).toEqual([
      { node: node.id, unencryptedLinks: [expect.any(String)] },
      { nodes: [node.id] },
    ]);
    const args = ['doctor', '--strict', '--timeout=30', '--seed', node.id];
    expect(await callProgram(args, { CHARTMESH_SECRET: SECRET })).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/has unencrypted links to .*\n.*Upgrade.*\nno problem found/),
    });
  });
});
