/** Streams on links that are reset, renewed and cut, between nodes that stop and crash. */
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { describe, expect, test } from 'vitest';
import { ActorsOwner } from '../../src/actors/actor-owners.ts';
import type { ServiceCall } from '../../src/index.ts';
import { type Simulation, seededRandom } from '../../src/testing/index.ts';
import { allOrFew } from '../support/cases.ts';
import { fail, simulated } from './simulated.ts';
import { drained, ENDLESS, streaming } from './streaming.ts';

const SECRETS = ['a secret that is long enough for a test', 'another secret that is long enough'];
const RENEWING = { clusterSecret: SECRETS, limits: { secretGraceMs: 2_000 } };

/** Makes the nodes replace their links, by changing which secret is the first. */
function renew(sim: Simulation, names: readonly string[], first: number) {
  const secrets = first === 0 ? SECRETS : SECRETS.toReversed();
  for (const name of names)
    if (sim.node(name).status === 'running') sim.node(name).cluster.setSecrets(secrets);
}

/** Drops the data from one node to another, as a link does that breaks while it is replaced. */
async function loseData(sim: Simulation, from: string, to: string, during: () => unknown) {
  const node = ActorsOwner.internals(sim.node(to).cluster.actors)?.actors.node;
  const association = [...(node?.linked() ?? [])].find(({ nodeId }) => nodeId.startsWith(from));
  if (association) association.receive = () => null;
  await during();
  await sim.advance(100);
  if (association) Reflect.deleteProperty(association, 'receive');
}

describe('when a replaced link has lost', () => {
  /** A subscription, so that no timeout can end it. The nodes must stay connected. */
  async function subscribed() {
    const source = new PassThrough({ objectMode: true, highWaterMark: 1_000 });
    const world = await streaming({ get: () => source }, RENEWING);
    const { sim } = world;
    const downs = [world.eventsOn(1, 'node.down'), world.eventsOn(2, 'node.down')];
    async function losing(from: string, to: string, act: () => unknown) {
      await sim.advance(100);
      await loseData(sim, from, to, act);
      renew(sim, ['n1', 'n2'], 1);
      await sim.advance(6_000);
      expect(downs).toEqual([[], []]);
    }
    return { ...world, losing, source, stream: world.users.stream('get', 0, ENDLESS) };
  }

  test('the request, the stream fails', async () => {
    const { losing, outcome, stream } = await subscribed();
    const readings: Promise<unknown>[] = [];
    await losing('n1', 'n2', () => readings.push(drained(stream)));
    expect(await outcome(Promise.all(readings))).toMatchObject([{ items: [], end: 'node_down' }]);
  });

  test('an item, the stream fails after the items before it', async () => {
    const { losing, outcome, source, stream } = await subscribed();
    const reading = drained(stream);
    source.write('a');
    await losing('n2', 'n1', () => source.write('b'));
    const { items, error } = await outcome(reading);
    expect([items, source.destroyed]).toEqual([['a'], true]);
    expect(error).toMatchObject({ reason: 'node_down', delivered: 'yes' });
  });

  test('a confirmation, the stream continues', async () => {
    const { losing, outcome, source, stream } = await subscribed();
    for (let id = 0; id < 600; id += 1) source.write(id);
    source.end();
    await outcome(stream.next());
    const readings: Promise<unknown>[] = [];
    await losing('n1', 'n2', () => readings.push(drained(stream)));
    const items = [...Array(600).keys()].slice(1);
    expect(await outcome(Promise.all(readings))).toEqual([{ items, end: 'done' }]);
  });

  test('the final reply, the stream fails', async () => {
    const { losing, outcome, source, stream } = await subscribed();
    const reading = drained(stream);
    await losing('n2', 'n1', () => source.end());
    expect(await outcome(reading)).toMatchObject({ items: [], end: 'node_down' });
  });

  test('the cancellation, the method ends', async () => {
    const { losing, outcome, source, stream } = await subscribed();
    source.write('a');
    await outcome(stream.next());
    await losing('n1', 'n2', () => stream.return());
    expect(source.destroyed).toBe(true);
  });
});

interface Call {
  readonly count: number;
  readonly isEndless: boolean;
  runs: number;
  /** Whether the method has begun on a process that is still alive, and has not ended. */
  isOpen: () => boolean;
  outcome?: Awaited<ReturnType<typeof drained>>;
}

test.for(Array.from({ length: allOrFew(60, 4) }, (_, index) => index + 1))(
  'faults cause no gap, repeat, false end or leaked method, with seed %i',
  async (seed) => {
    const config = { reconnectMaxDelayMs: 2_000, ...RENEWING };
    const { on, pause, sim, users } = await simulated(3, config, seed);
    const random = seededRandom(seed).fork('streams');
    const pick = <T>(choices: readonly T[]) =>
      choices[Math.floor(random.float() * choices.length)] as T;
    const calls: Call[] = [];
    const kills = new Map<number, number>();

    function serve(n: number) {
      async function* get(id: number, { signal }: ServiceCall) {
        const call = calls[id] ?? fail();
        const life = kills.get(n);
        call.runs += 1;
        call.isOpen = () => kills.get(n) === life;
        try {
          for (let index = 0; index < call.count; index += 1) {
            if (index % 50 === 0) await pause(pick([0, 5, 200]));
            yield [id, index, new Uint8Array(index % 97 === 1 ? 70_000 : 0)];
          }
          if (call.isEndless && !signal.aborted) await once(signal, 'abort');
        } finally {
          call.isOpen = () => false;
        }
      }
      if (sim.node(`n${n}`).status === 'running') on(n).serve('users', { get }).catch(String);
    }

    function begin() {
      const isEndless = pick([true, false, false]);
      const call: Call = { count: pick([0, 3, 300]), isEndless, runs: 0, isOpen: () => false };
      const user = new AbortController();
      const options = { ...ENDLESS, signal: user.signal };
      if (isEndless) void pause(pick([1, 100, 5_000])).then(() => user.abort());
      const slowly = ([, index]: number[]) => index === 1 && pause(pick([0, 500]));
      void drained(users.stream('get', calls.push(call) - 1, options), slowly).then((outcome) => {
        call.outcome = outcome;
      });
    }

    /** Ends with the order of secrets that a restarted node has. */
    async function renewAll() {
      for (const first of [1, 0]) {
        renew(sim, ['n1', 'n2', 'n3'], first);
        await sim.advance(2_000);
      }
    }

    for (const n of [2, 3]) serve(n);
    await sim.advance(100);
    for (let step = 0; step < 30; step += 1) {
      const n = pick([2, 3]);
      const name = `n${n}`;
      const lose = async (from: string, to: string) => {
        await loseData(sim, from, to, () => begin());
        await renewAll();
      };
      const restart = async (way: 'kill' | 'stop') => {
        if (way === 'kill') kills.set(n, step);
        sim[way](name);
        await sim.until(() => sim.node(name).status !== 'running');
        await sim.advance(6_000);
        sim.start(name);
        await sim.advance(1_000);
        serve(n);
      };
      for (const _ of [1, 2]) begin();
      await sim.advance(pick([0, 1, 3, 50]));
      await pick([
        () => sim.resetLinks('n1', name),
        () => lose('n1', name),
        () => lose(name, 'n1'),
        renewAll,
        () => restart(pick(['kill', 'stop'])),
      ])();
      await sim.advance(pick([1, 400, 1_500]));
    }
    await sim.advance(30_000);

    const faultsOf = ({ count, isEndless, isOpen, outcome, runs }: Call, id: number) => {
      const items = (outcome?.items ?? []) as number[][];
      return Object.entries({
        hangs: !outcome,
        gap: items.some(([of, index], at) => of !== id || index !== at),
        falseEnd: outcome?.end === 'done' && (isEndless || items.length !== count),
        repeated: runs > (outcome?.error?.delivered === 'no' ? 0 : 1),
        leaked: isOpen(),
      }).flatMap(([fault, isPresent]) => (isPresent ? `${id} ${fault}` : []));
    };
    expect(calls.flatMap(faultsOf)).toEqual([]);
    const ends = calls.map(({ outcome }) => outcome?.end);
    expect(ends).toEqual(expect.arrayContaining(['done', 'cancelled', 'node_down']));
  },
);
