import { describe, expect, it } from 'vitest';
import { NodeId } from '../../../src/membership/node-id.ts';
import { DialSlots } from '../../../src/node/dialling/dial-slots.ts';
import { type Reached, reach, reachFirst } from '../../../src/node/dialling/reach.ts';
import type { DialRequest, DialResult } from '../../../src/node/handshake/dialer.ts';
import type { Resolved } from '../../../src/ports.ts';

const B = NodeId.parse('b@10.0.0.2:4369');
const C = NodeId.parse('c@10.0.0.3:4369');

interface Dial {
  readonly request: DialRequest;
  readonly answer: (result: DialResult) => void;
  isAborted: boolean;
}

/** A call of `reach` whose resolver and dials answer on command. */
function reaching({
  maxDials = 8,
  host = 'seed.example',
  own = '',
  isWanted,
}: {
  maxDials?: number | null;
  host?: string;
  own?: string;
  isWanted?: () => boolean;
} = {}) {
  const dials: Dial[] = [];
  const results: Reached[] = [];
  let isCancelled = false;
  let resolved = (_: Resolved) => {};
  const abort = reach(
    {
      resolver: {
        resolve: (_, done) => {
          resolved = done;
          return () => {
            isCancelled = true;
          };
        },
      },
      dial: (request, answer) => {
        const dial: Dial = { request, answer, isAborted: false };
        dials.push(dial);
        return () => {
          dial.isAborted = true;
        };
      },
    },
    {
      target: { host, port: 4369 },
      expectedPeer: 'b@',
      purpose: 'join',
      slots: maxDials === null ? null : new DialSlots(() => maxDials),
      isOwn: (address) => address.host === own,
      ...(isWanted ? { isWanted } : {}),
    },
    (reached) => results.push(reached),
  );
  const resolveTo = (...addresses: string[]) => resolved({ ok: true, addresses });
  return {
    dials,
    results,
    abort,
    resolveTo,
    resolved: (answer: Resolved) => resolved(answer),
    isCancelled: () => isCancelled,
  };
}

const met = (peer: NodeId): DialResult => ({ ok: true, peer });
const failed = (
  failure: Extract<DialResult, { ok: false }>['failure'],
  peer: NodeId | null = null,
): DialResult => ({ ok: false, failure, detail: `${failure} it is`, peer });

describe('`reach`, which resolves a host name and dials its addresses,', () => {
  it('starts the next dial as soon as a slow dial yields its slot', () => {
    const { dials, resolveTo } = reaching({ maxDials: 1 });
    resolveTo('10.0.0.2', '10.0.0.3');
    expect(dials).toHaveLength(1);
    dials[0]?.request.yielded?.();
    expect(dials.map(({ request }) => request.endpoint.host)).toEqual(['10.0.0.2', '10.0.0.3']);
  });

  it('dials all addresses at once when there is no limit', () => {
    const { dials, resolveTo } = reaching({ maxDials: null });
    resolveTo(...Array.from({ length: 20 }, (_, index) => `10.0.1.${index}`));
    expect(dials).toHaveLength(20);
  });

  it('dials every address behind the name, with the peer and address that were named', () => {
    const { dials, resolveTo } = reaching();
    resolveTo('10.0.0.2', 'fd00::2');
    expect(dials.map(({ request }) => request)).toMatchObject(
      ['10.0.0.2', 'fd00::2'].map((host) => ({
        endpoint: { host, port: 4369 },
        expectedPeer: 'b@',
        dialled: 'seed.example:4369',
        purpose: 'join',
      })),
    );
  });

  it('reports once, after all dials have ended, with both the successes and the failures', () => {
    const { dials, results, resolveTo } = reaching();
    resolveTo('10.0.0.1', '10.0.0.2', '10.0.0.3');
    dials[0]?.answer(failed('refused'));
    dials[1]?.answer(met(B));
    expect(results).toEqual([]);
    dials[2]?.answer(failed('timeout'));
    expect(results).toEqual([
      {
        met: [B],
        failures: ['refused', 'timeout'],
        details: ['refused it is', 'timeout it is'],
      },
    ]);
  });

  it('counts an already connected node as reached, and lists each node once', () => {
    const { dials, results, resolveTo } = reaching();
    resolveTo('10.0.0.2', '10.0.0.3', '10.0.0.4');
    dials[0]?.answer(failed('already_connected', B));
    dials[1]?.answer(met(B));
    dials[2]?.answer(met(C));
    expect(results[0]?.met).toEqual([B, C]);
  });

  it("skips the node's own address, and reports it as the failure `self`", () => {
    const { dials, results, resolveTo } = reaching({ own: '10.0.0.9' });
    resolveTo('10.0.0.9', '10.0.0.8');
    expect(dials).toHaveLength(1);
    dials[0]?.answer(failed('self'));
    expect(results).toMatchObject([
      {
        met: [],
        failures: ['self', 'self'],
      },
    ]);
  });

  it('ends without a dial when all addresses are its own', () => {
    const { dials, results, resolveTo } = reaching({ own: '10.0.0.9' });
    resolveTo('10.0.0.9');
    expect(dials).toEqual([]);
    expect(results).toEqual([{ met: [], failures: ['self'], details: [] }]);
  });

  it.each([
    [{ ok: true, addresses: [] }, 'seed.example has no address'],
    [{ ok: false, error: new Error('ENOTFOUND') }, 'ENOTFOUND'],
  ] as const)('reports `unreachable` when the name does not resolve', (answer, detail) => {
    const { results, resolved } = reaching();
    resolved(answer);
    expect(results).toEqual([{ met: [], failures: ['unreachable'], details: [detail] }]);
  });

  it('dials a limited number at a time', () => {
    const { dials, results, resolveTo } = reaching({ maxDials: 1 });
    resolveTo('10.0.0.2', '10.0.0.3');
    expect(dials).toHaveLength(1);
    dials[0]?.answer(failed('timeout'));
    expect(dials).toHaveLength(2);
    dials[1]?.answer(met(C));
    expect(results[0]?.met).toEqual([C]);
  });

  it('when aborted, ends the dials in progress and reports nothing', () => {
    const { dials, results, abort, resolveTo, isCancelled } = reaching();
    resolveTo('10.0.0.2', '10.0.0.3');
    dials[0]?.answer(met(B));
    abort();
    dials[1]?.answer(met(C));
    expect(isCancelled()).toBe(true);
    expect(dials.map(({ isAborted }) => isAborted)).toEqual([false, true]);
    expect(results).toEqual([]);
  });

  it('skips a queued dial that is not wanted any more, and releases its slot', () => {
    let isWanted = true;
    const { dials, results, resolveTo } = reaching({ maxDials: 1, isWanted: () => isWanted });
    resolveTo('10.0.0.2', '10.0.0.3');
    isWanted = false;
    dials[0]?.answer(failed('refused'));
    expect(dials).toHaveLength(1);
    expect(results).toMatchObject([{ met: [], failures: ['refused', 'unreachable'] }]);
  });

  it('when aborted before the name is resolved, dials no address', () => {
    const { dials, abort, resolveTo } = reaching();
    abort();
    resolveTo('10.0.0.2');
    expect(dials).toEqual([]);
  });

  it("ignores a refused loopback address of localhost when the other one is the node's own", () => {
    const { dials, results, resolveTo } = reaching({ host: 'localhost', own: '127.0.0.1' });
    resolveTo('127.0.0.1', '::1');
    dials[0]?.answer(failed('refused'));
    expect(results).toEqual([{ met: [], failures: ['self'], details: [] }]);
  });
});

it.each([
  ['goes on to the next address', true, ['10.0.0.2', '10.0.0.3']],
  ['ends when the node is not wanted any more', false, ['10.0.0.2']],
])('after a dial has timed out, `reachFirst` %s', async (_, isWanted, hosts) => {
  const asked: string[] = [];
  let isStillWanted = true;
  const { failures } = await new Promise<Reached>((resolve) => {
    reachFirst(
      {
        resolver: {
          resolve: (host, done) => {
            asked.push(host);
            queueMicrotask(() => done({ ok: true, addresses: [host] }));
            return () => {};
          },
        },
        dial: (_, answer) => {
          isStillWanted = isWanted;
          queueMicrotask(() => answer({ ok: false, failure: 'timeout', detail: '', peer: B }));
          return () => {};
        },
      },
      [
        { host: '10.0.0.2', port: 4369 },
        { host: '10.0.0.3', port: 4369 },
      ],
      {
        ...{ expectedPeer: B, purpose: 'renew', slots: null },
        isOwn: () => false,
        isWanted: () => isStillWanted,
      },
      resolve,
    );
  });
  expect(asked).toEqual(hosts);
  expect(failures).toEqual(['timeout']);
});
