/** The programs for 1.2.0 that are closest to today's slices, turns, stops and kept inputs. */
import { expect, test } from 'vitest';
import { resultsOf } from './outputs.ts';
import { describeRelease } from './release.ts';

const OLD = '1.2.0';
const IDS = [...Array(20).keys()];

/** Each call of `block` outlasts a slice, so the calls behind it wait in the line. */
const blocking = (code: string) => `
  import { validated } from 'chartmesh';
  import { createTestCluster } from 'chartmesh/testing';
  const nodes = [];
  async function start(options) {
    const [node, seeds] = [createTestCluster(), nodes.map((each) => each.getLocalNodeId())];
    await node.start({ nodeName: 'n' + nodes.length, host: '127.0.0.1', port: 0, seeds, ...options });
    return nodes.push(node) && node;
  }
  const block = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 12);
  const ask = (node, method, input) => node.actors.service('shop').ask(method, input, { timeoutMs: 600_000 });
  const burst = (node, input = (id) => id) => Promise.all(Array.from({ length: 20 }, (_, id) =>
    ask(node, 'work', input(id)).catch(({ reason }) => reason)));
  ${code}
  for (const node of nodes) await node.stop();`;

const stopping = (options: string) =>
  blocking(`const [caller, node] = [await start(), await start()];
    const work = (id) => (id === 2 && replica.stop({ timeoutMs: 100 }), block(), id);
    const replica = await node.actors.serve('shop', { work }, ${options});
    const result = await burst(caller);`);

describeRelease(OLD, 'programs for release', () => {
  test.each([
    [
      'the last replica answers a backlog that outlasts the limit of `replica.stop`',
      stopping('{}'),
      IDS,
    ],
    [
      'it also answers such a backlog of a synchronous method with a `concurrency`',
      stopping('{ concurrency: 2 }'),
      IDS,
    ],
    [
      'a node answers its own backlog although that outlasts `leaveTimeoutMs`',
      blocking(`const node = await start({ leaveTimeoutMs: 100 });
        await node.actors.serve('shop', { work: ({ id }) => (id === 2 && node.stop(), block(), id) });
        const result = await burst(node, (id) => ({ id, text: 'x'.repeat(10_000) }));`),
      IDS,
    ],
    [
      'a stop hands the backlog of a synchronous method with a `concurrency` to another replica',
      blocking(`const [node, other] = [await start(), await start()];
        await other.actors.serve('shop', { work: () => 'other' });
        let count = 0;
        const work = () => (++count === 3 && replica.stop(), block());
        const replica = await node.actors.serve('shop', { work }, { concurrency: 1 });
        const result = (await burst(node)).filter((reply) => reply === 'other').length;`),
      17,
    ],
    [
      'a read does not overtake the backlog of writes from another node',
      blocking(`const [node, reader] = [await start(), await start()];
        let [count, read] = [0];
        const work = (id) => (id === 2 && (read = ask(reader, 'count')), block(), ++count);
        await node.actors.serve('shop', { work, count: () => count });
        await burst(node);
        const result = await read;`),
      20,
    ],
    [
      'calls with one key keep their order through `replica.stop` with a backlog',
      blocking(`const [caller, ...both] = [await start(), await start(), await start()];
        const [result, replicas, calls] = [[], [], []];
        const call = (id) => caller.actors.service('shop').ask('work', id, { by: { key: 'a' }, timeoutMs: 600_000 });
        for (const [n, node] of both.entries()) {
          const work = (id) => (id === 2 && replicas[n].stop({ timeoutMs: 600_000 }), block(), result.push(id));
          replicas.push(await node.actors.serve('shop', { work }));
        }
        caller.actors.service('shop').replicas$.subscribe(({ length }) => length === 1 && calls.push(call(19)));
        await Promise.all(Array.from({ length: 19 }, (_, id) => call(id)));
        while (calls.length === 0) await new Promise(setImmediate);
        await calls[0];`),
      IDS,
    ],
    [
      'a running call does not hold up a newer one with its key while its replica stops',
      blocking(`const [caller, ...both] = [await start(), await start(), await start()];
        const replicas = [];
        let end;
        const call = (method) => caller.actors.service('shop').ask(method, 0, { by: { key: 'a' }, timeoutMs: 600_000 });
        for (const [n, node] of both.entries()) {
          const poll = () => new Promise((resolve) => (end = resolve));
          replicas.push(await node.actors.serve('shop', { poll, owner: () => n }));
        }
        const [polled, owner] = [call('poll'), await call('owner')];
        const stopped = replicas[owner].stop({ timeoutMs: 600_000 });
        while ((await call('owner')) === owner);
        end('answered');
        const result = await stopped.then(() => polled);`),
      'answered',
    ],
    [
      'a getter in the input runs once',
      blocking(`const node = await start();
        await node.actors.serve('shop', { work: ({ id }) => id });
        let next = 0;
        const result = await burst(node, () => ({ get id() { return next++; } }));`),
      IDS,
    ],
    [
      'an input of the largest size arrives whole',
      blocking(`const node = await start();
        await node.actors.serve('shop', { work: (bytes) => bytes.at(-1) });
        const sent = (id) => ask(node, 'work', new Uint8Array(1_048_500).fill(id));
        const result = await Promise.all([0, 1, 2, 3].map(sent));`),
      [0, 1, 2, 3],
    ],
    [
      'a check of zod that uses up a token runs once, even if only some inputs reach it',
      blocking(`const { z } = await import('zod');
        const tokens = new Set(['t']);
        const schema = z.object({ token: z.string().refine((token) => Promise.resolve(tokens.delete(token))).optional() });
        const node = await start();
        await node.actors.serve('shop', { work: validated(schema, () => 'ok') });
        const result = [await ask(node, 'work', {}), await ask(node, 'work', { token: 't' })];`),
      ['ok', 'ok'],
    ],
    [
      'a reference in a call that moves to another replica still reaches its actor',
      blocking(`const [caller, node, other] = [await start(), await start(), await start()];
        caller.actors.behaviors.register('echo', (id) => id);
        const echo = await caller.actors.spawn('echo');
        const work = ({ id, to }) => to.ask(id, { timeoutMs: 600_000 });
        for (const each of [node, other]) await each.actors.serve('shop', { work });
        void node.stop();
        const result = await burst(caller, (id) => ({ id, to: echo }));`),
      IDS,
    ],
  ])('%s', (_, program, expected) => {
    expect(resultsOf(OLD, program)).toEqual([expected, expected]);
  });
});
