/** Rooms on real sockets, as guests, commands and the inspector see them. */
import { firstValueFrom } from 'rxjs';
import { expect, onTestFinished, test } from 'vitest';
import { assign, type InspectionEvent } from 'xstate';
import { createGuest } from '../../src/index.ts';
import { rooms } from '../../src/rooms/index.ts';
import { consoleOf } from '../console/client.ts';
import { callProgram } from '../support/call-program.ts';
import { LocalNode } from '../support/local-node.ts';
import { counter, fail, follow, site } from './site.ts';

test('the inspector, ls and show find a room by its kind and key', async () => {
  const shown: unknown[] = [];
  const inspect = ({ actorRef }: InspectionEvent) => void shown.push(Reflect.get(actorRef, 'id'));
  const { cluster, id } = await LocalNode.start({ nodeName: 'a', inspect });
  const lots = rooms(cluster, { name: 'lots', machine: counter() });
  for (const key of ['vase', 'bowl']) await lots.create(key, { n: 41 });
  await lots.forget('bowl');
  const run = async (...args: string[]) => (await callProgram([...args, '--seed', id])).stdout;

  expect(shown).toContain('lots/vase');
  expect(await run('ls')).toMatch(/keyed:lots +open +1/);
  expect(await run('ls', 'actors', 'lots')).toMatch(/lots\/vase +open/);
  expect(await run('show', 'lots/vase')).toMatch(/open.*41/s);
});

test('a guest can call rooms by the name of their kind, and its subscription survives a deploy', async () => {
  const kind = { name: 'lots', machine: counter() };
  const a = await LocalNode.start({ nodeName: 'a', leaveTimeoutMs: 30_000 });
  const b = await LocalNode.start({ nodeName: 'b', seeds: [a.id] });
  await rooms(a.cluster, kind).list();
  const guest = await createGuest({ seeds: [b.id] });
  onTestFinished(() => guest.stop());
  const lots = rooms(guest, { name: 'lots' });
  const vase = await lots.create('vase', {});
  const seen = follow(vase);
  await firstValueFrom(vase.snapshots$);
  await rooms(b.cluster, kind).list();
  await a.cluster.stop();
  expect(await vase.ask({ type: 'add' })).toBe(1);
  await expect.poll(() => seen).toEqual([0, 1]);
  expect(await lots.list()).toMatchObject([{ key: 'vase' }]);
});

test('a handle serves its kind again after a restart of its node', async () => {
  const { cluster } = await LocalNode.start({ nodeName: 'a' });
  const vase = rooms(cluster, { name: 'lots', machine: counter(), input: () => ({}) }).get('vase');
  await vase.ask({ type: 'add' });
  await cluster.stop();
  const started = cluster.start({ nodeName: 'a', host: '127.0.0.1', port: 0 });
  expect(await Promise.all([vase.ask({ type: 'add' }), started])).toEqual([1, undefined]);
});

test('`doctor --strict` reports the number of lost rooms, and still exits with 0', async () => {
  const { cluster, id } = await LocalNode.start({ nodeName: 'a' });
  const machine = counter({ after: { 1: { actions: assign(() => fail('no price')) } } });
  const lots = rooms(cluster, { name: 'lots', machine, ifThrows: 'end' });
  for (const key of ['vase', 'bowl']) await lots.create(key, {});
  await expect
    .poll(() => callProgram(['doctor', '--strict', '--seed', id]))
    .toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/lost since its start: 2\n.*lots\/bowl.*no price/),
    });
});

test('`doctor`, `show` and the console report a room whose delay keeps throwing, until it has left that state', async () => {
  const { cluster, id } = await LocalNode.start({ nodeName: 'a' });
  const actions = assign(({ context }) => fail(`no price for ${context.password}`));
  const states = { open: { after: { 1: { actions } }, on: { skip: 'next' } }, next: {} };
  const lots = rooms(cluster, { name: 'lots', machine: counter({ states }), ifThrows: 'keep' });
  const run = (...args: string[]) => callProgram([...args, '--seed', id]);
  const reports = async () => {
    const { view } = consoleOf(cluster);
    return [
      (await run('doctor')).stdout,
      (await run('show', 'lots/vase')).stdout,
      JSON.stringify(await view('overview')),
      JSON.stringify(await view('instance', { machine: 'keyed:lots', key: 'vase' })),
    ];
  };
  const vase = await lots.create('vase', { password: 'swordfish-42' });
  await lots.create('bowl', { password: 'swordfish-42' });
  await expect.poll(async () => (await run('doctor')).stdout).toContain('keeps throwing: 2\n');
  await lots.forget('bowl');

  const error = 'no price for [hidden] (on ';
  const held = `a delayed transition throws, and is retried for up to an hour: ${error}`;
  expect(await reports()).toEqual([
    expect.stringContaining(`keeps throwing: 1\n  such as lots/vase: ${error}`),
    expect.stringContaining(`\nheld: ${held}`),
    expect.stringMatching(
      /keeps throwing: 1.*Such as lots\/vase.*"place":\{"machine":"keyed:lots","key":"vase"/,
    ),
    expect.stringContaining(held),
  ]);
  expect((await run('doctor', '--strict')).code).toBe(0);

  await vase.ask({ type: 'skip' });
  expect((await reports()).filter((text) => text.includes('delayed transition'))).toEqual([]);
});

test('`doctor` reports a room whose delay keeps throwing as soon as it has moved to another node', async () => {
  const machine = counter({ after: { 1: { actions: assign(() => fail('no price')) } } });
  const kind = { name: 'lots', machine, ifThrows: 'keep' } as const;
  const a = await LocalNode.start({ nodeName: 'a', leaveTimeoutMs: 30_000 });
  await rooms(a.cluster, kind).create('vase', {});
  const doctor = async (id: string) => (await callProgram(['doctor', '--seed', id])).stdout;
  await expect.poll(() => doctor(a.id)).toMatch(/lots\/vase: no price \(on .*, at .*:\d+/);
  const b = await LocalNode.start({ nodeName: 'b', seeds: [a.id] });
  await rooms(b.cluster, kind).list();
  await a.cluster.stop();
  expect(await doctor(b.id)).toContain(`${b.id}: rooms whose delayed transition keeps throwing: 1`);
});

test('`show` says how many items of a long list it omits', async () => {
  const { cluster, id } = await LocalNode.start({ nodeName: 'a' });
  const lots = rooms(cluster, { name: 'lots', machine: counter() });
  await lots.create('vase', { bids: Array(600).fill(1) });
  expect((await callProgram(['show', 'lots/vase', '--seed', id])).stdout).toContain("'500 more'");
});

test('`show` of a missing room says that a crash may have lost it', async () => {
  const { run } = await operated(false);
  expect(await run('show', 'lots/bowl')).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/lots\/bowl is not running.*lost in a crash/s),
  });
});

test("ask shows a room's error with its event and line, but without the room's secrets", async () => {
  const { cluster, id } = await LocalNode.start({ nodeName: 'a' });
  const actions = assign(({ context }) => {
    throw new Error(`no seat for ${context.password}`);
  });
  const lots = rooms(cluster, { name: 'lots', machine: counter({ on: { sit: { actions } } }) });
  await lots.create('vase', { password: 'swordfish-42' });
  const { code, stderr } = await callProgram(['ask', 'lots/vase', 'sit', '--seed', id]);
  expect(code).toBe(1);
  expect(stderr).toMatch(
    /lots\/vase.*no seat for.*thrown on "sit", at .*tools\.integration\.test\.ts:\d+/s,
  );
  expect(stderr).not.toContain('swordfish');
});

test('a warning escapes the control characters in a key', async () => {
  const { sim, lots } = await site(
    { machine: counter({ on: { mail: { actions: () => fail('no mail') } } }) },
    { maxTraceLines: 10_000 },
  );
  const room = await sim.settle(lots.create('\u009b31m\u202e', {}));
  await sim.settle(room.ask({ type: 'mail' }));
  await sim.advance(1_000);
  const lines = sim.trace.filter((line) => line.includes('warning CHARTMESH_ROOM_THREW'));
  expect(lines).toEqual([expect.stringContaining('"lots/\\u009b31m\\u202e"')]);
});

async function operated(guestsMayManage: boolean) {
  const { cluster, id } = await LocalNode.start({ nodeName: 'a', guestsMayManage });
  const vase = await rooms(cluster, { name: 'lots', machine: counter() }).create('vase', { n: 41 });
  return { vase, run: (...args: string[]) => callProgram([...args, '--seed', id]) };
}

test('commands ask a room, and read and forget it when it has finished', async () => {
  const { vase, run } = await operated(true);
  expect((await run('ask', 'lots/vase', 'add')).stdout).toBe('42\n');
  await run('ask', 'lots/vase', 'close');
  expect((await run('forget', 'lots/vase')).stderr).toContain('Add --yes');
  expect(JSON.parse((await run('snapshot', 'lots/vase', '--json')).stdout)).toMatchObject({
    value: 'sold',
    context: { n: 42 },
  });
  expect((await run('forget', 'lots/vase', '--yes')).code).toBe(0);
  expect(await vase.snapshot()).toBeUndefined();
  expect((await run('snapshot', 'lots/vase')).stderr).toContain('there is no room lots/vase');
});

test.for([
  ['forget lots/vase --yes', 'guestsMayManage'],
  ['forget lots/vase --yes --purge', 'lots/vase is a room'],
  ['ask lots/vase add --once x', 'lots/vase is a room'],
  ['send lots/vase add', 'lots/vase is a room'],
  ['history lots/vase', 'lots/vase is a room'],
  ['retry lots/vase', 'lots/vase is a room'],
  ['snapshot lost/vase', 'no node serves'],
] as const)('`%s` is refused, and leaves the room as it is', async ([command, reason]) => {
  const { vase, run } = await operated(false);
  expect((await run(...command.split(' '))).stderr).toContain(reason);
  expect((await vase.snapshot())?.context).toEqual({ n: 41 });
});
