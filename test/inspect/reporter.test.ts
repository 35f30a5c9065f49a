import { describe, expect, it } from 'vitest';
import type { ClusterEvent } from '../../src/inspect/events.ts';
import { Reporter, ReportLimiter } from '../../src/inspect/reporter.ts';
import { NodeId } from '../../src/membership/node-id.ts';
import { TestClock } from '../../src/testing/clock/clock.ts';

const B = NodeId.parse('b@10.0.0.2:4369');

function reporter() {
  const clock = new TestClock();
  const events: ClusterEvent[] = [];
  const all = new Reporter(clock, 10_000, (event) => events.push(event));
  const intruder = (port: number, reason: 'auth' | 'protocol' = 'auth') =>
    all.refused('inbound', {
      reason,
      address: `10.0.0.9:${port}`,
      nodeId: null,
      detail: 'the proof is wrong',
    });
  return { clock, events, all, intruder };
}

describe('events for refused handshakes', () => {
  it('come once per reason, host and interval, and count the suppressed ones', () => {
    const { clock, events, intruder } = reporter();
    for (const port of [1, 2, 3]) intruder(port);
    intruder(4, 'protocol');
    expect(events).toMatchObject([
      { type: 'peer.refused', direction: 'inbound', address: '10.0.0.9:1', suppressed: 0 },
      { reason: 'protocol', suppressed: 0 },
    ]);
    clock.advance(10_000);
    intruder(5);
    expect(events.at(-1)).toMatchObject({ reason: 'auth', address: '10.0.0.9:5', suppressed: 2 });
  });

  it('are emitted separately for different node ids of one host, but only eight when that host claims a thousand ids at once', () => {
    const { events, all } = reporter();
    const refuse = (nodeId: string) =>
      all.refused('inbound', { reason: 'auth', address: '10.0.0.9:1', nodeId, detail: 'wrong' });
    for (const id of ['x@h:1', 'y@h:1', 'x@h:1', 'y@h:1']) refuse(id);
    expect(events).toMatchObject([{ nodeId: 'x@h:1' }, { nodeId: 'y@h:1' }]);
    for (let port = 1; port <= 1_000; port += 1) refuse(`z@h:${port}`);
    expect(events).toHaveLength(8);
  });

  it('include one `link.reset` per interval for connections that were reset before any data, with a count of the others', () => {
    const { clock, events, all } = reporter();
    for (const host of ['10.0.0.8', '10.0.0.9', '10.0.0.10']) all.linkReset(host);
    expect(events).toEqual([{ type: 'link.reset', host: '10.0.0.8', suppressed: 0 }]);
    clock.advance(10_000);
    all.linkReset('10.0.0.8');
    expect(events.at(-1)).toMatchObject({ suppressed: 2 });
  });

  it('distinguish outbound addresses by their port', () => {
    const { events, all } = reporter();
    for (const port of [1, 2]) {
      all.dialFailed(`10.0.0.9:${port}`, {
        failure: 'wrong_peer',
        detail: 'refused',
        peer: B,
      });
    }
    expect(events).toHaveLength(2);
    expect(events[0]).toMatchObject({ direction: 'outbound', reason: 'wrong_peer', nodeId: B });
  });

  it.each(['timeout', 'refused', 'unreachable', 'busy', 'leaving', 'stale', 'self'] as const)(
    'are not emitted for a dial that failed with %s',
    (failure) => {
      const { events, all } = reporter();
      all.dialFailed('10.0.0.9:1', { failure, detail: '', peer: null });
      expect(events).toEqual([]);
    },
  );
});

describe('events for seeds, name conflicts and addresses', () => {
  it('distinguish a seed that is this node from one that fails', () => {
    const { events, all } = reporter();
    all.seedFailed('s:1', 'self');
    all.seedFailed('s:1', 'timeout');
    expect(events).toEqual([
      { type: 'seed.self', seed: 's:1' },
      { type: 'seed.unreachable', seed: 's:1', failure: 'timeout' },
    ]);
  });

  it('report a name conflict and an unreachable address only once per interval', () => {
    const { events, all } = reporter();
    for (let time = 0; time < 3; time += 1) {
      all.nameConflict(B, '10.0.0.9:1');
      all.addressUnreachable(B, '10.0.0.2:4369', '10.0.0.9:1', 'timeout');
    }
    expect(events.map(({ type }) => type)).toEqual(['name.conflict', 'address.unreachable']);
  });
});

describe('the rate limiter for reports', () => {
  it('remembers at most 256 keys, and evicts the oldest', () => {
    const clock = new TestClock();
    const limiter = new ReportLimiter(clock, 1_000);
    for (let kind = 0; kind < 257; kind += 1) expect(limiter.admit(`kind ${kind}`)).toBe(0);
    expect(limiter.admit('kind 256')).toBeNull();
    // The limiter has forgotten this key, so it reports the event again.
    expect(limiter.admit('kind 0')).toBe(0);
  });
});

it('`letter.dead` is emitted once per interval for each reason and sending node, however many actors are affected', () => {
  const { clock, events, all } = reporter();
  const letter = (number: number, from = B) =>
    all.deadLetter({
      ...{ target: `a@10.0.0.1:4369/01234567/${number}`, from, reason: 'no_actor' },
      ...{ message: 'x', count: 1 },
    });
  for (let number = 0; number < 1_000; number += 1) letter(number);
  letter(5, NodeId.parse('c@10.0.0.3:4369'));
  expect(events).toMatchObject([
    { type: 'letter.dead', target: 'a@10.0.0.1:4369/01234567/0', from: B, suppressed: 0 },
    { type: 'letter.dead', from: 'c@10.0.0.3:4369', suppressed: 0 },
  ]);
  clock.advance(10_000);
  letter(7);
  expect(events.at(-1)).toMatchObject({ suppressed: 999 });
});

it('in a flood of exceptions, few stacks are read, but all exceptions are counted', () => {
  let [nowMs, reads] = [0, 0];
  const events: unknown[] = [];
  const reporter = new Reporter({ now: () => nowMs } as never, 1_000, (event) =>
    events.push(event),
  );
  const error = Object.defineProperty({}, 'stack', { get: () => `${reads++}` });
  const report = () => reporter.actorThrew('mailer', 1, { error, message: 1, isSent: true });
  for (let count = 0; count < 1_000; count += 1) report();
  expect(reads).toBe(111);
  nowMs = 1_000;
  report();
  expect(events).toMatchObject([{ suppressed: 0 }, { suppressed: 999 }]);
});
