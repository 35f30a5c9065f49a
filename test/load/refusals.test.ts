/** Actors, rooms and entities that get more asks than they can answer. An ask takes 50 ms. */
import { describe, expect, test } from 'vitest';
import {
  type BlockingCluster,
  blockingCluster,
  countOf,
  outcomeOf,
  type Receiver,
  range,
} from './blocking.ts';

const HURRIED = { timeoutMs: 1_000 };

type Start = (site: BlockingCluster) => Promise<Receiver[]>;

const oneActor: Start = async ({ actor }) => [await actor()];
const oneRoom: Start = async ({ room }) => [await room()];
const oneEntity: Start = ({ entities }) => entities(1);
const awaitingServer: Start = async ({ actor, sim, work }) => {
  const handleCall = async ({ id }: { id: number }) => {
    work('n2', id, 0);
    await new Promise<void>((resolve) => sim.node('n2').clock.setTimeout(resolve, 50));
    return ['done', null];
  };
  return [await actor({ init: () => null, handleCall, handleCast: () => null })];
};

/** Asks at three times the capacity for 8 s, which is 480 asks. */
async function overload(start: Start, given?: BlockingCluster) {
  const site = given ?? (await blockingCluster());
  const refs = await start(site);
  const ask = (id: number) =>
    (refs[id % refs.length] as Receiver).ask({ type: 'work', id }, HURRIED);
  const errors: Error[] = [];
  const outcomes = await site.atRate(60, 8_000, (id) => {
    const asked = ask(id);
    asked.catch((error) => errors.push(error));
    return outcomeOf(asked);
  });
  const refusal = errors.findLast((error) => Reflect.get(error, 'reason') !== 'timeout');
  return { ...site, ask, outcomes, refusal };
}

describe.each<[string, Start, string]>([
  ['an actor', oneActor, 'busy no'],
  ['a server that awaits', awaitingServer, 'busy no'],
  ['a room', oneRoom, 'overloaded no'],
  ['an entity', oneEntity, 'overloaded no'],
  ['50 entities', ({ entities }) => entities(50), 'overloaded no'],
])('at three times the capacity of %s', (_, start, refused) => {
  test('most of the capacity goes into answers, the other asks are refused and do not run, and it recovers', async () => {
    const { outcomes, ids, sim, ask } = await overload(start);
    // The last 4 s have the capacity for 80 asks.
    const steady = outcomes.slice(240);
    expect(countOf(steady, 'done')).toBeGreaterThanOrEqual(64);
    expect(new Set(steady)).toEqual(new Set(['done', refused]));
    expect(ids().filter((id) => outcomes[id as number]?.endsWith(' no'))).toEqual([]);

    await sim.advance(1_000);
    const burst = await sim.settle(Promise.all(range(8).map((id) => outcomeOf(ask(id)))));
    expect(countOf(burst, 'done')).toBe(8);
  });
});

test('entities pause for their replies after a tenth of the timeout of their asks', async () => {
  const { entities, sim, longestBlockMs } = await blockingCluster();
  const asks = (await entities(12)).map((ref, id) => ref.ask({ type: 'work', id }, HURRIED));
  expect(await sim.settle(Promise.all(asks.map(outcomeOf)))).toEqual(Array(12).fill('done'));
  expect(longestBlockMs()).toBeLessThanOrEqual(200);
});

test('asks of entities that start late and time out during their write cause refusals', async () => {
  const { entities, atRate, sim } = await blockingCluster();
  const refs = await entities(100);
  sim.store.degrade({ latencyMs: { min: 300, max: 300 } });
  // Asks arrive at the capacity behind a backlog of 700 ms, so none times out before its start.
  for (const ref of refs.splice(0, 14)) void outcomeOf(ref.ask({ type: 'work' }));
  const outcomes = await atRate(20, 3_000, (id) =>
    outcomeOf((refs[id] as Receiver).ask({ type: 'work', id }, HURRIED)),
  );
  expect(countOf(outcomes, 'overloaded no')).toBeGreaterThan(0);
});

test('an overloaded actor keeps answering on links with a latency of 100 ms', async () => {
  const site = await blockingCluster({ network: { latencyMs: { min: 100, max: 100 } } });
  const { outcomes } = await overload(oneActor, site);
  expect(countOf(outcomes.slice(240), 'done')).toBeGreaterThanOrEqual(64);
});

test('overloaded entities keep answering beside a paused node', async () => {
  const site = await blockingCluster({ nodes: 3 });
  const refs = await site.entities(50);
  site.sim.freeze('n3');
  const { outcomes } = await overload(async () => refs, site);
  expect(countOf(outcomes.slice(240), 'done')).toBeGreaterThanOrEqual(64);
});

test('a quick actor is answered beside an overloaded one', async () => {
  const { actor, worker, atRate } = await blockingCluster();
  const [slow, quick] = [await actor(), await actor(worker('n2'), 'quick')];
  const outcomes = await atRate(60, 8_000, (id) => {
    void outcomeOf(slow.ask({ type: 'work', id }, HURRIED));
    return outcomeOf(quick.ask({ type: 'ping' }, HURRIED));
  });
  expect(countOf(outcomes.slice(240), 'done')).toBe(240);
});

test('a quick actor that is first asked during an overload is answered', async () => {
  const { actor, worker, atRate } = await blockingCluster();
  const [slow, quick] = [await actor(), await actor(worker('n2'), 'quick')];
  const outcomes = await atRate(120, 8_000, async (id) => {
    void outcomeOf(slow.ask({ type: 'work', id }, HURRIED));
    return id >= 480 && id % 40 === 0 ? outcomeOf(quick.ask({ type: 'ping' }, HURRIED)) : '';
  });
  expect(countOf(outcomes, 'done')).toBe(12);
});

test('asks with a shorter timeout get their share of an overloaded thread', async () => {
  const { actor, atRate } = await blockingCluster();
  const ref = await actor();
  // The step of 7 keeps the two timeouts from following the rhythm of the slices.
  const isShort = (id: number) => id % 7 < 3;
  const outcomes = await atRate(60, 30_000, (id) =>
    outcomeOf(ref.ask({ type: 'work', id }, { timeoutMs: isShort(id) ? 4_000 : 10_000 })),
  );
  const short = outcomes.filter((_, id) => id >= 1_200 && isShort(id));
  expect(countOf(short, 'done')).toBeGreaterThan(50);
});

test('an ask that is stuck behind sent messages makes further asks fail at once', async () => {
  const { actor, atRate, ids } = await blockingCluster();
  const ref = await actor();
  for (const id of range(200)) ref.send({ type: 'act', id });
  const outcomes = await atRate(2, 8_000, () => outcomeOf(ref.ask({ type: 'ping' }, HURRIED)));
  expect(outcomes.slice(6)).toEqual(Array(10).fill('busy no'));
  expect(ids().length).toBeLessThan(200);
});

test('sent messages and patient asks all run during an overload', async () => {
  const { actor, atRate, ids, sim } = await blockingCluster();
  const ref = await actor();
  const outcomes = await atRate(60, 8_000, (id) => {
    void outcomeOf(ref.ask({ type: 'work', id }, HURRIED));
    ref.send({ type: 'act', id: 'sent', ms: 0 });
    return outcomeOf(ref.ask({ type: 'work', id, ms: id % 30 ? 0 : 50 }, { timeoutMs: 30_000 }));
  });
  await sim.advance(1_000);
  expect(countOf(outcomes, 'done')).toBe(480);
  expect(countOf(ids().map(String), 'sent')).toBe(480);
});

test('one handler that blocks for 3 s causes timeouts, but no refusal', async () => {
  const { actor, atRate } = await blockingCluster();
  const ref = await actor();
  const outcomes = await atRate(15, 8_000, (id) => {
    if (id === 10) for (const ms of [300, 3_000]) ref.send({ type: 'act', id, ms });
    return outcomeOf(ref.ask({ type: 'work', id }, HURRIED));
  });
  expect(countOf(outcomes, 'timeout maybe')).toBeGreaterThan(0);
  expect(countOf(outcomes, 'busy no')).toBe(0);
});

test('asks that time out because of a slow store cause no refusal', async () => {
  const { entities, atRate, sim } = await blockingCluster();
  const [ref] = await entities(1);
  sim.store.degrade({ latencyMs: { min: 400, max: 400 } });
  const outcomes = await atRate(60, 8_000, (id) =>
    outcomeOf((ref as Receiver).ask({ type: 'work', id, ms: 1 }, { timeoutMs: 500 })),
  );
  expect(outcomes.filter((each) => !each.startsWith('timeout'))).toEqual([]);
});

test.each([
  ['a room', oneRoom, 'tables/one'],
  ['an entity', oneEntity, 'workers/key-0'],
])('the refusal by %s names the overload, and is retryable', async (_, start, name) => {
  const { refusal } = await overload(start);
  expect(refusal).toMatchObject({
    message: `The event for ${name} failed: its node is overloaded, and has refused the event before it ran`,
    hint: expect.stringMatching(/^Retry after a backoff\./),
    retryable: true,
  });
});

test.each([
  ['an actor', oneActor, 'the actor #\\d+'],
  ['a server', awaitingServer, 'the actor #\\d+'],
  ['a room', oneRoom, 'a room of .tables.'],
  ['an entity', oneEntity, 'an entity of .workers.'],
])(
  'the node of %s that is overloaded warns once, and counts its refusals',
  async (_, start, name) => {
    const { events, outcomes, countOn, diagnose, sim } = await overload(start);
    const count = outcomes.filter((each) => /^(busy|overloaded) no/.test(each)).length;
    expect(events.filter(({ type }) => type === 'warning')).toMatchObject([
      {
        on: 'n2',
        code: 'CHARTMESH_NODE_OVERLOADED',
        message: expect.stringMatching(new RegExp(`such as one to ${name}\\. Add nodes`)),
      },
    ]);
    // A refusal may also arrive after its caller has timed out.
    expect(countOn('n2', 'asks.refused')).toBeGreaterThanOrEqual(count);
    expect(await diagnose('n2')).toMatchObject({
      refusedAsks: { count: countOn('n2', 'asks.refused'), latest: expect.stringMatching(name) },
    });
    await sim.skip(300_000);
    expect(await diagnose('n2')).not.toHaveProperty('refusedAsks');
  },
);
