import { describe, expect, onTestFinished, test } from 'vitest';
import { LIMITS } from '../../../src/limits.ts';
import { ChildNode } from '../../support/child-node.ts';
import { freePort } from '../../support/free-port.ts';
import { Insider } from '../../support/insider.ts';
import type { EventOf } from '../../support/journal.ts';
import { waitForMesh } from '../../support/mesh.ts';
import { PacedProxy } from '../../support/paced-proxy.ts';
import { WatchedMesh } from '../../support/watched-mesh.ts';
import { atMost, exactly, fullTest, p99, speedGoal } from './figures.ts';

const ROUND_TRIPS = 500;
/** The 99th percentile of a few samples is noise. */
const MANY_TRIPS = 2_500;
const ROUNDS = 25;
const MOST = 1.2;
/**
 * The greatest number of measurement series. Other programs on the host can only add to a time, so
 * the best series counts.
 */
const LOOKS = 3;
const MEBIBYTE = 1_048_576;
/** Buffers of sockets and of the garbage collector, independent of the queue. */
const SLACK_MIB = 1;
/** A request about this unknown node gets an answer of the same size. */
const QUESTION = {
  type: 'contactAsked',
  id: `nobody@${Array(4).fill('a'.repeat(60)).join('.')}:4369`,
  uid: '00'.repeat(16),
} as const;
/** Requests every 5 ms: enough to fill the kernel buffers of a connection soon. */
const QUESTIONS = 50;
const FLOOD_MS = 300;
const ASK_INTERVAL_MS = 5;
const READ_BYTES = 1_024;
const READ_INTERVAL_MS = 1_000;
const SAMPLE_INTERVAL_MS = 50;

interface Asking {
  /** The node has closed the session, or the member has left. */
  readonly closed: Promise<EventOf<'session.closed'>>;
  readonly leave: () => void;
}

/** A member that sends requests nonstop; a slow one reads the answers as over a very bad link. */
async function askingMember(mesh: WatchedMesh, isSlow: boolean): Promise<Asking> {
  const member = await Insider.join(mesh.victim.port);
  const { socket } = member.stranger;
  if (isSlow) socket.pause();
  const timers = [
    setInterval(() => isSlow && socket.read(READ_BYTES), READ_INTERVAL_MS),
    setInterval(() => {
      if (!member.stranger.isClosed) member.tell(...Array(QUESTIONS).fill(QUESTION));
    }, ASK_INTERVAL_MS),
  ];
  const leave = () => {
    for (const timer of timers) clearInterval(timer);
    member.stranger.leave();
  };
  onTestFinished(leave);
  const { uid } = member.self;
  const where = (event: EventOf<'session.closed'>) => event.uid === uid;
  const closed = mesh.victim.journal.waitForEvent('session.closed', 40_000, { where });
  return { closed, leave };
}

function lowerQuartile(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 2] ?? Number.NaN;
}

/** The most that the node's heap has held, after collections, until then. */
async function mostHeapBytes(mesh: WatchedMesh, until: Promise<unknown>): Promise<number> {
  let isOver = false;
  const over = until.finally(() => {
    isOver = true;
  });
  let most = 0;
  do {
    most = Math.max(most, (await mesh.victim.memory()).heapBytes);
    // Garbage collections are expensive, so the node needs time to work between them.
    await Promise.race([over, new Promise((resolve) => setTimeout(resolve, SAMPLE_INTERVAL_MS))]);
  } while (!isOver);
  await over;
  return most;
}

describe('a member that does not read its answers', () => {
  // The heartbeat timeout is longer than the tests, so that it is the full queue that ends the
  // session.
  const start = () => WatchedMesh.start(onTestFinished, { heartbeatMissThreshold: 300 });

  test('is disconnected before it costs the node more memory than its bounded send queue, and no other node goes down', {
    timeout: 90_000,
  }, async () => {
    const mesh = await start();
    const [peer] = mesh.others;
    const brisk = await askingMember(mesh, false);
    const usual = await mostHeapBytes(mesh, peer.roundTrips(mesh.victim.id, ROUND_TRIPS));
    brisk.leave();
    const slow = await askingMember(mesh, true);
    const most = await mostHeapBytes(mesh, slow.closed);
    expect((await slow.closed).cause).toBe('stalled');
    atMost(
      'slow receiver: memory of the sender above that for a brisk one, queue of 256 KiB',
      LIMITS.maxControlQueueBytes / MEBIBYTE + SLACK_MIB,
      (most - usual) / MEBIBYTE,
      'MiB',
    );
    const downs = mesh.nodes.flatMap(({ journal }) => journal.downs());
    const wrong = downs.filter(({ nodeId }) => nodeId.startsWith('n'));
    exactly('slow receiver: nodeDown of anybody else', 0, wrong.length);
  });

  // Times of single round trips mean little while other tests run beside this one.
  fullTest('does not delay the round trips to other nodes', { timeout: 480_000 }, async () => {
    const port = await freePort();
    const proxy = await PacedProxy.open(port);
    const settings = { heartbeatIntervalMs: 1_000, heartbeatMissThreshold: 30 };
    const slow = await ChildNode.start({
      ...{ nodeName: 'slow', port, advertisePort: proxy.port, ...settings },
    });
    const here = await ChildNode.start({ nodeName: 'here', seeds: [slow.id], ...settings });
    const other = await ChildNode.start({ nodeName: 'other', seeds: [here.id], ...settings });
    await waitForMesh([slow, here, other], 10_000);
    /** Skips the first round trips after heavy traffic, when the garbage collector is busy. */
    const settled = async () => {
      await here.roundTrips(other.id, MANY_TRIPS);
      return here.roundTrips(other.id, MANY_TRIPS);
    };
    await settled();
    await here.stress('flood', slow.id, 0, 1);
    /** Round trips beside a full queue, as a multiple of those without. */
    const slowdown = async () => {
      // Each round measures both, so that a short disturbance of the machine affects both.
      const [before, beside]: [number[], number[]] = [[], []];
      for (let round = 0; round < ROUNDS; round += 1) {
        before.push(p99(await settled()));
        proxy.bytesPerSecond = READ_BYTES;
        const flood = () => here.stress<{ sent: number }>('flood', slow.id, 60_000, FLOOD_MS);
        // The kernel buffers hold megabytes, too, so wait until no more data moves.
        while ((await flood()).sent > 0);
        const isFull = () => here.stress<boolean>('isBusy', slow.id);
        beside.push(p99(await settled()));
        expect(await isFull()).toBe(true);
        proxy.bytesPerSecond = Number.POSITIVE_INFINITY;
        await here.stress('untilCalm', slow.id);
      }
      return lowerQuartile(beside) / lowerQuartile(before);
    };
    let least = await slowdown();
    for (let look = 1; look < LOOKS && least > MOST; look += 1) {
      least = Math.min(least, await slowdown());
    }
    speedGoal(
      'slow receiver, 16 MiB wait for it, some time after the flood: round trips of others, p99, against those without',
      MOST,
      least,
      'times as long',
    );
  });
});
