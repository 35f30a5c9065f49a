import { describe, expect, test } from 'vitest';
import { assign, setup } from 'xstate';
import type { DeadLetter } from '../../../src/index.ts';
import { kindOf } from '../../../src/inspect/dead-letter.ts';
import { A, B } from '../../api/virtual-nodes.ts';
import { type ActorEnd, spawnOn, startEnd, startPair } from '../actor-pair.ts';
import { PLACES } from '../actor-places.ts';
import { A_ID, B_ID, virtualEnds } from './dead-letters.fixtures.ts';

const adder = setup({
  types: { context: {} as { readonly sum: number }, events: {} as { type: 'add'; by: number } },
}).createMachine({
  context: { sum: 0 },
  on: {
    add: {
      actions: assign({
        sum: ({ context, event }) => {
          if (event.by < 0) throw new RangeError('only upwards');
          return context.sum + event.by;
        },
      }),
    },
  },
});
const echo = (message: unknown) => message;

function lettersOf({ node }: { readonly node: ActorEnd['node'] }): readonly DeadLetter[] {
  const letters: DeadLetter[] = [];
  node.cluster.actors.deadLetters$.subscribe((letter) => letters.push(letter));
  return letters;
}

/** Resolves once all earlier messages have been delivered or dropped. */
async function settled(from: ActorEnd, to: ActorEnd): Promise<void> {
  const last = await spawnOn(from, to, echo);
  await last.ask('x');
}

describe.each(PLACES)('a message to an actor %s is a dead letter', (_, start) => {
  test('when the actor is gone', async () => {
    const { here, there } = await start();
    const letters = lettersOf(there);
    const ref = await spawnOn(here, there, adder);
    await ref.stop();
    ref.send({ type: 'add', by: 1 });
    await settled(here, there);
    expect(letters).toEqual([
      { target: ref.id, from: here.id, reason: 'no_actor', message: 'add', count: 1 },
    ]);
  });

  test('when it is not an event, and the actor is a machine', async () => {
    const { here, there } = await start();
    const letters = lettersOf(there);
    const ref = await spawnOn(here, there, adder);
    ref.send('text');
    await settled(here, there);
    expect(letters).toEqual([
      { target: ref.id, from: here.id, reason: 'not_an_event', message: 'string', count: 1 },
    ]);
  });

  test('when the function throws, or its promise rejects', async () => {
    const { here, there } = await start();
    const letters = lettersOf(there);
    const ref = await spawnOn(here, there, (message: unknown) => {
      if (message === 1) throw new RangeError('at once');
      return Promise.reject(new RangeError('later'));
    });
    ref.send(1);
    ref.send(['later']);
    await settled(here, there);
    expect(letters).toMatchObject([
      { target: ref.id, reason: 'threw', message: 'number', error: { message: 'at once' } },
      { target: ref.id, reason: 'threw', message: 'array', error: { message: 'later' } },
    ]);
  });

  test('when it makes the machine throw (`threw`), and later messages have the reason `no_actor`', async () => {
    const { here, there } = await start();
    const letters = lettersOf(there);
    const ref = await spawnOn(here, there, adder);
    for (const by of [1, -1, 2]) ref.send({ type: 'add', by });
    await settled(here, there);
    expect(letters).toMatchObject([
      { target: ref.id, reason: 'threw', message: 'add', error: { message: 'only upwards' } },
      { target: ref.id, reason: 'no_actor', message: 'add' },
    ]);
  });

  test('when the server throws, and so are the messages queued behind it', async () => {
    const { here, there } = await start();
    const letters = lettersOf(there);
    const ref = await spawnOn(here, there, {
      init: () => 0,
      handleCall: () => ['answer', 0],
      handleCast: async (message: { readonly type: string }) => {
        await new Promise(setImmediate);
        if (message.type === 'bad') throw new RangeError('no');
        return 0;
      },
    });
    for (const type of ['good', 'bad', 'behind', 'also behind']) ref.send({ type });
    await expect(ref.ask({ type: 'asked' })).rejects.toMatchObject({ reason: 'stopped' });
    await settled(here, there);
    expect(letters).toMatchObject([
      { target: ref.id, reason: 'threw', message: 'bad', error: { message: 'no' } },
      { target: ref.id, reason: 'stopped', message: 'behind' },
      { target: ref.id, reason: 'stopped', message: 'also behind' },
    ]);
  });

  test('when the mailbox is full', async () => {
    const { here, there } = await start({ limits: { maxMailbox: 2 } });
    const letters = lettersOf(there);
    const ref = await spawnOn(here, there, {
      init: () => 0,
      handleCall: () => [1, 0],
      handleCast: () => new Promise(() => {}),
    });
    for (const type of ['worked on', 'first', 'second', 'third']) ref.send({ type });
    await settled(here, there);
    expect(letters).toMatchObject([
      { target: ref.id, from: here.id, reason: 'mailbox_full', message: 'third' },
    ]);
  });

  test('when the actor is a function with `maxMailbox` pending promises, until one of them settles', async () => {
    const { here, there } = await start({ limits: { maxMailbox: 2 } });
    const letters = lettersOf(there);
    const open: (() => void)[] = [];
    const ref = await spawnOn(here, there, (message: { readonly type: string }) => {
      if (message.type === 'at once') return 'done';
      return new Promise<void>((resolve) => open.push(resolve));
    });
    for (const type of ['at once', 'first', 'at once', 'second', 'third']) ref.send({ type });
    await expect(ref.ask({ type: 'fourth' })).rejects.toMatchObject({
      ...{ reason: 'busy', delivered: 'no' },
    });
    expect(open).toHaveLength(2);
    expect(letters).toMatchObject([
      { target: ref.id, from: here.id, reason: 'mailbox_full', message: 'third' },
    ]);
    open[0]?.();
    await settled(here, there);
    expect(await ref.ask({ type: 'at once' })).toBe('done');
    const answered = ref.ask({ type: 'fifth' });
    await settled(here, there);
    await expect(ref.ask({ type: 'sixth' })).rejects.toMatchObject({ reason: 'busy' });
    open[2]?.();
    expect(await answered).toBe(undefined);
    expect(await ref.ask({ type: 'at once' })).toBe('done');
    expect(letters).toHaveLength(1);
  });
});

describe('a dead letter', () => {
  test('results from a send to a node that is gone', async () => {
    const { here, there } = await startPair();
    const ref = await spawnOn(here, there, echo);
    await there.node.cluster.stop();
    await here.node.journal.waitForDown(there.id, 2_000);
    const letters = lettersOf(here);
    ref.send({ type: 'late', password: 'hunter2' });
    expect(letters).toEqual([
      { target: ref.id, from: here.id, reason: 'node_down', message: 'late', count: 1 },
    ]);
  });

  test('does not result from a send just before a stop or a disconnect', async () => {
    for (const end of ['stop', 'disconnect'] as const) {
      const { here, there } = await startPair();
      const heard: unknown[] = [];
      const letters = lettersOf(here);
      const ref = await spawnOn(here, there, (message: unknown) => heard.push(message));
      ref.send('last words');
      const { cluster } = here.node;
      await (end === 'stop' ? cluster.stop() : cluster.disconnect(there.id));
      await there.node.journal.waitForDown(here.id, 2_000);
      expect([heard, letters]).toEqual([['last words'], []]);
    }
  });

  test('does not result from a failed ask, which rejects instead', async () => {
    const { here, there } = await startPair();
    const letters = [lettersOf(here), lettersOf(there)];
    const ref = await spawnOn(here, there, adder);
    await expect(ref.ask('text')).rejects.toMatchObject({ reason: 'not_an_event' });
    await ref.stop();
    await expect(ref.ask({ type: 'add' })).rejects.toMatchObject({ reason: 'no_actor' });
    expect(letters).toEqual([[], []]);
  });

  test('results from a reply that fits neither into the queue nor into the reserve', async () => {
    const limits = { maxDataQueueBytes: 150_000, maxMessageBytes: 400_000 };
    const { here, there } = await startPair({ limits });
    const letters = lettersOf(there);
    const ref = await spawnOn(here, there, async () => new Uint8Array(100_000));
    const asked = [...'abcdefgh'].map((type) => ref.ask({ type }));
    const outcomes = await Promise.allSettled(asked);
    expect(outcomes.findIndex(({ status }) => status === 'rejected')).toBe(7);
    // The ask fails at once, and the caller learns that it was delivered.
    expect(outcomes[7]).toMatchObject({ reason: { reason: 'overloaded', delivered: 'yes' } });
    expect(letters).toMatchObject([{ from: there.id, reason: 'overloaded', message: 'object' }]);
    expect(letters[0]?.target).toMatch(new RegExp(`^${here.id}/ask/\\d+$`));
  });

  test('that a subscriber of `deadLetters$` causes from within its callback is counted but not emitted', async () => {
    const { here, there } = await startPair();
    const ref = await spawnOn(here, there, echo);
    await there.node.cluster.stop();
    await here.node.journal.waitForDown(there.id, 2_000);
    const letters = lettersOf(here);
    here.node.cluster.actors.deadLetters$.subscribe((letter) => ref.send(letter));
    ref.send('first');
    ref.send('second');
    expect(letters).toHaveLength(2);
    expect(here.node.cluster.actors.deadLetterCount).toBe(4);
  });

  test('is counted on the node that detects it, even without subscribers, and the count survives a restart of the node', async () => {
    const { here, there } = await startPair();
    const ref = await spawnOn(here, there, echo);
    const count = () => [here, there].map(({ node }) => node.cluster.actors.deadLetterCount);
    expect(count()).toEqual([0, 0]);
    await ref.stop();
    for (const message of ['one', 'two']) ref.send(message);
    await settled(here, there);
    expect(count()).toEqual([0, 2]);
    await there.node.cluster.stop();
    await here.node.journal.waitForDown(there.id, 2_000);
    ref.send('three');
    expect(count()).toEqual([1, 2]);
    await there.node.start();
    expect(count()).toEqual([1, 2]);
  });

  test('is emitted until the subscriber unsubscribes', async () => {
    const here = await startEnd('here');
    const ref = await spawnOn(here, here, adder);
    const letters: DeadLetter[] = [];
    const { deadLetters$ } = here.node.cluster.actors;
    const subscription = deadLetters$.subscribe((letter) => {
      letters.push(letter);
      subscription.unsubscribe();
    });
    ref.send('one');
    ref.send('two');
    await settled(here, here);
    expect(letters).toHaveLength(1);
  });
});

describe('the queue of outgoing messages for a lost node', () => {
  test('is reported as one dead letter with the number of messages, and counted', async () => {
    const { world, a, counters, ref, dead } = await virtualEnds();
    const letters: DeadLetter[] = [];
    a.cluster.actors.deadLetters$.subscribe((letter) => letters.push(letter));
    world.network.stall(A, B);
    const outcomes: unknown[] = [];
    // The sender cannot know whether messages that the link has accepted arrive. The other messages
    // wait in its queue.
    for (let sent = 0; sent < 20; sent += 1) ref.send(new Uint8Array(60_000));
    ref.ask('x').catch((error: unknown) => outcomes.push(error));
    await world.advance(1);
    const waiting = ref.queuedBytes;
    expect(waiting).toBeGreaterThan(800_000);
    await world.advance(10_000);
    expect(a.cluster.getConnectedNodeCount()).toBe(0);
    const count = letters[0]?.count ?? 0;
    expect(letters).toEqual([
      {
        target: `${B_ID}/${ref.uid.slice(0, 8)}`,
        from: A_ID,
        reason: 'lost',
        message: null,
        count,
      },
    ]);
    // All messages except those that the link had accepted, and those in flight.
    expect(count).toBe(14);
    expect(counters.get('letters.lost')).toBe(14);
    expect(counters.get('letters.dead')).toBe(0);
    expect(a.cluster.actors.deadLetterCount).toBe(14);
    expect(outcomes).toMatchObject([{ reason: 'node_down' }]);
    expect(dead()).toMatchObject([{ reason: 'lost', count: 14, suppressed: 0 }]);
  });

  test('is also counted as lost when a disconnect runs out of time to flush it', async () => {
    const { world, a, counters, ref } = await virtualEnds();
    world.network.stall(A, B);
    for (let sent = 0; sent < 20; sent += 1) ref.send(new Uint8Array(60_000));
    void a.cluster.disconnect(B_ID);
    await world.advance(1_190);
    expect(counters.get('letters.lost')).toBe(0);
    await world.advance(20);
    expect(counters.get('letters.lost')).toBe(14);
  });

  test('loses nothing when the link has accepted all messages', async () => {
    const { world, a, counters, ref } = await virtualEnds();
    for (let sent = 0; sent < 5; sent += 1) ref.send(sent);
    void a.cluster.disconnect(B_ID);
    await world.advance(100);
    expect(counters.get('letters.lost')).toBe(0);
  });
});

test('events for a flood of dead letters are rate-limited, and count the suppressed ones', async () => {
  const { world, a, counters, ref, dead } = await virtualEnds();
  const letters: DeadLetter[] = [];
  a.cluster.actors.deadLetters$.subscribe((letter) => letters.push(letter));
  void a.cluster.disconnect(B_ID);
  await world.advance(10);
  for (let sent = 0; sent < 1_000; sent += 1) ref.send({ type: 'x' });
  expect(dead()).toMatchObject([{ reason: 'node_down', target: ref.id, suppressed: 0 }]);
  await world.advance(10_000);
  ref.send({ type: 'x' });
  expect(dead()).toHaveLength(2);
  expect(dead()[1]).toMatchObject({ suppressed: 999 });
  expect(letters).toHaveLength(1_001);
  expect(counters.get('letters.dead')).toBe(1_001);
});

test('the log line for a dead letter names the type of the message, but not its contents', async () => {
  const associations: { fields: object; text: string }[] = [];
  const note = (fields: object, text: string) => associations.push({ fields, text });
  const logger = { debug() {}, info() {}, warn: note, error: note };
  const here = await startEnd('here', { logger });
  const ref = await spawnOn(here, here, adder);
  await ref.stop();
  ref.send({ type: 'sub', by: 'hunter2' });
  await settled(here, here);
  expect(associations.map(({ text }) => text)).toEqual([
    `chartmesh a message ("sub") from ${here.id} to ${ref.id} failed (no_actor)`,
  ]);
  expect(JSON.stringify(associations)).not.toContain('hunter2');
});

test.each([
  ['throws', (error: Error) => raise(error)],
  ['rejects', (error: Error) => Promise.reject(error)],
])(
  'when the `terminate` callback of a server %s, the node emits `observer.failed` and no dead letter',
  async (_, fail) => {
    const here = await startEnd('here');
    const letters = lettersOf(here);
    const ref = await spawnOn(here, here, {
      init: () => 0,
      handleCall: () => [1, 0],
      handleCast: () => 0,
      terminate: () => fail(new Error('at the end')),
    });
    await ref.stop();
    expect(here.node.journal.events('observer.failed')).toMatchObject([
      { observer: 'terminate', error: { message: 'at the end' } },
    ]);
    expect(letters).toEqual([]);
  },
);

test.each([
  [{ type: 'add', by: 1 }, 'add'],
  [{ type: 'x'.repeat(1_000) }, 'x'.repeat(100)],
  [{ type: 5 }, 'object'],
  [[1], 'array'],
  ['text', 'string'],
  [null, 'null'],
  [undefined, 'undefined'],
])('a dead letter summarizes the message %o as %j', (message, kind) => {
  expect(kindOf(message)).toBe(kind);
});

test('a dead letter describes a message whose getters throw as an object', () => {
  const message = {
    get type() {
      throw new Error('no');
    },
  };
  expect(kindOf(message)).toBe('object');
});

function raise(error: Error): never {
  throw error;
}
