import { describe, expect, test } from 'vitest';
import type { StoreSession } from '../../../../src/durable/store/entity-store.ts';
import type { StatementFate } from '../../../../src/durable/store/memory/memory-session.ts';
import { memoryStore } from '../../../../src/durable/store/memory/memory-store.ts';
import { TestClock } from '../../../../src/testing/clock/clock.ts';
import { newRecord, storeContract } from '../contract.ts';

const LIFE = 7;
const SHARD = { kind: 'orders', shard: 3 };

describe('the store in memory', () => {
  storeContract(async () => memoryStore());
});

/**
 * A session on a virtual clock whose lease owns the shard. `fate` is the simulated delay or loss of
 * each write.
 */
async function ownedSession(fate: StatementFate | null) {
  const world = new TestClock();
  const node = world.node();
  const store = memoryStore({
    clock: world,
    fate: (statement) => (statement === 'write' ? fate : null),
  });
  const session = await store.open('shop', node);
  await run(world, session.join(LIFE, 'a', [{ kind: 'orders', version: 1 }], 4));
  await run(world, session.claim(LIFE, [{ ...SHARD, epoch: 0 }]));
  return { world, node, store, session };
}

async function run<Answer>(world: TestClock, promise: Promise<Answer>): Promise<Answer> {
  world.settle();
  return promise;
}

async function storedTag(world: TestClock, session: StoreSession): Promise<number | null> {
  const request = { ...SHARD, key: 'a', life: LIFE, was: null };
  return (await run(world, session.read(request))).tag;
}

const unknown = { code: 'STORE_FAILED', reason: 'timeout', outcome: 'unknown' };

describe('on a virtual clock the store in memory', () => {
  test('replies without any delay', async () => {
    const { world, session } = await ownedSession(null);
    expect(await run(world, session.write(newRecord(LIFE, 'a')))).toBe(true);
    expect(world.now()).toBe(0);
  });

  test('can simulate slow writes', async () => {
    const { world, session } = await ownedSession({ delayMs: 300, replyMs: 200 });
    let answer: boolean | null = null;
    const written = session.write(newRecord(LIFE, 'a')).then((value) => {
      answer = value;
    });
    world.advance(499);
    await Promise.resolve();
    expect(answer).toBeNull();
    world.advance(1);
    await written;
    expect(answer).toBe(true);
  });

  test('can simulate an outage', async () => {
    const { session } = await ownedSession({ lost: 'refused' });
    const refused = { reason: 'unreachable', outcome: 'undone' };
    await expect(session.write(newRecord(LIFE, 'a'))).rejects.toMatchObject(refused);
    const store = memoryStore({ fate: () => ({ lost: 'refused' }) });
    await expect(store.open('shop', new TestClock())).rejects.toMatchObject(refused);
  });

  test.each([
    ['reply', true],
    ['request', false],
  ] as const)('can simulate losing the %s of a write', async (lost, isStored) => {
    const { world, session } = await ownedSession({ lost });
    const record = newRecord(LIFE, 'a');
    const failed = expect(session.write(record)).rejects.toMatchObject(unknown);
    world.advance(1_000);
    await failed;
    expect(await storedTag(world, session)).toBe(isStored ? record.tag : null);
  });

  test('gives a large write more time', async () => {
    const { world, session } = await ownedSession({ delayMs: 5_900 });
    const large = session.write(newRecord(LIFE, 'a', { body: new Uint8Array(20 * 1_048_576) }));
    const small = expect(session.write(newRecord(LIFE, 'b'))).rejects.toMatchObject(unknown);
    world.advance(5_900);
    await small;
    expect(await large).toBe(true);
  });

  test('refuses writes beyond the queued-bytes limit, but no small write because of large ones', async () => {
    const { world, session } = await ownedSession(null);
    const body = new Uint8Array(33 * 1_048_576);
    const records = [
      newRecord(LIFE, 'a', { body }),
      newRecord(LIFE, 'b', { body }),
      newRecord(LIFE, 'c'),
    ];
    const outcomes = await run(
      world,
      Promise.allSettled(records.map((each) => session.write(each))),
    );
    expect(outcomes).toMatchObject([
      { value: true },
      { reason: { reason: 'overloaded' } },
      { value: true },
    ]);
  });

  test('returns the next due time after a given time', async () => {
    const { world, store, session } = await ownedSession(null);
    for (const due of [30, 10, 20])
      await run(world, session.write(newRecord(LIFE, `${due}`, { due })));
    expect([0, 10, 29, 30].map((after) => store.nextDue(after))).toEqual([10, 20, 30, null]);
  });

  test('stores a delayed write even if its node has stopped meanwhile', async () => {
    const { world, node, store, session } = await ownedSession({ delayMs: 5_000 });
    const record = newRecord(LIFE, 'a');
    void session.write(record);
    // The statement is sent only after the call of `write` has returned.
    await Promise.resolve();
    node.stop();
    world.advance(5_000);
    const other = await store.open('shop', world);
    expect(await storedTag(world, other)).toBe(record.tag);
  });

  test('can simulate a restart, in which statements in flight fail with an unknown outcome', async () => {
    const { world, store, session } = await ownedSession({ delayMs: 100 });
    const written = session.write(newRecord(LIFE, 'a'));
    store.restart();
    const lost = { reason: 'connection_lost', outcome: 'unknown' };
    await expect(written).rejects.toMatchObject(lost);
    expect(await storedTag(world, session)).toBeNull();
  });
});

test('the memory store does not change a body that it has returned when a later write replaces it, whatever their lengths', async () => {
  const { world, session } = await ownedSession(null);
  const name = { ...SHARD, key: 'a', life: LIFE };
  const written = [40, 39, 44, 400, 3].map((length) => new Array(length).fill(length % 256));
  const found: (Uint8Array | null)[] = [];
  for (const [at, bytes] of written.entries()) {
    const body = Uint8Array.from(bytes);
    await run(world, session.write(newRecord(LIFE, 'a', { was: at || null, tag: at + 1, body })));
    body.fill(0);
    found.push((await run(world, session.read({ ...name, was: null }))).body);
  }
  expect(found.map((body) => body && [...body])).toEqual(written);
});

test('two stores have different ids', async () => {
  const [one, two] = [await ownedSession(null), await ownedSession(null)];
  expect(one.session.id).not.toBe(two.session.id);
});
