/** Deploys of an edited sequence over entities that wait in each of its parts. */

import { expect, onTestFinished, test } from 'vitest';
import { check, defineKind, entities } from '../../../src/durable/index.ts';
import { type StepArgs, sequence } from '../../../src/machine.ts';
import { handleOf } from '../../../src/operations/handles.ts';
import { createSimulation, seededRandom } from '../../../src/testing/index.ts';
import { allOrFew } from '../../support/cases.ts';
import { KindNode } from '../entities/kind-node.ts';

type Part = { name: string; type: string; ifPassed?: string };
type Data = Record<string, unknown>;
const FOREVER = { retries: Number.POSITIVE_INFINITY, minDelayMs: 5_000, maxDelayMs: 5_000 };
const steps = (names: string): Part[] => [...names].map((name) => ({ name, type: 'step' }));

/** Each entity has the name of a part as its key. While `isDown`, it waits in that part. */
class PartRecorder {
  isDown = true;
  readonly effects: string[] = [];
  /** The calls that lacked the result of an earlier part. */
  readonly early: string[] = [];

  kindOf(parts: readonly Part[], migration?: object) {
    let builder = sequence() as object;
    for (const [index, { name, type, ...options }] of parts.entries()) {
      const checked = (data: Data) => {
        if (parts.slice(0, index).some((part) => !(part.name in data)))
          this.early.push(`${data.at} ${name}`);
        return data.at;
      };
      const call = (at: unknown) => {
        if (this.isDown && at === name) throw new Error('503');
        this.effects.push(`${at} ${name}`);
      };
      const args = {
        step: [({ input }: StepArgs<Data>) => call(checked(input)), { ...FOREVER, ...options }],
        each: [
          (data: Data) => [checked(data)],
          ({ input }: StepArgs<unknown>) => call(input),
          { ...FOREVER, ...options },
        ],
        sleep: [(data: Data) => (checked(data) === name ? 15_000 : 0), options],
      }[type];
      builder = Reflect.get(builder, type)(name, ...(args ?? []));
    }
    const machine = Reflect.get(builder, 'done')();
    return defineKind({
      name: 'jobs',
      machine,
      ...(migration && { version: 2, migrate: { 1: migration } }),
    });
  }
}

async function deploy(before: readonly Part[], after: readonly Part[], migration?: object) {
  const world = new PartRecorder();
  const [old, next] = [world.kindOf(before), world.kindOf(after, migration)];
  const site = await KindNode.start([old]);
  const keys = before.map(({ name }) => name);
  await site.run(Promise.all(keys.map((at) => site.of(old).create(at, { at }))));
  const { findings } = await site.sim.settle(check(next, { store: site.sim.store }));
  const unfinishedWith = async (kind: typeof old) => {
    site.kinds = [kind];
    site.sim.kill('n1', { power: false });
    world.isDown = false;
    await site.crash();
    await site.sim.skip(40_000);
    const listed = await site.sim.settle<{ key: string }[]>(site.of(kind).list({ status: 'done' }));
    return keys.filter((key) => !listed.some((each) => each.key === key)).sort();
  };
  const stopped = await unfinishedWith(next);
  expect([...new Set(findings.flatMap((finding) => finding.keys))].sort()).toEqual(stopped);
  if (!migration) {
    const calls = after.filter(
      ({ type, name, ifPassed }) =>
        type !== 'sleep' &&
        !ifPassed &&
        !before.some((part) => part.name === name && part.type === 'sleep'),
    );
    const owed = keys
      .filter((key) => !stopped.includes(key))
      .flatMap((key) => calls.map(({ name }) => `${key} ${name}`));
    expect(world.effects).toEqual(expect.arrayContaining(owed));
  }
  expect(await unfinishedWith(old), 'a rollback frees them').toEqual([]);
  expect([world.early, world.effects]).toEqual([[], [...new Set(world.effects)]]);
  return { stopped: stopped.join(''), texts: findings.map(({ text }) => text).join() };
}

const renamed = ({ b, ...rest }: Data) => ({ ...rest, x: b });
const RENAME = {
  states: { b: 'x' },
  actors: { b: 'x' },
  context: (old: { results: Data }) => ({
    ...old,
    results: 'b' in old.results ? renamed(old.results) : old.results,
  }),
};
const REMOVE = { states: { b: 'c' }, actors: { b: null } };

test.for<[string, string, string, object?]>([
  ['abcx', '', ''],
  ['axbc', 'bc', 'cannot continue without a result of `x`'],
  ['acb', 'bc', 'without running `b` a second time'],
  ['ac', 'b', 'cannot start `c`', REMOVE],
  ['ac', '', '', { ...REMOVE, start: { actors: ['c'] } }],
  [
    'ab',
    'c',
    'cannot be moved to a final state by a migration',
    { states: { c: 'done' }, actors: { c: null } },
  ],
  [
    'axc',
    'c',
    'cannot call `c` without the result of `x`',
    { ...RENAME, inputs: { c: (old: Data) => old } },
  ],
  ['axc', '', '', RENAME],
  ['axc', '', '', { ...RENAME, inputs: { c: renamed } }],
])(
  'changing the steps of a sequence from abc to %s makes exactly the jobs that wait in the steps "%s" unreadable',
  async ([names, stopped, text, migration]) => {
    expect(await deploy(steps('abc'), steps(names), migration)).toEqual({
      stopped,
      texts: expect.stringContaining(text),
    });
  },
);

test('a job that waits in a removed `each` becomes unreadable, instead of passing its items to the next `each`', async () => {
  const lists = (names: string) => [...names].map((name) => ({ name, type: 'each' }));
  expect(await deploy(lists('bc'), lists('c'), { ...REMOVE, start: { actors: ['c'] } })).toEqual({
    stopped: 'b',
    texts: expect.stringContaining('with the items of another part'),
  });
});

test('`check` rejects a migration that would start a step in a job that has received `cancel`', async () => {
  const world = new PartRecorder();
  const old = world.kindOf(steps('bc'));
  const site = await KindNode.start([old]);
  await site.create(old, 'b', { at: 'b' });
  await site.ask(old, 'b', 'cancel');
  const next = world.kindOf(steps('c'), { ...REMOVE, start: { actors: ['c'] } });
  expect(await site.sim.settle(check(next, { store: site.sim.store }))).toMatchObject({
    findings: [{ text: expect.stringContaining('cannot start `c` after a `cancel`') }],
  });
});

test('inserting a part with `ifPassed` makes no running job unreadable', async () => {
  const after = [...steps('a'), { name: 'x', type: 'step', ifPassed: 'old' }, ...steps('bc')];
  expect(await deploy(steps('abc'), after)).toMatchObject({ stopped: '' });
});

test.each(Array.from({ length: allOrFew(150, 15) }, (_, at) => at + 1))(
  '`check` names exactly the jobs that random edits of a sequence make unreadable (seed %i)',
  async (seed) => {
    const random = seededRandom(seed);
    const below = (count: number) => Math.floor(random.float() * count);
    const partOf = (name: string): Part => ({
      name,
      type: ['step', 'step', 'each', 'sleep'][below(4)] ?? '',
    });
    const before = [...'abcde'].slice(0, 3 + below(3)).map(partOf);
    const after = [...before];
    const insert = (parts: Part[]) => after.splice(below(after.length + 1), 0, ...parts);
    const remove = () => after.splice(below(after.length), 1);
    const replace = (at: number, name = after[at]?.name ?? '') => after.splice(at, 1, partOf(name));
    for (const name of [...'xy'].slice(0, 1 + below(2))) {
      const edits = [
        () => insert([partOf(name)]),
        () => insert([{ ...partOf(name), ifPassed: 'old' }]),
        () => insert(remove()),
        remove,
        () => replace(below(after.length), name),
        () => replace(below(after.length)),
      ];
      edits[below(edits.length)]?.();
    }
    await deploy(before, after);
  },
);

test('two versions run side by side in a rolling deploy, and each entity finishes', async () => {
  const world = new PartRecorder();
  let kind = world.kindOf(steps('ab'));
  const sim = createSimulation({
    nodes: ['n1', 'n2', 'n3']
      .map((name) => ({ name, seeds: ['gate'] }))
      .concat({ name: 'gate', seeds: [] }),
    onStart: ({ cluster, name }) => name !== 'gate' && void entities(cluster, kind),
  });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.advance(8_000);
  const jobs = handleOf(sim.node('gate').cluster, 'jobs');
  kind = world.kindOf([...steps('a'), { name: 'x', type: 'step', ifPassed: 'old' }, ...steps('b')]);
  for (const name of ['n1', 'n2', 'n3']) {
    const keys = [...'abx'.repeat(6)].map((at, index) => jobs.create(`${name}-${index}`, { at }));
    await sim.settle(Promise.all(keys));
    await sim.settle(sim.node(name).cluster.stop());
    sim.kill(name);
    sim.start(name);
    await sim.advance(15_000);
  }
  world.isDown = false;
  await sim.advance(30_000);
  expect(await sim.settle(jobs.count({ status: 'done' }))).toBe(54);
  const callsOf = (name: string) => world.effects.filter((effect) => effect.endsWith(name)).length;
  expect([callsOf('a'), callsOf('b'), world.early]).toEqual([54, 54, []]);
});
