import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';
import { serveOverloaded, serveOverrunning } from '../../support/overloaded-replica.ts';
import {
  BUG,
  BUG_LOCATION,
  callTimes,
  joinGroups,
  openStreams,
  startServiceNodes,
} from '../../support/service-nodes.ts';

/** Runs a command, and removes addresses, ages and padding from its output. */
async function run(node: LocalNode, command: string) {
  const { code, stdout, stderr } = await callProgram([...command.split(' '), '--seed', node.id]);
  const linesOf = (text: string) =>
    text
      .replace(/@127\.0\.0\.1:\d+/g, '')
      .replace(/\d+ s ago/g, '0 s ago')
      .replace(/ +/g, ' ')
      .split('\n')
      .slice(0, -1);
  return { code, lines: linesOf(stdout), notes: linesOf(stderr) };
}

test('`ls services` lists each replica with its calls, and the location of its last bug', async () => {
  const { web } = await startServiceNodes();
  await callTimes(web.cluster, 'users', 'find', 5);
  const { code, lines, notes } = await run(web, 'ls services');
  expect(lines).toEqual([
    'service node status methods calls running failed last bug',
    'users bad failing 2 5 0 5 support/service-nodes.ts:6',
    'users good ok 1 0 0 0',
  ]);
  expect(notes[0]).toBe('chartmesh: service users: calls of find keep failing on bad');
  expect(code).toBe(0);
  const json = await run(web, 'ls services --json --strict');
  expect(json.code).toBe(1);
  expect(json.lines.map((line) => JSON.parse(line))).toMatchObject([
    { node: 'bad', methods: ['count', 'find'], recentFailures: 5, lastBug: { error: BUG } },
    { node: 'good', methods: ['count'], recentFailures: 0, lastBug: null },
  ]);
});

test('`ls services NAME` lists the methods, including one that is called but missing', async () => {
  const { web } = await startServiceNodes();
  await callTimes(web.cluster, 'users', 'find', 5);
  await callTimes(web.cluster, 'users', 'remove');
  expect((await run(web, 'ls services users')).lines).toEqual([
    'method status nodes',
    'count ok bad, good',
    'find failing bad',
    'remove missing',
  ]);
  expect(await run(web, 'ls services user')).toEqual({
    code: 1,
    lines: [],
    notes: ['chartmesh: no service is called user', 'The nodes have users.'],
  });
});

test('if more methods fail than a node reports, `ls services NAME` calls none of them ok', async () => {
  const node = await LocalNode.start({ nodeName: 'a' });
  const names = [...'abcdefghijk'];
  await node.cluster.actors.serve(
    'all',
    Object.fromEntries(names.map((name) => [name, () => JSON.parse('')])),
  );
  for (const name of names) await callTimes(node.cluster, 'all', name, 5);
  const { lines, notes } = await run(node, 'ls services all');
  expect(lines.slice(-2)).toEqual(['j failing a', 'k unknown a']);
  expect(notes[0]).toBe('chartmesh: service all: calls keep failing on a');
});

test('`ls` points to the services, and `--strict` succeeds after a single failed call', async () => {
  const { web } = await startServiceNodes();
  await callTimes(web.cluster, 'users', 'find');
  expect(await run(web, 'ls --strict')).toMatchObject({
    code: 0,
    notes: [
      'chartmesh: the cluster also has services: users',
      'To list them, use `chartmesh ls services`.',
    ],
  });
  expect(await run(web, 'doctor --strict')).toMatchObject({
    code: 0,
    lines: expect.arrayContaining([expect.stringMatching(/^no problem found/)]),
  });
});

test('`doctor` reports a failing replica with its bug, and exits with 1 only with `--strict`', async () => {
  const { web } = await startServiceNodes();
  await callTimes(web.cluster, 'users', 'find', 5);
  expect(await run(web, 'doctor')).toMatchObject({
    code: 0,
    lines: [
      'service users: calls of find keep failing on bad',
      ' 5 failed in the last 5 min',
      ` last bug, in find, 0 s ago: ${BUG}`,
      expect.stringMatching(BUG_LOCATION),
      ' Check that node and the systems that its methods call, then fix the cause or roll back.',
      expect.stringMatching(/^only warnings/),
    ],
  });
  expect((await run(web, 'doctor --strict')).code).toBe(1);
});

test('`doctor` points to occasional failures, and `ls services` shows a bug only where it was thrown', async () => {
  const { web, good } = await startServiceNodes();
  const users = good.cluster.actors.service('users');
  await good.cluster.actors.serve('profiles', { show: () => users.ask('find') });
  await users.waitFor('find');
  await callTimes(web.cluster, 'profiles', 'show');
  expect(await run(web, 'doctor --strict')).toMatchObject({
    code: 0,
    lines: [
      expect.stringMatching(/^no problem found/),
      'some calls of profiles, users have failed in the last 5 min',
      ' To see where, run: chartmesh ls services',
    ],
  });
  expect((await run(web, 'ls services')).lines.slice(1, 3)).toEqual([
    'profiles good ok 1 1 0 1',
    'users bad ok 2 1 0 1 support/service-nodes.ts:6',
  ]);
});

test('`doctor` calls an overloaded replica overloaded, and exits with 1 only with `--strict`', async () => {
  const node = await LocalNode.start({ nodeName: 'a' });
  await serveOverloaded(node.cluster);
  expect((await run(node, 'doctor')).code).toBe(0);
  expect(await run(node, 'doctor --strict')).toMatchObject({
    code: 1,
    lines: [
      'service search: overloaded on a, in find',
      ' last seen 0 s ago; 2 waiting, 3 refused and 0 failed in the last 5 min',
      expect.stringContaining('Add replicas, or make the method faster'),
      expect.stringMatching(/^problems found/),
    ],
  });
  expect(JSON.parse((await run(node, 'doctor --json')).lines[0] ?? '')).toMatchObject({
    trouble: 'overloaded_replica',
    cause: 'overloaded',
    methods: ['find'],
  });
});

test('`ls services` shows an overload with the waiting and refused calls, and then fails --strict', async () => {
  const node = await LocalNode.start({ nodeName: 'a' });
  await serveOverloaded(node.cluster);
  expect(await run(node, 'ls services --strict')).toMatchObject({
    code: 1,
    lines: [
      'service node status methods calls running waiting refused failed last bug',
      'search a overloaded 2 6 1 2 3 0',
    ],
    notes: ['chartmesh: service search: overloaded on a, in find', expect.any(String)],
  });
  expect(JSON.parse((await run(node, 'ls services --json')).lines[0] ?? '')).toMatchObject({
    status: 'overloaded',
    waiting: 2,
    recentRefusals: 3,
    overloads: [{ method: 'find', cause: 'overloaded' }],
  });
  expect((await run(node, 'ls services search')).lines).toContain('find overloaded a');
});

test('`ls services` has a column for streams only while some are open', async () => {
  const node = await LocalNode.start({ nodeName: 'a' });
  const streams = await openStreams(node.cluster);
  const table = async () => (await run(node, 'ls services')).lines;
  const plain = 'service node status methods calls running failed last bug';
  expect(await table()).toEqual([
    'service node status methods calls running streams failed last bug',
    'news a ok 2 3 3 2 0',
  ]);
  const { lines } = await run(node, 'ls services --json');
  expect(JSON.parse(lines[0] ?? '')).toMatchObject({ running: 3, streams: 2 });

  for (const stream of streams) await stream.return();
  await expect.poll(table).toEqual([plain, 'news a ok 2 3 1 0']);
});

test('if calls outlast their callers, `doctor` advises `concurrency`, and --json also reports a failing replica', async () => {
  const node = await LocalNode.start({ nodeName: 'a' });
  await serveOverrunning(node.cluster);
  expect(await run(node, 'doctor --strict')).toMatchObject({
    code: 1,
    lines: [
      'service search: overloaded on a, in find',
      ' last seen 0 s ago; 0 waiting, 0 refused and 10 failed in the last 5 min',
      expect.stringContaining('pass the size of that pool as `concurrency`'),
      expect.stringMatching(/^problems found/),
    ],
  });
  const { lines } = await run(node, 'doctor --json');
  expect(lines.slice(0, 2).map((line) => JSON.parse(line))).toMatchObject([
    { trouble: 'failing_replica', isOverloaded: true },
    { trouble: 'overloaded_replica', cause: 'overruns' },
  ]);
});

test('`doctor` sums the calls of a missing service or method over all callers, until it is served', async () => {
  const { web, good } = await startServiceNodes();
  await callTimes(web.cluster, 'users', 'remove');
  await callTimes(web.cluster, 'mail', 'send', 2);
  await callTimes(good.cluster, 'mail', 'send');
  const { code, lines } = await run(web, 'doctor --strict --json');
  expect(code).toBe(1);
  expect(lines.slice(0, -1).map((line) => JSON.parse(line))).toMatchObject([
    {
      trouble: 'no_replica',
      service: 'mail',
      methods: ['send'],
      count: 3,
      callers: ['good', 'web'],
    },
    { trouble: 'no_method', service: 'users', methods: ['remove'], count: 1, callers: ['web'] },
  ]);
  await good.cluster.actors.serve('mail', { send: () => {} });
  await good.cluster.actors.serve('users', { remove: () => {} }, { ifServed: 'replace' });
  await web.cluster.actors.service('users').waitFor('remove');
  expect((await run(web, 'doctor --strict')).code).toBe(0);
});

test('an empty group that is asked is reported, and fails `doctor --strict`', async () => {
  const { web } = await startServiceNodes();
  await joinGroups(web.cluster, 'audit\u001b[2J');
  await expect(web.cluster.actors.group('pricing').ask(1)).rejects.toThrow();
  const { code, lines } = await run(web, 'doctor --strict');
  expect(code).toBe(1);
  expect(lines.at(-1)).toMatch(/^problems found/);
  expect(lines.slice(0, 2)).toEqual([
    'group pricing: asks find no member',
    ' 1 failed, the last 0 s ago, from web',
  ]);
  expect(await run(web, 'ls groups --strict')).toEqual({
    code: 0,
    lines: ['group members nodes', 'pricing 0', 'audit\ufffd[2J 1 web'],
    notes: [],
  });
});

test.each(['services', 'groups'])(
  'a kind and a machine named %s stay separate from the list of that name',
  async (name) => {
    const node = await LocalNode.start({ nodeName: 'a', store: memoryStore() });
    const machine = createMachine({ id: name, initial: 'open', states: { open: {} } });
    await entities(node.cluster, defineKind({ name, machine })).create('k');
    node.cluster.actors.behaviors.register(name, machine);
    await node.cluster.actors.spawn(name);
    expect((await run(node, `ls entities ${name}`)).lines[1]).toContain(`${name}/k open`);
    expect((await run(node, `ls actors ${name}`)).lines[1]).toContain(`${name}/`);
    expect(await run(node, `ls ${name} --strict`)).toMatchObject({ code: 0, lines: { length: 1 } });
  },
);
