/** `Buffer`s and large states between today's nodes and those of the last release. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { LAST_RELEASE } from '../../harness/release.mjs';
import { type Build, Member, type Scene } from './member.ts';
import { describeLastRelease } from './release.ts';

/** Runs in a member. Without a file, it only calls the entities and rooms of other nodes. */
async function prepare(scene: Scene, name: string, file: string | null) {
  const { actors, cluster, durable, xstate } = scene;
  const { assign, createMachine } = xstate;
  const sample = () => [Buffer.from('hi'), Uint8Array.of(1), Buffer.alloc(70_000, 2)];
  const shown = (list: Uint8Array[]) =>
    list.map((bytes) => `${bytes.constructor.name} ${bytes.length} ${bytes.at(-1)}`).join();
  const machine = createMachine({
    context: { list: [] as Uint8Array[] },
    on: {
      put: { actions: assign({ list: ({ event }) => event.list }) },
      grow: { actions: assign({ list: () => [new Uint8Array(1_500_000)] }) },
      get: { actions: scene.machine.reply(({ context }) => context.list) },
    },
  });
  const kind = durable.defineKind({ name: 'files', machine, history: { keepMs: 3_600_000 } });
  const files = file
    ? durable.entities(cluster, kind, { store: durable.sqliteStore(file) })
    : durable.entities<typeof kind>(cluster, { name: 'files' });
  const boards = scene.rooms(cluster, { name: 'boards', ...(file && { machine }) });
  await files.started;
  await actors.serve(name, {
    show: shown,
    sample,
    async *items() {
      yield sample();
    },
  });
  const heard: string[] = [];
  cluster.topic<Uint8Array[]>('news').messages$.subscribe((list) => heard.push(shown(list)));
  const stateOf = async (key: string) =>
    shown((await files.get(key).snapshot())?.context.list ?? []);
  const tasks = {
    heard: () => heard,
    stateOf,
    async call(other: string) {
      const service = actors.service(other);
      await service.waitFor('show');
      cluster.topic('news').publish(sample());
      const { value } = await service.stream('items').next();
      const lists = [await service.ask('sample'), value] as Uint8Array[][];
      return [await service.ask('show', sample()), ...lists.map(shown)];
    },
    async put(key: string) {
      const entity = await files.create(key, undefined, { ifExists: 'keep' });
      await entity.ask({ type: 'put', list: sample() }, { once: 'put' });
      const stored = await entity.ask({ type: 'get' }, { once: 'get' });
      return [shown(stored as Uint8Array[]), await stateOf(key)];
    },
    async room() {
      const board = await boards.create('a', undefined, { ifExists: 'keep' });
      await board.ask({ type: 'put', list: sample() });
      return shown((await board.ask({ type: 'get' })) as Uint8Array[]);
    },
    async large() {
      const entity = await files.create('large', undefined, { ifExists: 'keep' });
      await entity.ask({ type: 'grow' });
      const reads = [stateOf('large'), files.list().then(({ length }) => length)];
      return Promise.all(reads.map((read) => read.catch(({ reason }) => reason)));
    },
  };
  Object.assign(scene, { tasks });
}

async function start(build: Build, nodeName: string, file: string | null, seeds: string[] = []) {
  const config = { nodeName, seeds, joinTimeoutMs: 30_000, heartbeatMissThreshold: 60 };
  const member = await Member.start(build, config);
  onTestFinished(() => member.kill());
  await member.run(prepare, nodeName, file);
  const run = (task: string, argument = '') =>
    member.run((scene, task, given) => Reflect.get(scene, 'tasks')[task](given), task, argument);
  return { id: member.id, run, stop: () => member.run(({ cluster }) => cluster.stop()) };
}

function newFile(): string {
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return join(folder, 'entities.db');
}

const MARKED = 'Buffer 2 105,Uint8Array 1 1,Buffer 70000 2';

describeLastRelease('values beside release', () => {
  test.each([
    [LAST_RELEASE, 'today'],
    ['today', LAST_RELEASE],
  ] as const)(
    'a node of %s exchanges `Buffer`s and large states with an owner of %s',
    async (from, to) => {
      const owner = await start(to, 'owner', newFile());
      const caller = await start(from, 'caller', null, [owner.id]);
      expect(await caller.run('call', 'owner')).toEqual([MARKED, MARKED, MARKED]);
      expect(await caller.run('put', 'a')).toEqual([MARKED, MARKED]);
      expect(await caller.run('room')).toBe(MARKED);
      expect(await owner.run('heard')).toEqual([MARKED]);
      expect(await caller.run('large')).toEqual(['Uint8Array 1500000 0', 2]);
    },
  );

  test('after a rollback, stored `Buffer`s keep their class, and repeats are recognized', async () => {
    const file = newFile();
    const today = await start('today', 'today', file);
    expect(await today.run('put', 'a')).toEqual([MARKED, MARKED]);
    expect(await today.run('put', 'b')).toEqual([MARKED, MARKED]);
    await today.stop();
    const old = await start(LAST_RELEASE, 'old', file);
    expect(await old.run('stateOf', 'a')).toBe(MARKED);
    expect(await old.run('put', 'a')).toEqual([MARKED, MARKED]);
    await old.stop();
    const again = await start('today', 'again', file);
    expect(await again.run('stateOf', 'b')).toBe(MARKED);
  });
});
