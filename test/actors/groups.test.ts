import { expect, onTestFinished, test } from 'vitest';
import { EmptyGroupError, NotSerializableError, OverloadedError } from '../../src/index.ts';
import { type ActorEnd, spawnOn, startEnd, startPair } from './actor-pair.ts';
import { failure, groupOf, heard, idsOf, named, startWorkers } from './groups.fixtures.ts';

test('a group has the same members, in the same order, on every node', async () => {
  const { here, there, a, b, c } = await startWorkers();
  const ids = [a.id, b.id, c.id];
  expect(idsOf(groupOf(here).members)).toEqual(ids);
  expect(idsOf(groupOf(there).members)).toEqual(ids);
  await groupOf(there).join(a);
  expect(groupOf(there).members).toHaveLength(3);
  expect(groupOf(here, 'others').members).toEqual([]);
});

test('members on a lost node are already removed when nodeDown fires', async () => {
  const { here, there, a, b } = await startWorkers();
  const seen = new Promise((resolve) => {
    here.node.cluster.onNodeDown(() => resolve(idsOf(groupOf(here).members)));
  });
  await there.node.cluster.stop();
  expect(await seen).toEqual([a.id, b.id]);
});

test('members$ emits the current members, then every change, across stop and start', async () => {
  const here = await startEnd('here');
  const seen: number[] = [];
  const watched = groupOf(here).members$.subscribe((members) => seen.push(members.length));
  onTestFinished(() => watched.unsubscribe());
  const [one, two] = [await spawnOn(here, here, named('1')), await spawnOn(here, here, named('2'))];
  await groupOf(here).join(one);
  await groupOf(here).join(two);
  await groupOf(here).join(two);
  await groupOf(here, 'others').join(two);
  await two.stop();
  await here.node.cluster.stop();
  await here.node.start();
  const id = here.node.cluster.getLocalNodeId();
  await groupOf(here).join(await spawnOn({ ...here, id }, { ...here, id }, named('3')));
  expect(seen).toEqual([0, 1, 2, 1, 0, 1]);
  watched.unsubscribe();
  await groupOf(here).leave(groupOf(here).members[0] ?? one);
  expect(seen).toHaveLength(6);
});

test('members$ emits once for all members of a lost node', async () => {
  const { here, there } = await startPair();
  for (let number = 0; number < 5; number += 1) {
    await groupOf(here).join(await spawnOn(here, there, named('x')));
  }
  const seen: number[] = [];
  groupOf(here).members$.subscribe((members) => seen.push(members.length));
  await there.node.cluster.stop();
  await here.node.journal.waitForDown(there.id, 2_000);
  expect(seen).toEqual([5, 0]);
});

test('members$ emits once for all members that leave in one tick', async () => {
  const here = await startEnd('here');
  const refs = await Promise.all(Array.from({ length: 20 }, () => spawnOn(here, here, named('x'))));
  await Promise.all(refs.map((ref) => groupOf(here).join(ref)));
  const seen: number[] = [];
  groupOf(here).members$.subscribe((members) => seen.push(members.length));
  await Promise.all(refs.map((ref) => groupOf(here).leave(ref)));
  expect(seen).toEqual([20, 0]);
});

test('`send` on a group reaches every member, and returns the number of members', async () => {
  const notes: string[] = [];
  const { there, a, b, c } = await startWorkers({}, notes);
  expect(groupOf(there).send('hello')).toBe(3);
  await Promise.all([a, b, c].map((ref) => ref.ask('done')));
  await heard(there, there);
  expect(notes.sort()).toEqual(['a: hello', 'b: hello', 'c: hello']);
  expect(groupOf(there, 'nobody').send('hello')).toBe(0);
  expect(() => groupOf(there).send({ no: () => 1 })).toThrow(NotSerializableError);
});

test('`send` on a group throws OverloadedError if the queue to some members is full, and still reaches the other members', async () => {
  const notes: string[] = [];
  const { there } = await startWorkers({ limits: { maxDataQueueBytes: 100_000 } }, notes);
  const [first, , last] = groupOf(there).members;
  first?.send(new Uint8Array(110_000));
  expect(() => groupOf(there).send('hello')).toThrow(OverloadedError);
  await last?.ask('done');
  expect(notes.filter((note) => note.endsWith('hello'))).toEqual(['c: hello']);
});

test('by default, the asks of a group go to its members round robin', async () => {
  const { here } = await startWorkers();
  const answers: unknown[] = [];
  for (let asked = 0; asked < 9; asked += 1) answers.push(await groupOf(here).ask('who?'));
  const [x, y, z] = answers;
  expect(answers).toEqual([x, y, z, x, y, z, x, y, z]);
  expect([x, y, z].sort()).toEqual(['a', 'b', 'c']);
});

test('asks of a group with the same `by: { key }` go to the same member from every node', async () => {
  const { here, there } = await startWorkers();
  const asked = async (end: ActorEnd) => {
    const keys = Array.from({ length: 50 }, (_, i) => `key ${i}`);
    return Promise.all(keys.map((key) => groupOf(end).ask('who?', { by: { key } })));
  };
  const answers = await asked(here);
  expect(await asked(there)).toEqual(answers);
  expect([...new Set(answers)].sort()).toEqual(['a', 'b', 'c']);
});

test('asks of a group with `by: leastPending` avoid a member that has an unanswered ask', async () => {
  const { here, there } = await startPair();
  const open: (() => void)[] = [];
  const slow = () => new Promise<string>((resolve) => open.push(() => resolve('slow')));
  await groupOf(here).join(await spawnOn(here, there, slow));
  await groupOf(here).join(await spawnOn(here, there, named('quick')));
  const asked: Promise<unknown>[] = [];
  // Whichever member comes first: from the second ask on, one ask waits for the slow member.
  for (let i = 0; i < 6; i += 1) {
    const ask = groupOf(here).ask('who?', { by: 'leastPending' });
    asked.push(ask);
    await Promise.race([ask, heard(here, there)]);
  }
  await heard(here, there);
  expect(open).toHaveLength(1);
  for (const answer of open) answer();
  expect((await Promise.all(asked)).filter((answer) => answer === 'slow')).toHaveLength(1);
});

test('`by: leastPending` does not count an ask that has timed out as pending', async () => {
  const here = await startEnd('here');
  const member = (name: string) => (event: unknown) =>
    event === 'hang' ? new Promise(() => {}) : name;
  await groupOf(here).join(await spawnOn(here, here, member('a')));
  await groupOf(here).join(await spawnOn(here, here, member('b')));
  const hanging = groupOf(here).ask('hang', { by: 'leastPending', timeoutMs: 20 });
  expect(await failure(hanging)).toMatchObject({ reason: 'timeout' });
  const ask = () => groupOf(here).ask('who?', { by: 'leastPending' });
  expect((await Promise.all([ask(), ask()])).sort()).toEqual(['a', 'b']);
  expect([await ask(), await ask()].sort()).toEqual(['a', 'b']);
});

test('an ask of a group fails with the same errors as an ask of a member', async () => {
  const here = await startEnd('here');
  await groupOf(here).join(await spawnOn(here, here, () => new Promise(() => {})));
  const ask = () => groupOf(here).ask('x', { timeoutMs: 20, by: 'leastPending' });
  expect(await failure(ask())).toMatchObject({ reason: 'timeout' });
  expect(await failure(groupOf(here).ask(() => 1))).toBeInstanceOf(NotSerializableError);
});

test('an ask of a group without members fails at once', async () => {
  const here = await startEnd('here');
  for (const by of ['roundRobin', 'leastPending', { key: 'x' }] as const) {
    const error = await failure(groupOf(here).ask('x', { by }));
    expect(error).toBeInstanceOf(EmptyGroupError);
    expect(error).toMatchObject({ code: 'EMPTY_GROUP', group: 'workers', delivered: 'no' });
  }
});
