import { setImmediate } from 'node:timers/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import { assign, setup } from 'xstate';
import type { Server } from '../../src/actors/refs/behavior.ts';
import { reply } from '../../src/actors/refs/reply.ts';
import {
  actorHandler,
  Client,
  Envelope,
  HandlerClosedError,
  type HandlerContext,
  HandlerError,
  keyHandler,
  message,
  messageHandler,
  Node,
  NoShardSubscriberError,
  type NotifyFailure,
  on,
  RequestCancelledError,
  type ServerHandler,
  type ShardingError,
  ShardsDifferError,
  shardsForNode,
  typedRequest,
  withHeader,
  withTtl,
} from '../../src/sharding/index.ts';
import { createTestCluster } from '../../src/testing/sharding.ts';
import type { MakeWorld } from './contract.ts';
import { failureOf } from './failure-of.ts';
import { PatientClock } from './patient-clock.ts';

/** Complete programs with keyed requests, for any carrier. */
export function shardingPrograms(name: string, makeWorld: MakeWorld): void {
  async function open() {
    const world = await makeWorld({});
    onTestFinished(async () => {
      await Promise.all([world.near.close({ timeoutMs: 0 }), world.far.close({ timeoutMs: 0 })]);
      await world.dispose();
    });
    return world;
  }

  describe(`over ${name}`, () => {
    test('a node answers the keys of its shards, and requests for other shards fail with NoShardSubscriberError', async () => {
      const { near, far } = await open();
      const node = new Node({
        nodeId: 'node-1',
        transport: far,
        shards: [0, 1, 2, 3],
        handler: () => 'hello',
      });
      const controller = new AbortController();
      const stopped = node.run({ signal: controller.signal });
      await node.started;

      const client = new Client({ transport: near, numShards: 16 });
      const asked = await Promise.allSettled(
        Array.from({ length: 64 }, (_, index) => client.requestKey(`user-${index}`, 'GetUser')),
      );
      for (const [index, result] of asked.entries()) {
        const isOwned = client.shardOf(`user-${index}`) < 4;
        if (isOwned) {
          expect(result.status === 'fulfilled' && Buffer.from(result.value).toString()).toBe(
            'hello',
          );
        } else {
          const reason: unknown = result.status === 'rejected' && result.reason;
          expect(reason).toBeInstanceOf(NoShardSubscriberError);
        }
      }
      expect(asked.filter(({ status }) => status === 'fulfilled')).toHaveLength(16);

      controller.abort();
      await stopped;
      expect(await failureOf(client.requestShard(0, 'GetUser'))).toBeInstanceOf(
        NoShardSubscriberError,
      );
    });

    test('two nodes split the shards between them, and a typed request to a key gets its answer', async () => {
      interface UserResponse {
        readonly id: string;
        readonly name: string;
      }
      class GetUser {
        readonly id: string;
        constructor(id: string) {
          this.id = id;
        }
        messageType() {
          return 'GetUser';
        }
      }
      const { near, far } = await open();
      const handler = keyHandler(() => ({ data }) => {
        const { id } = JSON.parse(Buffer.from(data).toString());
        return JSON.stringify({ id, name: `User ${id}` });
      });
      const nodeIds = ['node-1', 'node-2'];
      for (const nodeId of nodeIds) {
        const shards = shardsForNode(nodeId, nodeIds, 64);
        const node = new Node({ nodeId, transport: far, shards, handler });
        void node.run();
        await node.started;
      }
      const client = new Client({ transport: near, numShards: 64 });
      const request = typedRequest<GetUser, UserResponse>(client.key('user-123'));
      const user = await request.request(new GetUser('123'));
      expect(user).toEqual({ id: '123', name: 'User 123' });

      const info = await client.key('user-123').getNodeInfo();
      expect(info.nodeId).toBe('node-2');
      expect(info.shards).toContain(client.shardOf('user-123'));
      expect(info.shards).toEqual(shardsForNode('node-2', nodeIds, 64));
      const other = await client.shard(0).getNodeInfo();
      expect([...info.shards, ...other.shards].sort((a, b) => a - b)).toEqual(
        Array.from({ length: 64 }, (_, shard) => shard),
      );
    });

    test('a node with `numShards` refuses clients that have another shard count or seed', async () => {
      const { near, far } = await open();
      const shards = Array.from({ length: 16 }, (_, shard) => shard);
      const node = new Node({
        ...{ transport: far, shards, numShards: 16, seed: 'tenants' },
        handler: () => 'hello',
      });
      void node.run();
      await node.started;
      const asked = (numShards: number, seed: string) =>
        new Client({ transport: near, numShards, seed }).requestKey('user-3', 'GetUser');
      expect(Buffer.from(await asked(16, 'tenants')).toString()).toBe('hello');
      expect(await failureOf(asked(12, 'tenants'))).toBeInstanceOf(ShardsDifferError);
      expect(await failureOf(asked(16, 'others'))).toBeInstanceOf(ShardsDifferError);
      await node.stop();
    });

    test('5,000 concurrent first requests to one key create one handler', async () => {
      const { near, far } = await open();
      let creations = 0;
      const handler = keyHandler(async () => {
        creations += 1;
        await setImmediate();
        let count = 0;
        return () => `${++count}`;
      });
      await createTestCluster(far, 3, 64, '', handler);
      const client = new Client({ transport: near, numShards: 64, timeoutMs: 30_000 });
      const asked = Array.from({ length: 5_000 }, () => client.requestKey('cold', 'Ask'));
      const answers = (await Promise.all(asked)).map((data) => Number(Buffer.from(data)));
      expect([creations, new Set(answers).size, Math.max(...answers)]).toEqual([1, 5_000, 5_000]);
    });

    test('the `envelopeOptions` of a client apply to every request and notify', async () => {
      const { near, far, until } = await open();
      const seen: unknown[] = [];
      await far.subscribeShard(0, ({ type, headers, ttlMs }) => {
        seen.push([type, { ...headers }, ttlMs > 4_000 && ttlMs <= 5_000]);
      });
      const client = new Client({
        ...{ transport: near, numShards: 1 },
        envelopeOptions: [withHeader('trace-id', 'abc123'), withTtl(5_000)],
      });
      await client.requestShard(0, 'a');
      await client.requestKey('k', 'b');
      await client.key('k').request({ messageType: 'c' });
      client.notifyKey('k', 'd');
      await until(() => seen.length === 4);
      const ofKey = { 'trace-id': 'abc123', 'x-clstr-key': 'k' };
      expect(seen).toEqual([
        ['a', { 'trace-id': 'abc123' }, true],
        ['b', ofKey, true],
        ['c', ofKey, true],
        ['d', ofKey, true],
      ]);
    });

    test('with five nodes and 256 shards, the actor of each tenant keeps its own state and reports its errors', async () => {
      const add = message<{ readonly by: number }, { readonly sum: number }>('add');
      const { near, far, until } = await open();
      const handler = actorHandler(
        () => {
          let sum = 0;
          return (event) => {
            const { type, by } = event as { readonly type: string; readonly by: number };
            if (type === 'fail') throw new RangeError('no such tenant');
            sum += by;
            return { sum };
          };
        },
        { cacheSize: 1_024 },
      );
      const { nodes } = await createTestCluster(far, 5, 256, 'seed', handler);
      expect(nodes.map(({ nodeId }) => nodeId)).toEqual([
        ...['node-0', 'node-1', 'node-2', 'node-3', 'node-4'],
      ]);
      const client = new Client({
        ...{ transport: near, numShards: 256, seed: 'seed' },
        envelopeOptions: [withHeader('trace-id', 'abc123'), withTtl(5_000)],
      });
      for (let tenant = 0; tenant < 50; tenant += 1) {
        const scope = client.key(`tenant-${tenant}`);
        scope.notify(add, { by: tenant });
        await scope.request(add, { by: 1 });
      }
      for (let tenant = 0; tenant < 50; tenant += 1) {
        const { sum } = await client.key(`tenant-${tenant}`).request(add, { by: 0 });
        expect(sum).toBe(tenant + 1);
      }
      const failure = await failureOf(client.requestKey('tenant-1', 'fail'));
      expect(failure).toBeInstanceOf(HandlerError);
      expect(failure).toMatchObject({ cause: { name: 'RangeError', message: 'no such tenant' } });
      await until(() => far.load().working === 0);
      await handler.close();
    });

    test('the nested requests of an actor are cancelled with the outer one, and refused for its own key', async () => {
      const { near, far, until } = await open();
      const client = new Client({ transport: far, numShards: 64 });
      const seen: HandlerContext[] = [];
      interface Asked {
        readonly type: string;
        readonly to: string;
        readonly context: HandlerContext;
      }
      const server: Server<null, Asked> = {
        init: () => null,
        handleCall: async ({ type, to, context }) => {
          if (type === 'work') {
            seen.push(context);
            await new Promise((resolve) => context.signal.addEventListener('abort', resolve));
            return ['', null];
          }
          const failure = await failureOf(client.requestKey(to, 'work', '', { within: context }));
          const { code, delivered } = failure as ShardingError;
          return [`${code} ${delivered}`, null];
        },
        handleCast: () => null,
      };
      const handler = actorHandler(() => server as Server, {
        cacheSize: 1_024,
        toEvent: ({ type, data }, context) => ({ type, to: Buffer.from(data).toString(), context }),
      });
      await createTestCluster(far, 3, 64, '', handler);
      const asker = new Client({ transport: near, numShards: 64 });
      const itself = await asker.requestKey('a', 'pass on', 'a');
      expect(JSON.parse(Buffer.from(itself).toString())).toBe('SELF_REQUEST no');

      const controller = new AbortController();
      const asked = failureOf(
        asker.requestKey('a', 'pass on', 'b', { signal: controller.signal, timeoutMs: 30_000 }),
      );
      await until(() => seen.length === 1);
      expect(seen[0]?.remainingMs()).toSatisfy((ms: number) => ms > 5_000 && ms <= 30_000);
      controller.abort();
      expect(await asked).toBeInstanceOf(RequestCancelledError);
      await until(() => seen[0]?.signal.aborted === true);
      await handler.close();
    });

    test('a key handler evicts the least recently used handler, or none if its cache is unbounded', async () => {
      const { near, far } = await open();
      const log: string[] = [];
      const create = (key: string) => {
        log.push(key);
        return () => key;
      };
      const few = keyHandler(create, { cacheSize: 3 });
      const all = keyHandler(create, { cacheSize: Number.POSITIVE_INFINITY });
      await far.subscribeShard(0, few);
      await far.subscribeShard(1, all);
      const ask = (shard: number, key: string) =>
        near.request(new Envelope({ shard, type: 'Ask', headers: { 'x-clstr-key': key } }));
      for (const key of ['a', 'b', 'c', 'a', 'd', 'a', 'b']) await ask(0, key);
      expect(log.splice(0)).toEqual(['a', 'b', 'c', 'd', 'b']);
      for (let use = 0; use < 200; use += 1) await ask(1, String.fromCharCode(97 + (use % 26)));
      expect([log.length, all.size]).toEqual([26, 26]);

      const none = failureOf(near.request(new Envelope({ shard: 0, type: 'Ask' })));
      expect([await none, await failureOf(ask(0, ''))]).toMatchObject([
        { code: 'MISSING_KEY_HEADER' },
        { code: 'KEY_REQUIRED' },
      ]);
    });

    test('a serial handler takes the messages of a key in order, and other keys concurrently', async () => {
      const { near, far, until } = await open();
      const log: string[] = [];
      let end = () => {};
      const first = new Promise<void>((resolve) => {
        end = resolve;
      });
      const handler = keyHandler(
        (key) => ({
          handle: async ({ type }) => {
            log.push(`${key} begins ${type}`);
            if (type === 'one') await first;
            await setImmediate();
            log.push(`${key} ends ${type}`);
            return type;
          },
          close: () => void log.push(`${key} is closed`),
        }),
        { serial: true },
      );
      await far.subscribeShard(0, handler);
      const client = new Client({ transport: near, numShards: 1 });
      const controller = new AbortController();
      const one = client.requestKey('a', 'one');
      const two = failureOf(client.requestKey('a', 'two', '', { signal: controller.signal }));
      const others = [client.requestKey('a', 'three'), client.requestKey('a', 'four')];
      await until(() => far.load().working === 4);
      await client.requestKey('b', 'five');
      expect(log.splice(0)).toEqual(['a begins one', 'b begins five', 'b ends five']);

      controller.abort();
      expect(await two).toBeInstanceOf(RequestCancelledError);
      await until(() => far.load().working === 3);
      const closed = handler.close();
      end();
      const answers = await Promise.all([one, ...others]);
      expect(answers.map((data) => Buffer.from(data).toString())).toEqual(['one', 'three', 'four']);
      await closed;
      expect(log.slice(0, 5)).toEqual([
        ...['a ends one', 'a begins three', 'a ends three', 'a begins four', 'a ends four'],
      ]);
      expect(log.slice(5).sort()).toEqual(['a is closed', 'b is closed']);
      expect(await failureOf(client.requestKey('a', 'six'))).toBeInstanceOf(HandlerClosedError);
    });

    test('an idle handler of a key is closed, and the next message creates a new one', async () => {
      const { near, far } = await open();
      const clock = new PatientClock();
      const log: string[] = [];
      const handler = keyHandler(
        (key) => {
          log.push(`+${key}`);
          return { handle: () => key, close: () => void log.push(`-${key}`) };
        },
        { idleMs: 1_000, clock },
      );
      await far.subscribeShard(0, handler);
      const client = new Client({ transport: near, numShards: 1 });
      await client.requestKey('a', 'Ask');
      await clock.pass(900);
      await client.requestKey('b', 'Ask');
      await clock.pass(350);
      expect(log).toEqual(['+a', '+b', '-a']);
      await client.requestKey('a', 'Ask');
      expect(log).toEqual(['+a', '+b', '-a', '+a']);
      await handler.close();
      expect(clock.pending).toBe(0);
    });

    test('an actor answers in order, and a failed notify is reported to its sender', async () => {
      const { near, far, until } = await open();
      const handler = actorHandler(
        () => {
          let count = 0;
          return (event) => {
            if (Reflect.get(Object(event), 'type') === 'fail')
              throw new RangeError('no such thing');
            count += 1;
            return count;
          };
        },
        { cacheSize: 1_024 },
      );
      await createTestCluster(far, 3, 64, '', handler);
      const client = new Client({ transport: near, numShards: 64 });
      const failures: NotifyFailure[] = [];
      const subscription = client.failures$.subscribe((failure) => failures.push(failure));
      client.notifyKey('a', 'count');
      const asked = Array.from({ length: 20 }, () => client.requestKey('a', 'count'));
      const answers = (await Promise.all(asked)).map((data) => Number(Buffer.from(data)));
      expect(answers).toEqual(Array.from({ length: 20 }, (_, index) => index + 2));
      client.notifyKey('a', 'fail');
      await until(() => failures.length === 1);
      expect(failures).toMatchObject([
        { type: 'fail', error: { code: 'HANDLER_FAILED', cause: { message: 'no such thing' } } },
      ]);
      subscription.unsubscribe();
      await handler.close();
    });

    test.each([
      [50, 20],
      [100, 10],
    ])(
      'a keyed machine with a repeating delay of %i ms fires it %i times in one second of its clock',
      async (everyMs, ticks) => {
        const { near, far } = await open();
        const clock = new PatientClock();
        const ticking = setup({
          types: { context: {} as { readonly ticks: number } },
          actions: {
            count: assign({ ticks: ({ context }) => context.ticks + 1 }),
            tell: reply(({ context }) => context.ticks),
          },
        }).createMachine({
          context: { ticks: 0 },
          initial: 'on',
          states: {
            on: { after: { [everyMs]: { target: 'on', reenter: true, actions: 'count' } } },
          },
          on: { read: { actions: 'tell' } },
        });
        const handler = actorHandler(() => ticking, { cacheSize: 1_024, clock });
        await createTestCluster(far, 1, 16, '', handler);
        const read = message<undefined, number>('read');
        const scope = new Client({ transport: near, numShards: 16 }).key('a');
        expect(await scope.request(read)).toBe(0);
        await clock.pass(1_000);
        expect(await scope.request(read)).toBe(ticks);
        await handler.close();
      },
    );

    test('a node that stops does not wait forever for a hanging handler', async () => {
      const { near, far, until } = await open();
      const node = new Node({
        ...{ nodeId: 'app', transport: far, shards: [0], drainTimeoutMs: 20 },
        handler: () => new Promise<undefined>(() => {}),
      });
      const run = node.run();
      await node.started;
      const controller = new AbortController();
      const client = new Client({ transport: near, numShards: 1 });
      const asked = failureOf(client.requestShard(0, 'Ask', '', { signal: controller.signal }));
      await until(() => far.load().working === 1);
      const stopping = node.stop();
      await until(() => node.status === 'stopping');
      await Promise.all([stopping, run]);
      expect(node.status).toBe('stopped');
      controller.abort();
      await asked;
    });

    test('every shard of three nodes is answered by the node that lists it as its own', async () => {
      const { near, far } = await open();
      const handler: ServerHandler = messageHandler(on(message('Ping'), () => 'pong'));
      const { nodes, stop } = await createTestCluster(far, 3, 256, 'seed', handler);
      const client = new Client({ transport: near, numShards: 256, seed: 'seed' });
      const ping = message<undefined, string>('Ping');
      for (let shard = 0; shard < 256; shard += 1) {
        const scope = client.shard(shard);
        expect(await scope.request(ping)).toBe('pong');
        const { nodeId } = await scope.getNodeInfo();
        expect(nodes.find((node) => node.nodeId === nodeId)?.shards).toContain(shard);
      }
      await stop();
      expect(await failureOf(client.shard(0).request(ping))).toBeInstanceOf(NoShardSubscriberError);
    });
  });
}
