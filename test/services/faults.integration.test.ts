/** Random sequences of `serve`, `stop` and faults, while all nodes keep calling the service. */
import { expect, test } from 'vitest';
import type { ServiceReplica } from '../../src/index.ts';
import { seededRandom } from '../../src/testing/index.ts';
import { allOrFew } from '../support/cases.ts';
import { fail, hang, simulated } from './simulated.ts';

const SEEDS = Array.from({ length: allOrFew(40, 3) }, (_, index) => index + 1);
const NODES = [1, 2, 3, 4];

/** How often a call may have run, for each way in which it can end. */
const ALLOWED = [
  '1 replied',
  '1 delivered: yes',
  '0 delivered: no',
  '0 delivered: maybe',
  '1 delivered: maybe',
];

/** A call of a killed node never ends, and n1 is never killed. */
const isRight = ({ from, runs, end }: { from: number; runs: number; end?: string }) =>
  end === undefined ? from !== 1 && runs <= 1 : ALLOWED.includes(`${runs} ${end}`);

async function scenario(seed: number, concurrency?: number) {
  const world = await simulated(NODES.length, { reconnectMaxDelayMs: 2_000 }, seed);
  const { on, pause, sim } = world;
  const random = seededRandom(seed).fork('services');
  const pick = <T>(choices: readonly T[]) =>
    choices[Math.floor(random.float() * choices.length)] as T;
  const isActive = (n: number) =>
    sim.node(`n${n}`).status === 'running' && !sim.node(`n${n}`).isFrozen;
  const calls: { from: number; runs: number; end?: string }[] = [];
  const replicas = new Map<number, Promise<ServiceReplica | undefined>>();
  const faults = new Map<number, () => unknown>();

  function serve(n: number, hasExtra = pick([true, false])) {
    const get = (id: number) => {
      (calls[id] ?? fail()).runs += 1;
      return faults.get(n)?.() ?? (id % 2 ? id : pause(pick([1, 40, 300])).then(() => id));
    };
    if (!isActive(n)) return;
    replicas.set(
      n,
      on(n)
        .serve('users', hasExtra ? { get, extra: get } : { get }, {
          concurrency,
          ifServed: 'replace',
        })
        .catch(() => undefined),
    );
  }

  function call(from: number) {
    const entry: (typeof calls)[number] = { from, runs: 0 };
    const id = calls.push(entry) - 1;
    const by = pick(['roundRobin', 'roundRobin', 'leastPending', { key: `${id}` }] as const);
    void on(from)
      .service('users')
      .ask(pick(['get', 'extra']), id, { by, timeoutMs: 1_000 })
      .then(
        (reply) => (reply === id ? 'replied' : 'mixed up'),
        (error) => `delivered: ${error.delivered}`,
      )
      .then((end) => Object.assign(entry, { end }));
  }

  /** Begins calls just before each change, so that they are in transit when it happens. */
  async function play(pausesMs: number[], changesOf: (n: number) => (() => unknown)[]) {
    for (let step = 0; step < 40; step += 1) {
      for (const n of [1, 1, 1, 1, ...NODES].filter(isActive)) call(n);
      pick(changesOf(pick([2, 3, 4])))();
      await sim.advance(pick(pausesMs));
    }
  }

  const deploysOf = (n: number) => [
    () => serve(n),
    () => serve(n),
    () => isActive(n) && replicas.get(n)?.then((replica) => replica?.stop()),
    () => sim.stop(`n${n}`),
    () => sim.start(`n${n}`),
  ];
  for (const n of NODES) serve(n, true);
  await sim.advance(100);
  return { ...world, call, calls, deploysOf, faults, pick, play, serve };
}

test.for(SEEDS)(
  'reloads and graceful stops fail no call while one replica stays, with seed %i',
  async (seed) => {
    const { calls, deploysOf, play, sim } = await scenario(seed);
    await play([0, 1, 3, 50, 400], deploysOf);
    await sim.advance(2_000);
    const own = calls.filter(({ from }) => from === 1);
    expect(own).toEqual(Array(200).fill({ from: 1, runs: 1, end: 'replied' }));
  },
);

test.for(SEEDS)(
  'under faults no call runs twice, and afterwards only a broken replica is skipped, with seed %i',
  async (seed) => {
    const { calls, deploysOf, faults, on, outcome, pick, play, sim, tally, users } =
      await scenario(seed);
    await play([0, 1, 3, 50, 400, 7_000], (n) => [
      ...deploysOf(n),
      () => faults.set(n, pick([fail, hang])),
      () => faults.delete(n),
      () => sim.resetLinks('n1', `n${n}`),
      () => sim.cut(`n${n}`, 'n1', { oneWay: pick([true, false]) }),
      () => sim.node(`n${n}`).status !== 'off' && sim[pick(['kill', 'freeze'] as const)](`n${n}`),
      () => sim.thaw(),
      () => sim.restore(),
    ]);
    sim.restore();
    sim.thaw();
    await sim.advance(20_000);
    expect(calls.filter((call) => !isRight(call))).toEqual([]);

    sim.start();
    await sim.advance(30_000);
    for (const n of NODES)
      await outcome(
        on(n).serve('users', { get: n === 4 ? fail : () => n }, { ifServed: 'replace' }),
      );
    await tally(24, () => users.ask('get'), 10);
    expect(await tally(9, () => users.ask('get'), 0)).toEqual({ 1: 3, 2: 3, 3: 3 });
  },
);

test.for(SEEDS)(
  'in an overload with faults, no call runs twice or after its refusal, and no slot is lost, with seed %i',
  async (seed) => {
    const { call, calls, deploysOf, pause, pick, play, sim, tally, users } = await scenario(
      seed,
      1,
    );
    let overloads = 0;
    sim.node('n1').cluster.events$.subscribe((event) => {
      if (event.type === 'warning' && event.code === 'CHARTMESH_SERVICE_OVERLOADED') overloads += 1;
    });
    const peak = async () => {
      for (let count = 0; count < 400; count += 1) {
        call(1);
        await pause(8);
      }
    };
    const peaks = peak().then(peak).then(peak);
    await play([0, 3, 50, 400], (n) => [
      ...deploysOf(n),
      () => sim.resetLinks('n1', `n${n}`),
      () => sim.node(`n${n}`).status !== 'off' && sim[pick(['kill', 'freeze'] as const)](`n${n}`),
      () => sim.thaw(),
    ]);
    await sim.settle(peaks);
    sim.thaw();
    await sim.advance(20_000);
    expect([calls.filter((each) => !isRight(each)), overloads > 0]).toEqual([[], true]);

    const ask = () => users.ask('get', calls.push({ from: 1, runs: 0 }) - 1).then(() => 'replied');
    expect(await tally(8, ask, 400)).toEqual({ replied: 8 });
  },
);
