import { expect, test, vi } from 'vitest';
import { systemPorts } from '../../src/api/config/cluster-ports.ts';
import type { Link, Network } from '../../src/ports.ts';
import { tcpNetwork } from '../../src/transport/tcp.ts';
import { tlsNetwork } from '../../src/transport/tls.ts';

const FLOOD_BYTES = 3 * 1_048_576;
const TURN_BYTES = 131_072;

/** Both ends of a link over real TCP. */
function linked(network: Network): Promise<{ dialled: Link; accepted: Link; close: () => void }> {
  return new Promise((resolve, reject) => {
    let dialled: Link | null = null;
    let accepted: Link | null = null;
    const check = () => {
      const close = () => listener.close(() => {});
      if (dialled && accepted) resolve({ dialled, accepted, close });
    };
    const listener = network.listen(
      { host: '127.0.0.1', port: 0 },
      {
        listening: (at) => {
          network.dial(at, (result) => {
            if (!result.ok) return reject(result.error);
            dialled = result.link;
            check();
          });
        },
        link: (link) => {
          accepted = link;
          check();
        },
        failed: reject,
      },
    );
  });
}

const silent = { drain: () => {}, closed: () => {} };

test.each([
  ['TCP', () => tcpNetwork(), false],
  ['TCP between members', () => tcpNetwork(), true],
  ['TLS', () => tlsNetwork({ kind: 'anonymous' }), false],
] as const)(
  'over %s, a sender that never pauses does not starve timers and other links',
  async (_, network, isKept) => {
    const { dialled, accepted, close } = await linked(network());
    if (isKept) accepted.keep();
    dialled.open({ ...silent, data: () => {} });
    // A member is in the middle of its session.
    dialled.write(new Uint8Array(isKept ? 1 : FLOOD_BYTES));
    // Before the first read, the system has received as much as it can hold.
    for (let turn = 0; turn < 20; turn += 1) await new Promise(setImmediate);
    let total = 0;
    let inTurn = 0;
    let mostInTurn = 0;
    const arrived = new Promise<void>((resolve) => {
      accepted.open({
        ...silent,
        data: (chunk) => {
          if (isKept && total === 0) dialled.write(new Uint8Array(FLOOD_BYTES - 1));
          total += chunk.length;
          inTurn += chunk.length;
          mostInTurn = Math.max(mostInTurn, inTurn);
          if (total === FLOOD_BYTES) resolve();
        },
      });
    });
    const nextTurn = () => {
      inTurn = 0;
      if (isKept) work(1);
      if (total < FLOOD_BYTES) setImmediate(nextTurn);
    };
    nextTurn();
    await arrived;
    expect(mostInTurn).toBeLessThanOrEqual(TURN_BYTES);
    accepted.destroy();
    dialled.destroy();
    close();
  },
);

/** Blocks the process, as real work does. */
function work(ms: number): void {
  const until = performance.now() + ms;
  while (performance.now() < until);
}

/**
 * The order in which three unauthenticated clients and a member are read, with a bar at the end of
 * each tick of the event loop.
 */
async function heardTogether(strangerMs: number, turnMs: number): Promise<string> {
  const network = tcpNetwork();
  const links = await Promise.all(['a', 'b', 'c', 'm'].map(() => linked(network)));
  links[3]?.accepted.keep();
  let heard = '';
  let nowMs = 0;
  for (const { accepted } of links) {
    accepted.open({
      ...silent,
      data: (chunk) => {
        heard += String.fromCharCode(...chunk);
        if (!heard.endsWith('m')) nowMs += strangerMs;
      },
    });
  }
  for (const [at, { dialled }] of links.entries())
    dialled.write(Buffer.from('abcm').subarray(at, at + 1));
  // All data has arrived after this time.
  work(5);
  // With the real clock, a read would seem long whenever the system suspends this process.
  nowMs = performance.now();
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
  await new Promise<void>((resolve) => {
    const nextTurn = () => {
      if (heard !== '') heard += '|';
      if (heard.includes('c')) return resolve();
      nowMs += turnMs;
      setImmediate(nextTurn);
    };
    nextTurn();
  });
  clock.mockRestore();
  for (const { dialled, accepted, close } of links) {
    dialled.destroy();
    accepted.destroy();
    close();
  }
  return heard;
}

test('links of members are read first, and then those of unauthenticated clients, one per tick', async () => {
  expect(await heardTogether(20, 0)).toMatch(/^m\|*a\|b\|c\|$/);
});

test('when ticks are long, several unauthenticated clients are read in one tick', async () => {
  expect(await heardTogether(0, 200)).toMatch(/^m\|?abc\|$/);
});

/**
 * The order in which members are read, with the time of each read and a bar for each timer in
 * between.
 */
async function membersTogether(
  network: () => Network,
  heardMs: readonly number[],
  meanwhile: (note: (mark: string) => void) => Promise<void> = async () => {},
): Promise<string> {
  const links = await Promise.all(heardMs.map(() => linked(network())));
  let heard = '';
  const isOver = Promise.all(
    links.map(({ accepted }, at) => {
      accepted.keep();
      return new Promise<void>((resolve) => {
        accepted.open({
          ...silent,
          data: () => {
            work(heardMs[at] ?? 0);
            heard += String(at);
            resolve();
          },
        });
      });
    }),
  );
  const ticks = setInterval(() => {
    if (heard !== '' && !heard.endsWith('|')) heard += '|';
  }, 1);
  for (const { dialled } of links) dialled.write(Uint8Array.of(1));
  // All data has arrived after this time.
  work(5);
  const isDone = meanwhile((mark) => {
    heard += mark;
  });
  await Promise.all([isOver, isDone]);
  clearInterval(ticks);
  for (const { dialled, accepted, close } of links) {
    dialled.destroy();
    accepted.destroy();
    close();
  }
  return heard;
}

test.each([
  ['TCP', () => tcpNetwork()],
  ['TLS', () => tlsNetwork({ kind: 'anonymous' })],
] as const)(
  'over %s, slow reads from members do not add up: timers run in between',
  async (_, network) => {
    const heard = await membersTogether(network, [10, 10, 10]);
    expect(heard.split('|').toSorted()).toEqual(['0', '1', '2']);
  },
);

test('outbound links share one read buffer, and a chunk whose handling is deferred is not overwritten', async () => {
  const links = await Promise.all([0, 1, 2].map(() => linked(tcpNetwork())));
  const heard: string[] = [];
  const buffers: unknown[] = [];
  let busyMs = 0;
  for (const { dialled } of links) {
    dialled.keep();
    const data = (chunk: Uint8Array) => {
      work(busyMs);
      heard.push(String.fromCharCode(...chunk));
      buffers.push(chunk.buffer);
    };
    dialled.open({ ...silent, data });
  }
  const say = async (...texts: string[]) => {
    heard.length = 0;
    for (const [at, text] of texts.entries()) links[at]?.accepted.write(Buffer.from(text));
    while (heard.length < texts.length) await new Promise(setImmediate);
    return heard.toSorted();
  };
  // After a slow tick, chunks are queued as copies.
  for (let tries = 0; tries < 100 && new Set(buffers.slice(-3)).size !== 1; tries += 1) {
    await say('1', '2', '3');
  }
  expect(new Set(buffers.slice(-3)).size).toBe(1);
  busyMs = 10;
  expect(await say('one', 'two', 'zzz')).toEqual(['one', 'two', 'zzz']);
  for (const { dialled, accepted, close } of links) {
    dialled.destroy();
    accepted.destroy();
    close();
  }
});

test('timeouts are evaluated only after the queued reads of members', async () => {
  const { clock } = systemPorts();
  const heard = await membersTogether(
    () => tcpNetwork(),
    [10, 10, 10, 10, 10],
    (note) => new Promise((resolve) => clock.afterPoll(() => resolve(note('judged')))),
  );
  expect(heard).toMatch(/^[0-4|]+judged$/);
});

test('an unauthenticated link reports its close, even if both ends close while its read is queued', async () => {
  const links = await Promise.all(Array.from({ length: 8 }, () => linked(tcpNetwork())));
  const closed: number[] = [];
  for (const [index, { accepted }] of links.entries()) {
    accepted.open({ ...silent, data: () => work(5), closed: () => void closed.push(index) });
  }
  const turns = async (count: number) => {
    for (let turn = 0; turn < count; turn += 1) await new Promise(setImmediate);
  };
  for (const { dialled } of links) dialled.write(Uint8Array.of(1));
  await turns(2);
  for (const { dialled } of links) dialled.destroy();
  // Some clients have been read, and all have closed.
  await turns(2);
  for (const { accepted } of links) accepted.destroy();
  await expect.poll(() => [...closed].sort()).toEqual([0, 1, 2, 3, 4, 5, 6, 7]);
  for (const { close } of links) close();
});
