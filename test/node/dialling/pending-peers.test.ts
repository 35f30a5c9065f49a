import { describe, expect, it } from 'vitest';
import { LIMITS } from '../../../src/limits.ts';
import { NodeId } from '../../../src/membership/node-id.ts';
import { View, type ViewEntry } from '../../../src/membership/view.ts';
import type { PeerActor } from '../../../src/node/charts/peers.ts';
import { PendingPeers } from '../../../src/node/dialling/pending-peers.ts';
import type { HandshakeParts } from '../../../src/node/handshake/handshake-parts.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';
import { givenParts } from '../given-parts.ts';

const DIAL_DELAY_MS = 700;

const id = (port: number) => NodeId.create('n', '10.0.0.1', port);

/** `introduced` is called when the chart of a node gets its first event. */
function pendingPeers(clock: TestClock, introduced: (node: NodeId, isUrgent: boolean) => void) {
  const view = new View(10);
  view.put({ id: id(9_999), uid: 'u', incarnation: 1, state: 'alive', since: 0 });
  Object.assign(view, { get: () => ({ state: 'alive' }) as ViewEntry });
  return new PendingPeers(
    givenParts<HandshakeParts>({
      clock: clock.node(),
      config: { limits: { ...LIMITS, hearsayDialDelayMs: DIAL_DELAY_MS } },
      random: { float: () => 0.5 },
      members: { view },
      sessions: { with: () => undefined },
      sessionLifecycle: { isLeaving: false, isHungUp: () => false },
      peers: {
        ensure: (node) => ({ send: ({ type }) => introduced(node, type === 'dial') }) as PeerActor,
      },
    }),
  );
}

function introductions() {
  const clock = new TestClock();
  const introduced: [atMs: number, node: string][] = [];
  const all = pendingPeers(clock, (node, isUrgent) => {
    introduced.push([clock.now(), `${NodeId.getPort(node)}${isUrgent ? '!' : ''}`]);
  });
  return { clock, introduced, all };
}

describe('nodes that are known only by gossip', () => {
  it('are scheduled for dialling at the end of the tick, each once, if any report of them is urgent', () => {
    const { clock, introduced, all } = introductions();
    all.add(id(1), false);
    all.add(id(2), true);
    all.add(id(1), true);
    all.add(id(2), false);
    expect(introduced).toEqual([]);
    clock.settle();
    expect(introduced).toEqual([
      [0, '1!'],
      [0, '2!'],
    ]);
  });

  it('are given time to dial this node first if no report is urgent, and repeated reports do not extend that time', () => {
    const { clock, introduced, all } = introductions();
    all.add(id(1), false);
    clock.advance(DIAL_DELAY_MS - 1);
    all.add(id(1), false);
    clock.settle();
    expect(introduced).toEqual([]);
    clock.advance(10_000);
    expect(introduced).toEqual([[DIAL_DELAY_MS, '1']]);
  });

  it('are dialled immediately when an urgent report follows a normal one', () => {
    const { clock, introduced, all } = introductions();
    all.add(id(1), false);
    clock.advance(100);
    all.add(id(1), true);
    clock.advance(10_000);
    expect(introduced).toEqual([[100, '1!']]);
  });

  it('are not dialled if they have connected in the meantime', () => {
    const { clock, introduced, all } = introductions();
    all.add(id(1), false);
    clock.advance(100);
    all.forget(id(1));
    clock.advance(10_000);
    expect(introduced).toEqual([]);
  });

  it('are scheduled for dialling eight per tick, and none is left out', () => {
    const { clock, introduced, all } = introductions();
    for (let port = 1; port <= 20; port += 1) all.add(id(port), true);
    clock.settle();
    expect(introduced).toHaveLength(8);
    clock.advance(0);
    clock.advance(0);
    const ports = introduced.map(([, port]) => port);
    expect(ports).toEqual(Array.from({ length: 20 }, (_, index) => `${index + 1}!`));
  });

  it('are spread over ticks also when all their delays expire at once', () => {
    const clock = new TestClock();
    const turns: number[] = [];
    let inTurn = 0;
    const all = pendingPeers(clock, () => {
      if (inTurn === 0) {
        clock.endOfTurn(() => {
          turns.push(inTurn);
          inTurn = 0;
        });
      }
      inTurn += 1;
    });
    for (let port = 1; port <= 20; port += 1) all.add(id(port), false);
    clock.advance(DIAL_DELAY_MS);
    expect(turns).toEqual([8, 8, 4]);
  });

  it('are forgotten when the node stops', () => {
    const { clock, introduced, all } = introductions();
    all.add(id(1), false);
    clock.advance(100);
    all.add(id(2), true);
    all.clear();
    clock.advance(10_000);
    expect(introduced).toEqual([]);
  });
});
