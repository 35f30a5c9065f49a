/**
 * A call inside a step may fail with `delivered: 'no'`. That proves that the whole attempt had no
 * effect only if the call was made before the step's first `await`.
 */
import { describe, expect, test } from 'vitest';
import { type AnyActorLogic, createActor, createMachine, toPromise } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { AskError } from '../../../src/errors/actors.ts';
import { isDefiniteFailure, type StepOptions, step } from '../../../src/machine.ts';
import { Client, meshTransport } from '../../../src/sharding/index.ts';
import { explore } from '../../../src/testing/index.ts';
import { EntityNodes, keepError, list } from './entity-nodes.ts';

const ONCE = { atMostOnce: true, retries: 1 };
const EVENT = { type: 'unknown' };
const SOON = { timeoutMs: 500 };

const jobOf = (work: AnyActorLogic) =>
  createMachine({
    initial: 'working',
    states: {
      working: {
        invoke: {
          src: 'work',
          onDone: 'done',
          onError: [{ guard: isDefiniteFailure, target: 'refused' }, { target: 'unknown' }],
        },
      },
      done: { type: 'final' },
      refused: { type: 'final', entry: keepError as never },
      unknown: { type: 'final', entry: keepError as never },
    },
  }).provide({ actors: { work } });

type Call = (site: EntityNodes) => unknown;

/** Runs a step that makes the call, after an `await` if `isLate`. */
async function run(call: Call, isLate: boolean, options: StepOptions, keys = 'a') {
  let attempts = 0;
  const work = step(async () => {
    attempts += 1;
    if (isLate) await Promise.resolve();
    await call(site);
  }, options);
  const site: EntityNodes = await EntityNodes.start(() => [{ name: 'jobs', machine: jobOf(work) }]);
  await site.sim.settle(
    entities(nodeOf(site).cluster, defineKind({ name: 'lists', machine: list })).create('l'),
  );
  for (const key of keys) site.begin('jobs', key);
  await site.sim.advance(5_000);
  return {
    ...((await site.sim.settle(site.get('jobs', 'a').snapshot())) as object),
    attempts,
    told: site.told,
  };
}

const nodeOf = (site: EntityNodes) => site.sim.node('n1');
const actorsOf = (site: EntityNodes) => nodeOf(site).cluster.actors;
const askList: Call = (site) => site.get('lists', 'l').ask(EVENT);

describe.each<[string, Call]>([
  ['an ask to an entity', askList],
  ['a post', (site) => site.get('absent', 'l').post(EVENT, SOON)],
  ['a result', (site) => site.get('lists', 'l').result(SOON)],
  ['an invalid option', (site) => site.get('lists', 'l').ask(EVENT, { once: '' })],
  ['an ask to an empty group', (site) => actorsOf(site).group('none').ask(EVENT)],
  [
    'a keyed request',
    (site) => {
      const { cluster, clock } = nodeOf(site);
      const client = new Client({ transport: meshTransport(cluster), numShards: 1, clock });
      return client.requestKey('k', 'look', undefined, SOON);
    },
  ],
])('in an `atMostOnce` step, an undelivered error of %s', (_, call) => {
  test("counts as an undelivered attempt if the call precedes the step's first `await`", async () => {
    expect(await run(call, false, ONCE)).toMatchObject({
      context: { result: { delivered: 'no' } },
      told: [],
    });
  });

  test('ends the step with an unknown outcome (`inner_call`) if the call follows an `await`', async () => {
    expect(await run(call, true, ONCE)).toMatchObject({
      value: 'unknown',
      attempts: 1,
      context: { result: { reason: 'inner_call', hint: expect.stringContaining('askEntity') } },
      told: [],
    });
  });
});

test("an `atMostOnce` step is retried if the application itself throws `delivered: 'no'`, even after an `await`", async () => {
  const call = () => Promise.reject(Object.assign(new Error('429'), { delivered: 'no' }));
  expect(await run(call, true, ONCE)).toMatchObject({ attempts: 2 });
});

describe('in a step without `atMostOnce`', () => {
  test('an undelivered call after an `await` fails the step with its own error, and the node warns once', async () => {
    expect(await run(askList, true, { retries: 0 }, 'ab')).toMatchObject({
      value: 'refused',
      context: { result: { delivered: 'no' } },
      told: [expect.stringMatching(/^entity.troubled jobs.* after its first `await`/)],
    });
  });

  test('an undelivered call before the first `await` causes no warning', async () => {
    expect(await run(askList, false, { retries: 0 })).toMatchObject({ value: 'refused', told: [] });
  });

  test('an undelivered call after an `await` causes no warning if the step is retried', async () => {
    const call: Call = (site) => actorsOf(site).group('none').ask(EVENT);
    expect(await run(call, true, {})).toMatchObject({ value: 'working', attempts: 3, told: [] });
  });
});

describe('for an `atMostOnce` step in plain XState', () => {
  const plain = (work: () => Promise<unknown>) =>
    toPromise(createActor(step(work, { atMostOnce: true, retries: 0 })).start());

  async function expectBoth(site: EntityNodes, call: () => Promise<unknown>) {
    const errors = [plain(call), plain(() => Promise.resolve().then(call))];
    expect(await site.sim.settle(Promise.allSettled(errors))).toMatchObject([
      { reason: { delivered: 'no' } },
      { reason: { reason: 'inner_call', cause: { delivered: 'no' } } },
    ]);
  }

  test('an undelivered ask to an actor or a singleton becomes `inner_call` only after an `await`', async () => {
    const site = await EntityNodes.start(() => []);
    const actors = actorsOf(site);
    actors.behaviors.register('list', list);
    const ref = await site.sim.settle(actors.spawn('list'));
    await site.sim.settle(ref.stop());
    await expectBoth(site, () => ref.ask(EVENT));
    const singleton = await site.sim.settle(actors.singleton('absent'));
    await expectBoth(site, () => singleton.ask(EVENT, SOON));
  });

  test('an undelivered ask to a group that tries several members becomes `inner_call` only after an `await`', async () => {
    const site = await EntityNodes.start(() => [], 3);
    const group = actorsOf(site).group('lists');
    for (const name of ['n2', 'n3']) {
      const { actors } = site.sim.node(name).cluster;
      actors.behaviors.register('list', list);
      await site.sim.settle(group.join(await site.sim.settle(actors.spawn('list'))));
    }
    await site.sim.advance(1_000);
    expect(group.members).toHaveLength(2);
    for (const member of group.members)
      member.ask = async () => {
        await Promise.resolve();
        throw new AskError('list', 'stopping', 'no');
      };
    await expectBoth(site, () => group.ask(EVENT));
  });

  test('the undelivered error of a nested step becomes `inner_call` if that step was started after an `await`', async () => {
    const inner = () => plain(() => Promise.reject(new AskError('a', 'no_actor', 'no')));
    await expect(plain(() => Promise.resolve().then(inner))).rejects.toHaveProperty(
      'reason',
      'inner_call',
    );
  });
});

test("in `explore`, an `atMostOnce` step is retried if its fake throws an error with `delivered: 'no'`", async () => {
  const kind = defineKind({ name: 'jobs', machine: jobOf(step(async () => {}, ONCE)) });
  const attempts = new Set<number>();
  const work = ({ attempt }: { attempt: number }) => {
    attempts.add(attempt);
    if (attempt === 1) throw new AskError('a', 'stopping', 'no');
  };
  await explore(
    { kinds: [kind], steps: { work }, start: ({ of }) => of(kind).create('a') },
    { faults: 0 },
  );
  expect([...attempts]).toEqual([1, 2]);
});
