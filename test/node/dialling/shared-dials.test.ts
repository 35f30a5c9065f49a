import { beforeEach, describe, expect, it } from 'vitest';
import { NodeId } from '../../../src/membership/node-id.ts';
import type { BaseParts } from '../../../src/node/charts/base-parts.ts';
import { SharedDials } from '../../../src/node/dialling/shared-dials.ts';
import type { DialRequest, DialResult } from '../../../src/node/handshake/dialer.ts';
import type { Session } from '../../../src/node/session/session.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';
import { givenParts } from '../given-parts.ts';

const B = NodeId.parse('b@10.0.0.2:4369');
const BY_PEER = request(B);
const BY_SEED = request('');

function request(expectedPeer: string, dialled = '10.0.0.2:4369'): DialRequest {
  return { endpoint: { host: '10.0.0.2', port: 4369 }, expectedPeer, dialled, purpose: 'join' };
}

let clock: TestClock;
let dials: { request: DialRequest; end: (result: DialResult) => void; isAborted: boolean }[];
let connected: NodeId | null;
let shared: SharedDials;
let heard: (readonly [string, DialResult])[];

beforeEach(() => {
  clock = new TestClock();
  [dials, heard, connected] = [[], [], null];
  const sessions = {
    with: (id: NodeId) => (id === connected ? ({ peerId: id } as Session) : undefined),
  };
  const parts = givenParts<BaseParts>({ clock: clock.node(), sessions });
  shared = new SharedDials({
    ...parts,
    dial: (wanted, end) => {
      const dial = { request: wanted, end, isAborted: false };
      dials.push(dial);
      return () => {
        dial.isAborted = true;
      };
    },
  });
});

const dial = (wanted: DialRequest, name: string) =>
  shared.dial(wanted, (result) => heard.push([name, result]));

const met: DialResult = { ok: true, peer: B };
const failure = (reason: 'refused' | 'wrong_peer'): DialResult => ({
  ok: false,
  failure: reason,
  detail: '',
  peer: null,
});

describe('two dials of one address', () => {
  it('share one connection, and both callers learn which node answered', () => {
    dial(BY_PEER, 'peer');
    dial(BY_SEED, 'seed');
    expect(dials).toHaveLength(1);
    dials[0]?.end(met);
    clock.advance(0);
    expect(heard).toEqual([
      ['peer', met],
      ['seed', met],
    ]);
  });

  it('share one connection, and both callers learn that it was refused', () => {
    dial(BY_PEER, 'peer');
    dial(BY_SEED, 'seed');
    dials[0]?.end(failure('refused'));
    clock.advance(0);
    expect(heard.map(([name]) => name)).toEqual(['peer', 'seed']);
    expect(dials).toHaveLength(1);
  });

  it('are made separately when the first fails for a reason that applies only to it, such as `wrong_peer`', () => {
    dial(BY_PEER, 'peer');
    dial(BY_SEED, 'seed');
    dials[0]?.end(failure('wrong_peer'));
    clock.advance(0);
    expect(dials.map(({ request: { expectedPeer } }) => expectedPeer)).toEqual([B, '']);
    dials[1]?.end(met);
    expect(heard.at(-1)).toEqual(['seed', met]);
  });

  it('are made separately when one uses the IP address and the other a host name', () => {
    dial(BY_PEER, 'peer');
    dial(request('', 'b.example:4369'), 'seed');
    expect(dials).toHaveLength(2);
  });

  it('are separate when the second starts after the first has ended', () => {
    dial(BY_PEER, 'peer');
    dials[0]?.end(met);
    dial(BY_SEED, 'seed');
    expect(dials).toHaveLength(2);
  });
});

describe('when the first of two callers that share a dial aborts', () => {
  it('the second caller starts a dial of its own', () => {
    const abort = dial(BY_PEER, 'peer');
    dial(BY_SEED, 'seed');
    abort();
    expect(dials.map(({ isAborted }) => isAborted)).toEqual([true]);
    clock.advance(0);
    expect(dials.map(({ isAborted }) => isAborted)).toEqual([true, false]);
    dials[1]?.end(met);
    expect(heard).toEqual([['seed', met]]);
  });

  it('because the peer has connected, the second caller gets `already_connected` without a dial', () => {
    const abort = dial(BY_PEER, 'peer');
    dial(BY_SEED, 'seed');
    connected = B;
    abort();
    clock.advance(0);
    expect(dials).toHaveLength(1);
    expect(heard).toMatchObject([['seed', { failure: 'already_connected', peer: B }]]);
  });

  it('after its dial has ended, no other caller is aborted', () => {
    const abort = dial(BY_PEER, 'peer');
    dials[0]?.end(met);
    dial(BY_SEED, 'seed');
    abort();
    dials[1]?.end(met);
    expect(heard).toHaveLength(2);
    expect(dials[1]?.isAborted).toBe(false);
  });
});

describe('the second of two callers that share a dial, when it aborts,', () => {
  it('gets no result, and the first goes on', () => {
    dial(BY_PEER, 'peer');
    dial(BY_SEED, 'seed')();
    dials[0]?.end(met);
    clock.advance(0);
    expect(heard).toEqual([['peer', met]]);
    expect(dials[0]?.isAborted).toBe(false);
  });

  it('gets no result, even if one was about to be delivered or it had started a dial of its own', () => {
    const abortFirst = dial(BY_PEER, 'peer');
    const abortSecond = dial(BY_SEED, 'seed');
    abortFirst();
    clock.advance(0);
    abortSecond();
    expect(dials.map(({ isAborted }) => isAborted)).toEqual([true, true]);
    dial(BY_PEER, 'peer');
    const abort = dial(BY_SEED, 'seed');
    dials[2]?.end(met);
    abort();
    clock.advance(0);
    expect(heard).toEqual([['peer', met]]);
  });

  it('starts no dial of its own if the first has aborted just before, as when a node stops', () => {
    const aborts = [dial(BY_PEER, 'peer'), dial(BY_SEED, 'seed')];
    for (const abort of aborts) abort();
    clock.advance(0);
    expect(dials.map(({ isAborted }) => isAborted)).toEqual([true]);
  });
});
