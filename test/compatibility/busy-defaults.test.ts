/** The programs for 1.1.0 that are closest to today's handling of zod and of HTTP/2 in a stop. */
import { expect, test } from 'vitest';
import { stoppingServer } from '../support/stopping-server.ts';
import { outputsOf, resultsOf } from './outputs.ts';
import { describeRelease } from './release.ts';

const OLD = '1.1.0';

/** The start of a program that has one simulated node, and imports `z` from this library. */
const nodeWith = (library: string) => `
  import { validated } from 'chartmesh';
  import { createSimulation } from 'chartmesh/testing';
  import { z } from ${JSON.stringify(import.meta.resolve(library))};
  const sim = createSimulation({ seed: 1, nodes: 1 });
  sim.start();
  await sim.waitForConvergence();
  const { actors } = sim.node('n1').cluster;
  const result = [];`;

describeRelease(OLD, 'programs for release', () => {
  test('a method with a synchronous zod schema starts before a later plain method', () => {
    const program = `
      import { validated } from 'chartmesh';
      import { createTestCluster } from 'chartmesh/testing';
      import { z } from ${JSON.stringify(import.meta.resolve('zod'))};
      const cluster = createTestCluster();
      await cluster.start({ nodeName: 'a', host: '127.0.0.1', port: 0 });
      const result = [];
      const add = validated(z.string().trim(), (name) => result.push(name));
      await cluster.actors.serve('users', { add, count: () => result.push('count') });
      const users = cluster.actors.service('users');
      await Promise.all([users.ask('add', ' ann '), users.ask('count')]);
      await cluster.stop();`;
    expect(resultsOf(OLD, program)).toEqual(Array(2).fill(['ann', 'count']));
  });

  test.each(['zod', 'zod/v3', 'zod/mini'])(
    'with a synchronous schema of %s, calls run in order, even if they are cancelled',
    (library) => {
      const program = `${nodeWith(library)}
        const add = validated(z.array(z.number()), (rows) => result.push(rows.length));
        await sim.settle(actors.serve('rows', { add }));
        const user = new AbortController();
        const ask = (count, options) => actors.service('rows').ask('add', Array(count).fill(1), options);
        const calls = [ask(20_000, { signal: user.signal }), ask(1, { signal: user.signal }), ask(2)];
        user.abort();
        await sim.settle(Promise.allSettled(calls));`;
      expect(resultsOf(OLD, program)).toEqual(Array(2).fill([20_000, 1, 2]));
    },
  );

  test.each(['zod', 'zod/v3', 'zod/mini'])(
    'with a synchronous schema of %s, a method starts before later calls and before its abort',
    (library) => {
      const program = `${nodeWith(library)}
        const poll = validated(z.string(), (_, { signal }) => new Promise(() => {
          result.push('poll');
          signal.addEventListener('abort', () => result.push('abort'));
        }));
        await sim.settle(actors.serve('news', { poll, read: () => result.push('read') }));
        const [news, user] = [actors.service('news'), new AbortController()];
        const calls = [news.ask('poll', 'sport', { signal: user.signal }), news.ask('read')];
        user.abort();
        await sim.settle(Promise.allSettled(calls));`;
      expect(resultsOf(OLD, program)).toEqual(Array(2).fill(['poll', 'read', 'abort']));
    },
  );

  test('a late HTTP/2 request that waits for the node to stop is answered', () => {
    const code = `const session = http.connect(url);
      const call = async () => (session.request().resume(), (await once(server, 'stream'))[0]);
      (await call()).respond({}, { endStream: true });
      const terminate = async () => {
        const stream = await call();
        cluster.status$.subscribe((status) => {
          if (status === 'stopped') stream.end('bye', () => result.push('answered'));
        });
      };
      cluster.actors.behaviors.register('cache', { init: () => 0, handleCall: () => [0, 0], handleCast: () => 0, terminate });
      await cluster.actors.spawn('cache');
      signal();`;
    const outputs = outputsOf(OLD, stoppingServer(code, 'http2'));
    expect(outputs).toEqual(Array(2).fill(['answered', 'stopped', 0]));
  });
});
