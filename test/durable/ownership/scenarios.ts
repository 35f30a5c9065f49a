/** Scenarios for one injected bug each. They return the violated invariant, or null. */
import type { StatementFate } from '../../../src/durable/store/memory/memory-session.ts';
import { type HolderOptions, KIND, type LeaseHolder, LeaseHolders } from './lease-holders.ts';

const AWAY: StatementFate = { lost: 'request' };
const KEY = 'k';
/** Less than the timeout of a statement. */
export const LATE_WRITE_MS = 900;

async function threeNodes(options: HolderOptions): Promise<LeaseHolders> {
  const world = new LeaseHolders(options);
  for (const name of 'abc') await world.add(name);
  if (!(await world.run(10_000, () => world.isEven())))
    throw new Error('the cluster did not start');
  await world.run(2_500);
  return world;
}

/** A way of separating the old owner from the rest of the cluster. */
export type Parting = (world: LeaseHolders, owner: LeaseHolder) => Promise<void>;

/** The owner reaches neither nodes nor store, and still gets requests. */
export const alone: Parting = async (world, owner) => {
  owner.fate = () => AWAY;
  world.cut(owner);
};

/** Like `alone`, and the owner's wall clock is also set back. */
export const aloneInThePast: Parting = async (world, owner) => {
  await alone(world, owner);
  owner.clock.jumpWall(-10_000);
};

/** Like `alone`, right after a lease renewal whose reply came late. */
export const aloneAfterLateReply: Parting = async (world, owner) => {
  owner.fate = (statement) => (statement === 'renew' ? { replyMs: 990 } : null);
  const { renewedAtMs } = owner;
  await world.run(2_500, () => owner.renewedAtMs > renewedAtMs + 1_200);
  await alone(world, owner);
};

/** The owner's host is paused until the other nodes have taken its shards. */
export const paused: Parting = async (world, owner) => {
  world.freeze(owner);
};

/**
 * Another node takes a shard and stores a write. The old owner must not answer from older state.
 */
export async function takenOver(part: Parting, options: HolderOptions): Promise<string | null> {
  const world = await threeNodes(options);
  const [owner, other] = world.running;
  const shard = owner?.mine()[0];
  if (!owner || !other || shard === undefined) throw new Error('no owner');
  const add = async (from: LeaseHolder, number: number) => {
    let isDone = false;
    const ask = async () => {
      const answer = await world.ask(from, { key: KEY, shard, add: number });
      isDone = answer?.type === 'done';
    };
    while (!isDone) {
      void ask();
      await world.run(3, () => isDone);
    }
  };
  await add(owner, 1);
  await part(world, owner);
  const isTaken = () => ![null, owner.name].includes(other.ownership.ownerOf(KIND, shard).node);
  await world.run(10_000, isTaken);
  await add(other, 2);
  world.thaw(owner);
  let found: string | null = null;
  void world.ask(owner, { key: KEY, shard, add: null }).then((answer) => {
    if (answer?.type === 'done' && answer.list.length < 2) found = 'an answer from old state';
  });
  await world.run(3_000);
  return found;
}

/**
 * The last write of the old owner begins before another node takes the shard, and is stored after
 * that node has read the record. The new owner must not answer from what it has read.
 */
export async function overtaken(options: HolderOptions): Promise<string | null> {
  const world = await threeNodes(options);
  const [owner, other] = world.running;
  const shard = owner?.mine()[0];
  if (!owner || !other || shard === undefined) throw new Error('no owner');
  const answerTo = async (from: LeaseHolder, add: number | null) => {
    const answer = await world.ask(from, { key: KEY, shard, add });
    return answer?.type === 'done' ? answer.list.map(([number]) => number) : null;
  };
  let stored: readonly number[] = [];
  const write = async (number: number): Promise<void> => {
    stored = (await answerTo(owner, number)) ?? stored;
    if (stored.includes(number)) await write(number + 1);
  };
  void write(1);
  await world.run(100);
  // Its renewals get lost, and each write takes most of its timeout.
  owner.fate = (statement) => (statement === 'write' ? { delayMs: LATE_WRITE_MS } : AWAY);
  world.cut(owner);
  const isTaken = () => ![null, owner.name].includes(other.ownership.ownerOf(KIND, shard).node);
  if (!(await world.run(10_000, isTaken))) throw new Error('nobody took the shard');
  const before = stored.length;
  let read: readonly number[] | null = null;
  const readAgain = async () => {
    read = null;
    while (read === null) read = await answerTo(other, null);
  };
  void readAgain();
  await world.run(LATE_WRITE_MS);
  if (stored.length === before) throw new Error('no write was under way');
  const promised = stored;
  void readAgain();
  await world.run(LATE_WRITE_MS, () => read !== null);
  return promised.every((number) => read?.includes(number)) ? null : 'an answer from old state';
}

/** A disturbance of the store must not end a live lease. */
export async function disturbed(
  disturb: (world: LeaseHolders) => Promise<void>,
  options: HolderOptions,
): Promise<string | null> {
  const world = await threeNodes(options);
  const lives = () => world.running.map(({ ownership }) => ownership.leaseId).join();
  const before = lives();
  await disturb(world);
  await world.run(5_000);
  return lives() === before ? null : 'a life was ended that goes on';
}

/** All nodes lose the store, and come back one after the other. */
export async function outage(world: LeaseHolders): Promise<void> {
  for (const node of world.running) node.fate = () => AWAY;
  await world.run(7_000);
  for (const node of world.running) {
    node.fate = null;
    await world.run(1_500);
  }
}

export async function jumpingDate(world: LeaseHolders): Promise<void> {
  world.clock.jumpWall(3_600_000);
}
