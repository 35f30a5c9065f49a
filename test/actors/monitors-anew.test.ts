import { describe, expect, test } from 'vitest';
import { IncomingMonitors } from '../../src/actors/monitoring/incoming-monitors.ts';
import { OutgoingMonitors } from '../../src/actors/monitoring/outgoing-monitors.ts';
import { NarrowPeer } from './narrow-peer.ts';
import { idleActor, partHost } from './part-host.ts';

const ACTOR = 7;

/** An actor, and a node with a number of monitors for this actor. The tokens begin with 1. */
function startMonitored(monitors: number) {
  const peer = new NarrowPeer();
  const host = partHost(peer.clock);
  host.table.set(ACTOR, idleActor);
  const here = new IncomingMonitors(host);
  const watchAll = () => {
    for (let token = 1; token <= monitors; token += 1)
      here.sends.watch([token, ACTOR], peer.association);
  };
  watchAll();
  const end = (error: string) => {
    host.table.delete(ACTOR);
    here.ended(ACTOR, 'error', error);
  };
  return { peer, here, watchAll, end };
}

/** The reasons that a node receives when it resends its monitors after the end of the actor. */
function toldAnew(monitors: number, error: string): readonly unknown[] {
  const { peer, watchAll, end } = startMonitored(monitors);
  end(error);
  const before = peer.heard.length;
  watchAll();
  return peer.heard.slice(before).map((news) => (Array.isArray(news) ? news[2] : news));
}

test('a node remembers 256 KiB of exit reasons for monitors that a peer resends, and reports older exits as `no_actor`', () => {
  // The limit is 262,144 bytes, and each exit takes 16 plus the length of its error string.
  expect(toldAnew(300, 'x'.repeat(1_000))).toEqual([
    ...new Array(42).fill('no_actor'),
    ...new Array(258).fill('error'),
  ]);
  expect(toldAnew(300, 'x')).toEqual(new Array(300).fill('error'));
});

describe('when a node resends its monitors to a peer after message loss', () => {
  test.each([
    ['all are kept when the last was lost on the way', 3, 3],
    ['those are forgotten that it did not name', 2, 2],
  ])('the peer compares the resent monitors with the reported count: %s', (_, named, kept) => {
    const { peer, here } = startMonitored(3);
    here.sends['watches.anew']([3], peer.association);
    for (const token of [1, 2]) here.sends.watch([token, ACTOR], peer.association);
    // A monitor that was created later, and is not part of the resync.
    here.sends.watch([4, ACTOR], peer.association);
    here.sends['watches.end']([named], peer.association);
    expect(here.size).toBe(kept + 1);
  });

  test('it omits stopped monitors, and ends with the number of monitors that it has resent', () => {
    const peer = new NarrowPeer();
    const outgoingMonitors = new OutgoingMonitors(partHost(peer.clock));
    const ends = [1, 2, 3].map(() =>
      outgoingMonitors.monitor(peer.association, ACTOR, { down: () => {} }),
    );
    ends[0]?.();
    const before = peer.heard.length;
    outgoingMonitors.resync(peer.association);
    expect(peer.heard.slice(before)).toEqual([
      ['watches.anew', 3],
      ['watch', 2, 7],
      ['watch', 3, 7],
      ['watches.end', 2],
    ]);
  });
});
