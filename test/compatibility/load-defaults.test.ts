/** The programs for 1.1.0 that are closest to the line of calls, and to the choice of a replica. */
import { expect, test } from 'vitest';
import { resultsOf } from './outputs.ts';
import { describeRelease } from './release.ts';

const OLD = '1.1.0';

/** Each call of `block` outlasts a slice, so the calls behind it wait in the line. */
const blocking = (code: string) => `
  import { createTestCluster } from 'chartmesh/testing';
  const cluster = createTestCluster();
  await cluster.start({ nodeName: 'a', host: '127.0.0.1', port: 0 });
  const { actors } = cluster;
  const block = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 12);
  const burst = (input, options) => Promise.all(Array.from({ length: 20 }, (_, id) =>
    actors.service('shop').ask('work', input(id), { timeoutMs: 600_000, ...options }).catch(({ reason }) => reason)));
  ${code}
  await cluster.stop();`;

const IDS = [...Array(20).keys()];

const simulated = (code: string) => `
  import { ServiceError } from 'chartmesh';
  import { createSimulation } from 'chartmesh/testing';
  const sim = createSimulation({ seed: 1, nodes: 4 });
  sim.start();
  await sim.waitForConvergence();
  const on = (n) => sim.node('n' + n).cluster.actors;
  const pause = (ms) => new Promise((resolve) => sim.clock.setTimeout(resolve, ms));
  async function offer(count, gapMs, options) {
    const calls = [];
    for (let id = 0; id < count; id += 1) {
      calls.push(on(1).service('shop').ask('work', id, options).catch((error) => error.reason ?? error.code));
      await sim.advance(gapMs);
    }
    return sim.settle(Promise.all(calls));
  }
  ${code}`;

describeRelease(OLD, 'programs for release', () => {
  test.each([
    [
      'a backlog of large calls runs in order',
      blocking(`const result = [];
        await actors.serve('shop', { work: ({ id }) => block() && result.push(id) });
        await burst((id) => ({ id, bytes: new Uint8Array(500_000) }));`),
      IDS,
    ],
    [
      'cancelled calls in a backlog still have their effect',
      blocking(`const result = [];
        const user = new AbortController();
        await actors.serve('shop', { work: (id) => (block(), user.abort(), result.push(id)), last() {} });
        await burst((id) => id, { signal: user.signal });
        await actors.service('shop').ask('last', 0, { timeoutMs: 600_000 });`),
      IDS,
    ],
    [
      'the resources of old methods can be closed after a reload in a backlog',
      blocking(`let isOpen = true;
        const reload = () => actors.serve('shop', { work: () => true }).then(() => (isOpen = false));
        await actors.serve('shop', { work: (id) => (id === 1 && reload(), block(), isOpen) });
        const result = [...new Set(await burst((id) => id))];`),
      [true],
    ],
    [
      'a stop answers the backlog of the last replica',
      blocking(`const replica = await actors.serve('shop', {
          work: (id) => (id === 1 && replica.stop({ timeoutMs: 600_000 }), block(), id),
        });
        const result = await burst((id) => id);`),
      IDS,
    ],
    [
      'a stop answers a backlog of more quick `async` calls than a mailbox holds',
      blocking(`let count = 0;
        const replica = await actors.serve('shop', { work: async () => (count++ < 200 && block(), 'ok') });
        let senders = 0;
        actors.behaviors.register('stopper', () => void (++senders === 3 && replica.stop({ timeoutMs: 600_000 })));
        const callers = [createTestCluster(), createTestCluster(), createTestCluster()];
        const config = { host: '127.0.0.1', port: 0, seeds: [cluster.getLocalNodeId()] };
        for (const [n, caller] of callers.entries()) await caller.start({ ...config, nodeName: 'c' + n });
        const ask = (caller) => caller.actors.service('shop').ask('work', 0, { timeoutMs: 600_000 });
        await Promise.all(callers.map(ask));
        const stoppers = await Promise.all(callers.map((caller) => caller.actors.spawn('stopper', { on: config.seeds[0] })));
        const calls = callers.flatMap((caller) => Array.from({ length: 6_000 }, () => ask(caller).catch(({ reason }) => reason)));
        for (const stopper of stoppers) stopper.send('stop');
        const result = [...new Set(await Promise.all(calls))];
        for (const caller of callers) await caller.stop();`),
      ['ok'],
    ],
    [
      'a backlog is answered although the replica allows fewer pending asks than its caller',
      blocking(`const replica = createTestCluster();
        const [seeds, limits] = [[cluster.getLocalNodeId()], { maxPendingAsks: 200 }];
        await replica.start({ nodeName: 'b', host: '127.0.0.1', port: 0, seeds, limits });
        await replica.actors.serve('shop', { work: async ({ id }) => (id < 60 && block(), 'ok') });
        const ask = (_, id) => actors.service('shop').ask('work', { id, bytes: new Uint8Array(4_000) }, { timeoutMs: 600_000 });
        const calls = Array.from({ length: 1_000 }, ask).map((call) => call.catch(({ reason }) => reason));
        const result = [...new Set(await Promise.all(calls))];
        await replica.stop();`),
      ['ok'],
    ],
    [
      'calls that arrive in a stop do not overtake the backlog',
      blocking(`const result = [];
        const replica = await actors.serve('shop', { work: (id) => block() && result.push(id) });
        actors.behaviors.register('stopper', () => void replica.stop({ timeoutMs: 600_000 }));
        const stopper = await actors.spawn('stopper');
        await burst((id) => (id === 10 && stopper.send('stop'), id));`),
      IDS,
    ],
    [
      'a message that is sent after the replies of a backlog is handled after all its calls',
      blocking(`const seen = [];
        await actors.serve('shop', { work: (id) => block() && seen.push(id) });
        actors.behaviors.register('commit', () => seen);
        const commit = await actors.spawn('commit');
        await burst((id) => id);
        const result = await commit.ask('commit');`),
      IDS,
    ],
    [
      'nested calls in a backlog have time left',
      blocking(`await actors.serve('stock', { count: (id, { timeoutMs }) => timeoutMs > 0 && id });
        await actors.serve('shop', { work: (id, call) => block() && actors.service('stock').ask('count', id, call) });
        const result = await burst((id) => id);`),
      IDS,
    ],
    [
      'a cancellation reaches a nested call whose outer method never reads its signal',
      blocking(`const user = new AbortController();
        const aborted = new Promise((resolve) => actors.serve('stock', {
          count(_, { signal }) {
            signal.addEventListener('abort', () => resolve('aborted'));
            user.abort();
            return aborted;
          },
        }));
        await actors.serve('shop', { work: (id, call) => actors.service('stock').ask('count', id, call) });
        const outcome = actors.service('shop').ask('work', 1, { signal: user.signal, timeoutMs: 600_000 });
        const result = [await outcome.catch(({ reason }) => reason), await aborted];`),
      ['cancelled', 'aborted'],
    ],
    [
      '`service` is a callback of `map`',
      blocking(`const result = ['a', 'b'].map(actors.service, actors).map(({ name }) => name);`),
      ['a', 'b'],
    ],
    [
      'a burst of large calls is shared by the replicas in turn, and each call runs once',
      simulated(`const ran = [];
        for (const n of [2, 3]) await sim.settle(on(n).serve('shop', { work: ({ id }) => ran.push(id) && n }));
        const ask = (_, id) => on(1).service('shop').ask('work', { id, bytes: new Uint8Array(500_000) });
        const replies = await sim.settle(Promise.all(Array.from({ length: 40 }, ask)));
        const result = [ran.length, new Set(ran).size, replies.filter((n) => n === 2).length];`),
      [40, 40, 20],
    ],
    [
      'a method takes and returns a list just within the old limit',
      simulated(`await sim.settle(on(2).serve('shop', { work: (rows) => rows }));
        const result = (await sim.settle(on(1).service('shop').ask('work', Array(64_000).fill(1)))).length;`),
      64_000,
    ],
    [
      'a method whose database was down refuses nothing afterwards',
      simulated(`await sim.settle(on(2).serve('shop', { work: () => pause(sim.clock.now() < 9_000 ? 60_000 : 5).then(() => 'ok') }));
        await offer(100, 100, { timeoutMs: 1_000 });
        const result = [...new Set(await offer(100, 1, { timeoutMs: 1_000 }))];`),
      ['ok'],
    ],
    [
      '`leastPending` avoids a slow replica when most lookups find nothing',
      simulated(`for (const n of [2, 3, 4]) {
          const work = (id) => pause(n === 4 ? 1_000 : 5).then(() => id % 20 ? Promise.reject(new ServiceError('n' + n, 'none')) : 'found');
          await sim.settle(on(n).serve('shop', { work }));
        }
        const result = (await offer(300, 10, { by: 'leastPending' })).filter((end) => end === 'n4').length < 10;`),
      true,
    ],
  ])('%s', (_, program, expected) => {
    expect(resultsOf(OLD, program)).toEqual([expected, expected]);
  });
});
