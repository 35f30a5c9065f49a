import { expect, test } from 'vitest';
import type { GroupsView, Live, Overview } from '../../../src/console/protocol/views.ts';
import { LocalNode } from '../../support/local-node.ts';
import { BUG, callTimes, joinGroups, startServiceNodes } from '../../support/service-nodes.ts';
import { ADMIN, consoleOf } from '../client.ts';

test('the overview of a cluster that has only services lists them, those with problems first', async () => {
  const { web } = await startServiceNodes();
  await web.cluster.actors.serve('audit', { log: () => {} });
  await callTimes(web.cluster, 'users', 'find', 5);
  await callTimes(web.cluster, 'users', 'remove');
  const { frame, view } = await consoleOf(web.cluster).api<Live<Overview>>('overview', {});
  expect(frame).toMatchObject({ problems: 2, services: { count: 2, hasProblems: true } });
  expect(view).not.toHaveProperty('cluster');
  expect(view).toMatchObject({
    problems: [
      {
        title: 'service users: calls of find keep failing on bad',
        detail: expect.stringContaining(`ago: ${BUG}`),
      },
      { title: 'service users: calls of remove find no replica' },
    ],
    services: [
      { name: 'users', replicas: 2, failing: 1, methods: 2, missingMethods: 1, calls: 5 },
      { name: 'audit', replicas: 1, failing: 0 },
    ],
  });
});

test('a user with `kinds` sees neither services nor groups, nor their problems', async () => {
  const { web } = await startServiceNodes();
  await joinGroups(web.cluster, 'pricing');
  await callTimes(web.cluster, 'users', 'find', 5);
  const user = { ...ADMIN, kinds: ['orders'] };
  const live = await consoleOf(web.cluster).api('overview', {}, { user });
  expect(live).toMatchObject({ frame: { problems: 0 } });
  expect(JSON.stringify(live)).not.toMatch(/users|services|groups/);
});

test('with very many groups and problems, the console shows the first ones and counts the rest', async () => {
  const { cluster } = await LocalNode.start({ nodeName: 'a' });
  await joinGroups(cluster, ...Array.from({ length: 250 }, (_, index) => `full-${index}`));
  await Promise.allSettled(
    [...'abcdefghijkl'].map((name) => cluster.actors.group(`z${name}`).ask(1)),
  );
  const { view } = consoleOf(cluster);
  const { groups, total } = await view<GroupsView>('groups');
  expect([groups.length, total, groups[0]?.name]).toEqual([200, 262, 'za']);
  expect((await view<Overview>('overview')).problems.slice(9)).toMatchObject([
    { title: 'group zj: asks find no member' },
    { title: '2 more problems in services or groups' },
  ]);
});
