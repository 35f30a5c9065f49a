import { describe, expect, it } from 'vitest';
import { LIMITS } from '../../../src/limits.ts';
import { AcceptLimiter, type HandshakeSlot } from '../../../src/node/handshake/accept-limiter.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';

const ROOMY = {
  ...LIMITS,
  maxPendingHandshakes: 100,
  maxPendingPerAddress: 100,
  acceptsPerSecond: 10,
  acceptBurst: 100,
  maxFailuresPerAddress: 100,
  failuresForgivenPerSecond: 1,
  yieldAfterMs: 500,
};

function gate(limits: Partial<typeof ROOMY>) {
  const clock = new TestClock();
  const all = new AcceptLimiter(clock, { ...ROOMY, ...limits });
  const admitted = (host: string, times: number) =>
    Array.from({ length: times }, () => all.admit(host)).filter((place) => place !== null);
  /** This many failed handshakes, one after the other. */
  const failed = (host: string, times: number) => {
    for (let failure = 0; failure < times; failure += 1) leave(all.admit(host));
  };
  const leave = (place: HandshakeSlot | null | undefined) => {
    if (place) all.leave(place);
  };
  const proven = (host: string) => {
    const place = all.admit(host);
    if (place) all.proven(place);
    leave(place);
  };
  /** Yields its slot when asked to, and records it. */
  const yielding = (place: HandshakeSlot | undefined): { readonly hasYielded: boolean } => {
    const seen = { hasYielded: false };
    if (place) {
      place.yields = () => {
        seen.hasYielded = true;
        leave(place);
      };
    }
    return seen;
  };
  return { clock, all, admitted, failed, leave, proven, yielding };
}

describe('the limiter for inbound handshakes', () => {
  it.each([
    ['fail', 50],
    ['succeed', 100],
  ])(
    'under a flood from new addresses whose handshakes %s, admits %i in ten seconds',
    (outcome, count) => {
      const { clock, all, admitted, leave } = gate({ acceptsPerSecond: 10 });
      let address = 0;
      const knock = () => {
        address += 1;
        const places = admitted(`host${address}`, 1);
        for (const place of places) {
          if (outcome === 'succeed') all.proven(place);
          leave(place);
        }
        return places.length;
      };
      for (let burst = 0; burst < 100; burst += 1) knock();
      let total = 0;
      for (let step = 0; step < 400; step += 1) {
        clock.advance(25);
        total += knock();
      }
      expect(total).toBe(count);
    },
  );

  it('limits the pending handshakes of all addresses together', () => {
    const { all, admitted, leave } = gate({ maxPendingHandshakes: 3 });
    const places = ['x', 'y', 'z', 'w'].flatMap((host) => admitted(host, 1));
    expect(places).toHaveLength(3);
    leave(places[0]);
    expect(all.admit('w')).not.toBeNull();
    expect(all.admit('v')).toBeNull();
  });

  it('limits the pending handshakes of one address, without affecting others', () => {
    const { all, admitted, leave } = gate({ maxPendingPerAddress: 2 });
    const places = admitted('x', 5);
    expect(places).toHaveLength(2);
    expect(admitted('y', 5)).toHaveLength(2);
    leave(places[0]);
    expect(all.admit('x')).not.toBeNull();
  });

  it('releases a slot once, however often it is returned', () => {
    const { all, admitted, leave } = gate({ maxPendingPerAddress: 2 });
    const [first] = admitted('x', 2);
    leave(first);
    leave(first);
    expect(all.admit('x')).not.toBeNull();
    expect(all.admit('x')).toBeNull();
  });

  it('admits a burst, then a fixed rate per second', () => {
    const { clock, admitted, proven } = gate({ acceptBurst: 6 });
    proven('x');
    expect(admitted('x', 20)).toHaveLength(5);
    clock.advance(99);
    expect(admitted('x', 1)).toHaveLength(0);
    clock.advance(2);
    expect(admitted('x', 5)).toHaveLength(1);
    clock.advance(300);
    expect(admitted('x', 5)).toHaveLength(3);
  });

  it('admits no more than `acceptBurst` at once, even after a long idle time', () => {
    const { all, clock, admitted } = gate({ acceptBurst: 5 });
    all.met('x');
    clock.advance(3_600_000);
    expect(admitted('x', 20)).toHaveLength(5);
  });

  it('does not charge refused connections to the rate limit', () => {
    const { all, admitted } = gate({ maxPendingPerAddress: 1, acceptBurst: 4 });
    expect(admitted('x', 50)).toHaveLength(1);
    expect(all.admit('y')).not.toBeNull();
  });
});

describe('an address whose handshakes fail', () => {
  it('is blocked until its failures have expired, while other addresses are not', () => {
    const { clock, admitted, failed } = gate({
      maxFailuresPerAddress: 3,
      failuresForgivenPerSecond: 2,
    });
    failed('x', 10);
    expect(admitted('x', 5)).toHaveLength(0);
    expect(admitted('y', 5)).toHaveLength(5);
    clock.advance(499);
    expect(admitted('x', 5)).toHaveLength(0);
    clock.advance(2);
    expect(admitted('x', 5)).toHaveLength(1);
  });

  it('may have one pending handshake fewer for each failure', () => {
    const { admitted, failed } = gate({ maxFailuresPerAddress: 5 });
    failed('x', 2);
    expect(admitted('x', 9)).toHaveLength(3);
  });

  it('is treated like any other once all failures are forgiven', () => {
    const { clock, admitted, failed } = gate({ maxFailuresPerAddress: 3 });
    failed('x', 3);
    clock.advance(3_000);
    expect(admitted('x', 9)).toHaveLength(9);
  });

  it('is cleared by a successful authentication', () => {
    const { admitted, failed, proven } = gate({ maxFailuresPerAddress: 3 });
    failed('x', 2);
    proven('x');
    expect(admitted('x', 9)).toHaveLength(9);
  });

  it('is not blocked when a member has authenticated from there', () => {
    const { admitted, failed, proven } = gate({ maxFailuresPerAddress: 3 });
    proven('x');
    failed('x', 10);
    expect(admitted('x', 9)).toHaveLength(9);
  });

  it('cannot use the last half of the burst allowance, which is reserved for addresses without failures', () => {
    const { admitted, failed, proven } = gate({ acceptBurst: 20 });
    proven('known');
    failed('x', 1);
    failed('known', 1);
    expect(admitted('x', 20)).toHaveLength(7);
    expect(admitted('known', 20)).toHaveLength(0);
    expect(admitted('new', 20)).toHaveLength(5);
  });

  it('cannot use up the allowance that is reserved for known members, even by changing its address', () => {
    const { all, admitted } = gate({ acceptBurst: 20 });
    all.met('member');
    const strangers = Array.from({ length: 50 }, (_, n) => admitted(`x${n}`, 1)).flat();
    expect(strangers).toHaveLength(15);
    expect(admitted('member', 20)).toHaveLength(5);
  });

  it('blocks its whole /64 network if it is IPv6', () => {
    const { admitted, failed } = gate({ maxFailuresPerAddress: 1 });
    failed('2001:db8::1', 1);
    expect(admitted('2001:db8::2', 1)).toHaveLength(0);
    expect(admitted('2001:db8:0:0:ffff::2', 1)).toHaveLength(0);
    expect(admitted('2001:db8:0:1::1', 1)).toHaveLength(1);
    expect(admitted('::1', 1)).toHaveLength(1);
  });

  it('shares its limit of pending handshakes with its network if it is IPv6', () => {
    const { admitted } = gate({ maxPendingPerAddress: 2 });
    const hosts = ['2001:db8::1', '2001:db8::2', '2001:db8::3'];
    expect(hosts.flatMap((host) => admitted(host, 1))).toHaveLength(2);
  });
});

describe('when the limit on pending inbound handshakes is reached', () => {
  const FULL = { maxPendingHandshakes: 2 };

  it('the oldest handshake is evicted, but not before its grace period has passed', () => {
    const { clock, all, admitted, yielding } = gate(FULL);
    const [old] = admitted('x', 1);
    const oldest = yielding(old);
    clock.advance(1);
    const [young] = admitted('x', 1);
    const youngest = yielding(young);
    clock.advance(498);
    expect(all.admit('y')).toBeNull();
    clock.advance(1);
    expect(all.admit('y')).not.toBeNull();
    expect([oldest.hasYielded, youngest.hasYielded]).toEqual([true, false]);
  });

  it('for one address, a new handshake evicts an older one of that same address', () => {
    const { clock, all, admitted, yielding } = gate({ maxPendingPerAddress: 1 });
    const [other] = admitted('x', 1);
    const [own] = admitted('y', 1);
    const seen = [yielding(other), yielding(own)];
    clock.advance(500);
    expect(all.admit('y')).not.toBeNull();
    expect(seen.map(({ hasYielded }) => hasYielded)).toEqual([false, true]);
  });

  it('a peer that has proven the secret keeps its slot', () => {
    const { clock, all, admitted, yielding } = gate(FULL);
    const seen = admitted('x', 2).map((place) => {
      all.proven(place);
      return yielding(place);
    });
    clock.advance(10_000);
    expect(all.admit('y')).toBeNull();
    expect(seen.map(({ hasYielded }) => hasYielded)).toEqual([false, false]);
  });
});
