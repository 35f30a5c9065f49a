import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { createActor, setup } from 'xstate';
import type { ReplyTo } from '../../../src/actors/association/reply-to.ts';
import type { Ref } from '../../../src/actors/refs/ref.ts';
import { joined } from '../../../src/codec/bytes.ts';
import { ActorLinkError, type ClusterConfig } from '../../../src/index.ts';
import { type ActorEnd, spawnOn, startEnd, startPair } from '../actor-pair.ts';
import { PLACES } from '../actor-places.ts';
import { brittle } from '../brittle.ts';
import { downOf, settled } from '../downs.ts';

const echo = (message: unknown) => message;

/** A machine that answers until it ends. */
const alive = setup({
  types: { events: {} as { readonly type: 'ask'; readonly replyTo: ReplyTo } },
}).createMachine({
  on: { ask: { actions: ({ event }) => event.replyTo.send('alive') } },
});

async function startThree(config: Partial<ClusterConfig> = {}) {
  const a = await startEnd('a', config);
  const b = await startEnd('b', { ...config, seeds: [a.id] });
  const c = await startEnd('c', { ...config, seeds: [a.id, b.id] });
  const ends = [a, b, c];
  for (const end of ends) {
    for (const other of ends) {
      if (other !== end) await end.node.journal.waitForUp(other.id, 2_000);
    }
  }
  return { a, b, c };
}

function linksOf(...ends: readonly ActorEnd[]): readonly (readonly [number, number, number])[] {
  return ends.map(({ actors: { node } }) => [
    node.links.size,
    node.outgoingMonitors.size,
    node.incomingMonitors.size,
  ]);
}

function startChild() {
  const parent = createActor(
    setup({ actors: { alive } }).createMachine({ invoke: { src: 'alive', id: 'child' } }),
  ).start();
  onTestFinished(() => void parent.stop());
  const { child } = parent.getSnapshot().children;
  if (!child) throw new Error('it was invoked');
  return child;
}

async function failureOf(promise: Promise<unknown>): Promise<unknown> {
  return promise.then(
    () => 'no failure',
    (error: unknown) => error,
  );
}

describe.each(PLACES)('an actor %s', (_, start) => {
  async function linked(one: unknown = brittle, two: unknown = alive) {
    const { here, there } = await start();
    const a = await spawnOn(here, there, one);
    const b = await spawnOn(here, here, two);
    await here.node.cluster.actors.link(a, b);
    return { here, there, a, b };
  }

  test.each([
    ['a machine', alive],
    ['a function', echo],
    [
      'a server',
      {
        init: () => 0,
        handleCall: () => ['x', 0],
        handleCast: (_: unknown, state: unknown) => state,
      },
    ],
  ])('that fails terminates the linked actor: %s', async (_kind, behavior) => {
    const { here, a, b } = await linked(brittle, behavior);
    const down = downOf(here, b);
    a.send({ type: 'break' });
    expect(await down).toMatchObject({
      reason: 'error',
      error: {
        name: 'LinkedActorError',
        code: 'LINKED_ACTOR_DOWN',
        message: `The linked actor ${a.id} is down (error)`,
        cause: { name: 'RangeError', message: 'broken' },
      },
    });
    expect(await b.stop()).toBe(false);
  });

  test('permanently terminates a linked actor that has a schema and a restart policy', async () => {
    const { here, there } = await start();
    const schema = {
      '~standard': { version: 1 as const, vendor: 'x', validate: (value: unknown) => ({ value }) },
    };
    here.actors.behaviors.register('kept', alive, { schema, restart: { when: 'always' } });
    const a = await spawnOn(here, there, brittle);
    const b = await here.actors.spawn('kept');
    await here.node.cluster.actors.link(a, b);
    const down = downOf(here, b);
    a.send({ type: 'break' });
    expect(await down).toMatchObject({ reason: 'error', error: { name: 'LinkedActorError' } });
    await settled(here, there);
    expect(await b.stop()).toBe(false);
  });

  test('is terminated by the failure of its linked actor, even if that actor was the second argument of `link`', async () => {
    const { here, a, b } = await linked(alive, brittle);
    const down = downOf(here, a);
    b.send({ type: 'break' });
    expect(await down).toMatchObject({ reason: 'error', error: { name: 'LinkedActorError' } });
  });

  test.each([
    ['is done', (ref: Ref) => ref.send({ type: 'finish' }), 'normal'],
    ['is stopped', (ref: Ref) => ref.stop(), 'stopped'],
  ])(
    'that %s leaves the linked actor running, and the link is removed',
    async (_how, end, reason) => {
      const { here, there, a, b } = await linked();
      const down = downOf(here, a);
      await end(a);
      expect((await down).reason).toBe(reason);
      await settled(here, there);
      expect(await b.ask({ type: 'ask' })).toBe('alive');
      expect(linksOf(here, there)).toEqual([
        [0, 0, 0],
        [0, 0, 0],
      ]);
    },
  );

  test('that has already ended terminates the other actor when they are linked', async () => {
    const { here, there } = await start();
    const [a, b] = [await spawnOn(here, there, alive), await spawnOn(here, here, alive)];
    await a.stop();
    const down = downOf(here, b);
    await here.node.cluster.actors.link(a, b);
    expect(await down).toMatchObject({
      reason: 'error',
      error: { message: `The linked actor ${a.id} is down (no_actor)` },
    });
  });

  test('that finishes right after it was linked leaves the linked actor running', async () => {
    const { here, there } = await start();
    const [a, b] = [await spawnOn(here, there, brittle), await spawnOn(here, here, alive)];
    await here.node.cluster.actors.link(b, a);
    a.send({ type: 'finish' });
    expect((await downOf(here, a)).reason).toMatch(/normal|no_actor/);
    await settled(here, there);
    expect(await b.ask({ type: 'ask' })).toBe('alive');
  });

  test('does not terminate the other actor after `unlink`, whatever the argument order', async () => {
    const { here, there, a, b } = await linked();
    await here.node.cluster.actors.link(b, a);
    expect(linksOf(here)).toEqual([here === there ? [2, 2, 2] : [1, 1, 1]]);
    await here.node.cluster.actors.unlink(b, a);
    expect(linksOf(here, there)).toEqual([
      [0, 0, 0],
      [0, 0, 0],
    ]);
    const down = downOf(here, a);
    a.send({ type: 'break' });
    await down;
    await settled(here, there);
    expect(await b.ask({ type: 'ask' })).toBe('alive');
  });

  test('is unaffected by an `unlink` without a link, and by a link to itself', async () => {
    const { here, there } = await start();
    const [a, b] = [await spawnOn(here, there, alive), await spawnOn(here, here, alive)];
    await here.node.cluster.actors.unlink(a, b);
    await here.node.cluster.actors.link(a, a);
    expect(linksOf(here)).toEqual([[0, 0, 0]]);
    expect(await a.ask({ type: 'ask' })).toBe('alive');
  });
});

test('a failure propagates along a chain of links', async () => {
  const { a, b, c } = await startThree();
  const first = await spawnOn(a, a, brittle);
  const rest = [await spawnOn(a, b, alive), await spawnOn(a, c, alive), await spawnOn(a, b, echo)];
  let before: Ref = first;
  for (const ref of rest) {
    await a.node.cluster.actors.link(before, ref);
    before = ref;
  }
  const downs = Promise.all(rest.map((ref) => downOf(a, ref)));
  first.send({ type: 'break' });
  const told = await downs;
  expect(told.map(({ reason }) => reason)).toEqual(['error', 'error', 'error']);
  expect(told.at(-1)?.error).toMatchObject({
    message: expect.stringContaining(rest[1]?.id ?? '-'),
    cause: {
      message: expect.stringContaining(rest[0]?.id ?? '-'),
      cause: { message: expect.stringContaining(first.id), cause: { message: 'broken' } },
    },
  });
});

describe('a link between two actors, of which at least one is on another node,', () => {
  test('keeps working after the node that called `link` has stopped', async () => {
    const { a, b, c } = await startThree();
    const [one, two] = [await spawnOn(c, a, brittle), await spawnOn(c, b, alive)];
    await c.node.cluster.actors.link(one, two);
    await c.node.cluster.stop();
    const down = downOf(b, two);
    a.actors.associationTo(a.id, one.uid).send(one.number, { type: 'break' });
    expect(await down).toMatchObject({ reason: 'error', error: { name: 'LinkedActorError' } });
  });

  test('terminates one actor when its node loses the node of the other', async () => {
    const { a, b, c } = await startThree();
    const [one, two] = [await spawnOn(c, a, alive), await spawnOn(c, b, alive)];
    await c.node.cluster.actors.link(one, two);
    const down = downOf(c, two);
    await settled(c, b);
    await a.node.cluster.stop();
    expect(await down).toMatchObject({
      reason: 'error',
      error: { message: `The linked actor ${one.id} is down (node_down)` },
    });
    expect(linksOf(b, c)).toEqual([
      [0, 0, 0],
      [0, 0, 0],
    ]);
  });

  test('fails with `node_down` when this node has lost the node of either actor', async () => {
    const { here, there } = await startPair();
    const lost = await spawnOn(here, there, echo);
    const own = await spawnOn(here, here, alive);
    await there.node.cluster.stop();
    await here.node.journal.waitForDown(there.id, 2_000);
    const { actors } = here.node.cluster;
    for (const pair of [[lost, own] as const, [own, lost] as const]) {
      const error = await failureOf(actors.link(...pair));
      expect(error).toBeInstanceOf(ActorLinkError);
      expect(error).toMatchObject({
        ...{ code: 'ACTOR_LINK_FAILED', reason: 'node_down', retryable: true },
        targets: [pair[0].id, pair[1].id],
      });
      await actors.unlink(...pair);
    }
    expect(await failureOf(actors.unlink(lost, lost))).toBe('no failure');
    expect(await own.ask({ type: 'ask' })).toBe('alive');
    expect(linksOf(here)).toEqual([[0, 0, 0]]);
  });
});

test('the `timeoutMs` of `link` also applies to the request that is sent to the peer', async () => {
  const { here, there } = await startPair();
  const [far, near] = [await spawnOn(here, there, alive), await spawnOn(here, here, alive)];
  const ask = vi.spyOn(here.actors.associationTo(there.id, far.uid), 'ask');
  await here.node.cluster.actors.link(near, far, { timeoutMs: 60_000 });
  expect(ask.mock.calls).toEqual([[0, ['linked', far.number, near], { timeoutMs: 60_000 }]]);
});

test('`link` to an actor from before a restart of its node fails with `node_down`, although a new actor has the same number', async () => {
  const { here, there } = await startPair();
  const before = await spawnOn(here, there, alive);
  const own = await spawnOn(here, here, alive);
  const { port } = there.node;
  const mark = here.node.journal.mark;
  await there.node.cluster.stop();
  const config = { nodeName: 'there', host: '127.0.0.1', port, seeds: [here.id] };
  onTestFinished(() => there.node.cluster.stop());
  await there.node.cluster.start(config);
  await here.node.journal.waitForUp(there.id, 2_000, mark);
  const now = await spawnOn(here, there, alive);
  expect(now.number).toBe(before.number);
  const linked = here.node.cluster.actors.link(own, before);
  expect(await failureOf(linked)).toMatchObject({ reason: 'node_down' });
  expect(linksOf(here)).toEqual([[0, 0, 0]]);
});

describe('a link between actors that cannot be created', () => {
  test.each([
    ['the first', { there: 1, here: 100 }],
    ['the second', { there: 100, here: 1 }],
  ])(
    'because the node of %s actor has too many monitors leaves no part of that link behind, and keeps an earlier link',
    async (_, max) => {
      const there = await startEnd('there', { limits: { maxMonitors: max.there } });
      const here = await startEnd('here', {
        seeds: [there.id],
        limits: { maxMonitors: max.here },
      });
      await here.node.journal.waitForUp(there.id, 2_000);
      const [a, b] = [await spawnOn(here, there, alive), await spawnOn(here, here, alive)];
      const [first, second] = [await spawnOn(here, there, echo), await spawnOn(here, here, echo)];
      const { actors } = here.node.cluster;
      await actors.link(first, second);
      expect(await failureOf(actors.link(a, b))).toMatchObject({ reason: 'full' });
      await settled(here, there);
      expect(linksOf(here, there)).toEqual([
        [1, 1, 1],
        [1, 1, 1],
      ]);
      await a.stop();
      expect(await b.ask({ type: 'ask' })).toBe('alive');
    },
  );

  test('because one peer has reached `maxMonitors` does not prevent links that other peers request', async () => {
    const { a, b, c } = await startThree({ limits: { maxMonitors: 2 } });
    const own = await spawnOn(a, a, alive);
    const ofB = [];
    for (let n = 0; n < 3; n += 1) ofB.push(await spawnOn(b, b, alive));
    const [first, second, third] = ofB;
    if (!first || !second || !third) throw new Error('three were spawned');
    const asks = b.actors.associationTo(a.id, own.uid);
    for (const other of [first, second]) {
      expect(await asks.ask(0, ['linked', own.number, other])).toBe('done');
    }
    expect(await asks.ask(0, ['linked', own.number, third])).toBe('full');
    // The limit applies to the node that requested the links, not to their actors or to the node
    // that holds them.
    const monitor = a.node.cluster.actors.monitor(own, () => {});
    const ofC = await spawnOn(c, c, alive);
    expect(await c.actors.associationTo(a.id, own.uid).ask(0, ['linked', own.number, ofC])).toBe(
      'done',
    );
    monitor.stop();
    for (const other of [first, second]) await asks.ask(0, ['unlinked', own.number, other]);
    expect(await asks.ask(0, ['linked', own.number, third])).toBe('done');
    for (const other of [third, ofC]) await asks.ask(0, ['unlinked', own.number, other]);
    expect(a.actors.node.outgoingMonitors.size).toBe(0);
  });

  /** A peer that may hold one monitor of each node, and holds one of this node already. */
  async function startNarrow(watched: 'far' | 'another') {
    const there = await startEnd('there', { limits: { maxMonitors: 1 } });
    const here = await startEnd('here', { seeds: [there.id] });
    await here.node.journal.waitForUp(there.id, 2_000);
    const far = await spawnOn(here, there, alive);
    const near = await spawnOn(here, here, alive);
    const held = watched === 'far' ? far : await spawnOn(here, there, echo);
    here.node.cluster.actors.monitor(held, () => {});
    return { here, there, far, near };
  }

  test.each([
    ['the first', (far: Ref, near: Ref) => [near, far] as const],
    ['the second', (far: Ref, near: Ref) => [far, near] as const],
  ])(
    'because the node of %s actor cannot monitor the other actor leaves no link or monitor behind',
    async (_, pair) => {
      const { here, there, far, near } = await startNarrow('another');
      const linked = here.node.cluster.actors.link(...pair(far, near));
      expect(await failureOf(linked)).toMatchObject({ reason: 'full' });
      await settled(here, there);
      expect(linksOf(here, there)).toEqual([
        [0, 1, 0],
        [0, 0, 1],
      ]);
      for (const ref of [far, near]) expect(await ref.ask({ type: 'ask' })).toBe('alive');
    },
  );

  test('is rolled back by the nodes of the two actors, without a request from the caller', async () => {
    const { here, there, far, near } = await startNarrow('another');
    const own = here.actors.node.loopback;
    expect(await own.ask(0, ['link', near.number, far])).toBe('full');
    const child = startChild();
    const ref = here.node.cluster.actors.expose(child);
    const association = here.actors.associationTo(there.id, far.uid);
    expect(await association.ask(0, ['link', far.number, ref])).toBe('not_stoppable');
    await settled(here, there);
    expect(linksOf(here, there)).toEqual([
      [0, 1, 0],
      [0, 0, 1],
    ]);
  });

  test('on one of the two nodes is also removed on the other node', async () => {
    const { here, there, far, near } = await startNarrow('far');
    // The node mistakes the existing monitor for the monitor of the link.
    await here.node.cluster.actors.link(far, near);
    await settled(here, there);
    await settled(here, there);
    expect(linksOf(here, there)).toEqual([
      [0, 1, 0],
      [0, 0, 1],
    ]);
    for (const ref of [far, near]) expect(await ref.ask({ type: 'ask' })).toBe('alive');
  });

  test('because its signal is aborted fails with `cancelled`, and does not appear later', async () => {
    const { here, there } = await startPair();
    const [a, b] = [await spawnOn(here, there, alive), await spawnOn(here, here, alive)];
    const { actors } = here.node.cluster;
    const controller = new AbortController();
    const cancelled = failureOf(actors.link(a, b, { signal: controller.signal }));
    controller.abort(new Error('enough'));
    expect(await cancelled).toMatchObject({ reason: 'cancelled' });
    await settled(here, there);
    const aborted = AbortSignal.abort();
    expect(await failureOf(actors.link(a, b, { signal: aborted }))).toMatchObject({
      reason: 'cancelled',
    });
    await settled(here, there);
    await settled(here, there);
    expect(linksOf(here, there)).toEqual([
      [0, 0, 0],
      [0, 0, 0],
    ]);
  });

  /** Stops all messages to a node, until the test lets them pass. */
  function hold(from: ActorEnd, to: ActorEnd) {
    const association = to.actors.node.association(from.id);
    if (!association) throw new Error('the two are connected');
    const { receive } = association;
    const held: Uint8Array[] = [];
    association.receive = (body) => {
      held.push(new Uint8Array(joined(body)));
      return null;
    };
    const letThrough = () => {
      association.receive = receive;
      for (const body of held) association.receive(body);
    };
    return { held, letThrough };
  }

  test.each([
    ['first', (far: Ref, near: Ref) => [far, near] as const],
    ['second', (far: Ref, near: Ref) => [near, far] as const],
  ])(
    'within `timeoutMs` does not appear later, even if a full queue delays the rollback on the node of the %s actor',
    async (_, pair) => {
      const { here, there } = await startPair();
      const [far, near] = [await spawnOn(here, there, alive), await spawnOn(here, here, alive)];
      const { held, letThrough } = hold(here, there);
      const linked = here.node.cluster.actors.link(...pair(far, near), { timeoutMs: 50 });
      const failure = failureOf(linked);
      await expect.poll(() => held.length > 0).toBe(true);
      const association = here.actors.associationTo(there.id, far.uid);
      if (!association.outbox) throw new Error('the two are connected');
      const full = vi.spyOn(association.outbox, 'open').mockReturnValue(null);
      expect(await failure).toMatchObject({ reason: 'timeout' });
      await expect.poll(() => association.pending.size === 0).toBe(true);
      // A new link is refused, because the queued rollback of the earlier link could remove it by
      // mistake.
      const again = here.node.cluster.actors.link(...pair(far, near));
      expect(await failureOf(again)).toMatchObject({ reason: 'overloaded' });
      await settled(here, here);
      full.mockRestore();
      letThrough();
      await expect.poll(() => here.actors.node.retryQueue.count(association) === 0).toBe(true);
      await settled(here, there);
      await settled(here, there);
      expect(linksOf(here, there)).toEqual([
        [0, 0, 0],
        [0, 0, 0],
      ]);
    },
  );

  test('because the other node stops during the call leaves the local actor running', async () => {
    const { here, there } = await startPair();
    const [far, near] = [await spawnOn(here, there, alive), await spawnOn(here, here, alive)];
    const { held } = hold(here, there);
    const failure = failureOf(here.node.cluster.actors.link(near, far));
    await expect.poll(() => held.length > 0).toBe(true);
    await there.node.cluster.stop();
    expect(await failure).toMatchObject({ reason: 'node_down', retryable: true });
    await settled(here, here);
    expect(await near.ask({ type: 'ask' })).toBe('alive');
    expect(linksOf(here)).toEqual([[0, 0, 0]]);
  });

  test('because one actor is a child fails with `not_stoppable`', async () => {
    const { here, there } = await startPair();
    const far = await spawnOn(here, there, alive);
    const { actors } = here.node.cluster;
    const ref = actors.expose(startChild());
    for (const pair of [[far, ref] as const, [ref, far] as const]) {
      expect(await failureOf(actors.link(...pair))).toMatchObject({
        reason: 'not_stoppable',
        retryable: false,
      });
    }
    await settled(here, there);
    expect(linksOf(here, there)).toEqual([
      [0, 0, 0],
      [0, 0, 0],
    ]);
  });
});

test.each([
  ['link', []],
  ['link', ['1', null]],
  ['linked', [1, 'somebody']],
  ['unlink', [{}, 7]],
  ['unlinked', [1]],
])(
  'a `%s` request from a peer with the invalid fields %j fails, and actors keep answering',
  async (verb, fields) => {
    const { here, there } = await startPair();
    const ref = await spawnOn(here, there, echo);
    const association = here.actors.associationTo(there.id, ref.uid);
    expect(await failureOf(association.ask(0, [verb, ...fields]))).toMatchObject({
      reason: 'failed',
    });
    expect(await ref.ask('x')).toBe('x');
  },
);

test('a request to link the internal service actor of a node (number 0) fails, and the service keeps running', async () => {
  const { here, there } = await startPair();
  const ref = await spawnOn(here, there, brittle);
  const other = await spawnOn(here, there, echo);
  const association = here.actors.associationTo(there.id, ref.uid);
  expect(await failureOf(association.ask(0, ['link', 0, ref]))).toMatchObject({ reason: 'failed' });
  const downs = [downOf(here, ref), downOf(here, other)];
  ref.send({ type: 'break' });
  await downs[0];
  await other.stop();
  expect((await downs[1])?.reason).toBe('stopped');
  await settled(here, there);
  expect(linksOf(here, there)).toEqual([
    [0, 0, 0],
    [0, 0, 0],
  ]);
});
