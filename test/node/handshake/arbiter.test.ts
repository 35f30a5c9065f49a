import { describe, expect, it } from 'vitest';
import { NodeId } from '../../../src/membership/node-id.ts';
import { Arbiter, type Contender } from '../../../src/node/handshake/arbiter.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';

const SMALL = NodeId.parse('a@10.0.0.1:4369');
const LARGE = NodeId.parse('b@10.0.0.2:4369');

function contest(self: NodeId) {
  const clock = new TestClock();
  const arbiter = new Arbiter(self, clock, 1_000);
  const peer = self === SMALL ? LARGE : SMALL;
  const calls: string[] = [];
  const contender = (name: string, role: Contender['role']): Contender => ({
    role,
    go: () => calls.push(`${name} goes`),
    lost: () => calls.push(`${name} lost`),
    expired: () => calls.push(`${name} expired`),
  });
  const enter = (name: string, role: Contender['role']) => {
    const entered = contender(name, role);
    arbiter.enter(peer, entered);
    return entered;
  };
  const leave = (left: Contender, won: boolean) => arbiter.leave(peer, left, won);
  return { clock, arbiter, calls, enter, leave };
}

describe('the arbiter between concurrent handshakes with one peer', () => {
  it.each(['dial', 'accept'] as const)('lets a single %s handshake proceed immediately', (role) => {
    const { calls, enter } = contest(SMALL);
    enter('it', role);
    expect(calls).toEqual(['it goes']);
  });

  it('on the node with the smaller id holds an inbound handshake while its own dial is under way', () => {
    const { calls, enter, leave } = contest(SMALL);
    const dial = enter('dial', 'dial');
    enter('accept', 'accept');
    expect(calls).toEqual(['dial goes']);
    leave(dial, true);
    expect(calls).toEqual(['dial goes', 'accept lost']);
  });

  it('on the node with the smaller id lets the inbound handshake proceed when its own dial fails', () => {
    const { calls, enter, leave } = contest(SMALL);
    const dial = enter('dial', 'dial');
    enter('accept', 'accept');
    leave(dial, false);
    expect(calls).toEqual(['dial goes', 'accept goes']);
  });

  it('on the node with the larger id lets an inbound handshake proceed alongside its own dial', () => {
    const { calls, enter } = contest(LARGE);
    enter('dial', 'dial');
    enter('accept', 'accept');
    expect(calls).toEqual(['dial goes', 'accept goes']);
  });

  it.each([SMALL, LARGE])(
    'on the node %s holds a dial while an inbound handshake is under way',
    (self) => {
      const { calls, enter, leave } = contest(self);
      const accept = enter('accept', 'accept');
      enter('dial', 'dial');
      expect(calls).toEqual(['accept goes']);
      leave(accept, true);
      expect(calls).toEqual(['accept goes', 'dial lost']);
    },
  );

  it('lets only one inbound handshake proceed at a time', () => {
    const { calls, enter, leave } = contest(LARGE);
    const first = enter('first', 'accept');
    enter('second', 'accept');
    enter('third', 'accept');
    leave(first, false);
    expect(calls).toEqual(['first goes', 'second goes']);
  });

  it('lets an authenticated inbound handshake displace an unfinished dial after the waiting limit', () => {
    const { clock, calls, enter, leave } = contest(SMALL);
    const dial = enter('dial', 'dial');
    enter('accept', 'accept');
    clock.advance(999);
    expect(calls).toEqual(['dial goes']);
    clock.advance(1);
    expect(calls).toEqual(['dial goes', 'dial expired', 'accept goes']);
    leave(dial, false);
    expect(calls).toEqual(['dial goes', 'dial expired', 'accept goes']);
  });

  it('expires held handshakes after the waiting limit', () => {
    const { clock, calls, enter } = contest(SMALL);
    enter('accept', 'accept');
    enter('accept', 'accept');
    enter('dial', 'dial');
    clock.advance(1_000);
    expect(calls).toEqual(['accept goes', 'accept expired', 'dial expired']);
    expect(clock.pending).toBe(0);
  });

  it('forgets a handshake that ends while waiting, and its timer', () => {
    const { clock, calls, enter, leave } = contest(SMALL);
    const dial = enter('dial', 'dial');
    const accept = enter('accept', 'accept');
    leave(accept, false);
    leave(dial, true);
    clock.advance(5_000);
    expect(calls).toEqual(['dial goes']);
    expect(clock.pending).toBe(0);
  });

  it("does not let this node's waiting second dial proceed when its first dial is aborted as too slow in favor of an inbound handshake", () => {
    const { clock, calls, enter, leave } = contest(SMALL);
    const slow = enter('slow dial', 'dial');
    slow.expired = () => leave(slow, false);
    const accept = enter('accept', 'accept');
    clock.advance(500);
    enter('second dial', 'dial');
    clock.advance(500);
    leave(accept, true);
    expect(calls).toEqual(['slow dial goes', 'accept goes', 'second dial lost']);
  });

  it('treats each peer independently', () => {
    const { arbiter, calls, enter } = contest(SMALL);
    enter('dial', 'dial');
    const other = NodeId.parse('c@10.0.0.3:4369');
    arbiter.enter(other, {
      role: 'accept',
      go: () => calls.push('other goes'),
      lost: () => {},
      expired: () => {},
    });
    expect(calls).toEqual(['dial goes', 'other goes']);
  });

  it('ignores the end of an unknown handshake', () => {
    const { calls, enter, leave } = contest(SMALL);
    leave(enter('dial', 'dial'), true);
    leave({ role: 'accept', go: () => {}, lost: () => {}, expired: () => {} }, true);
    expect(calls).toEqual(['dial goes']);
  });
});
