import { expect, it } from 'vitest';
import type { NodeId } from '../../../src/membership/node-id.ts';
import type { BaseParts } from '../../../src/node/charts/base-parts.ts';
import { Pings } from '../../../src/node/session/pings.ts';
import type { Session } from '../../../src/node/session/session.ts';
import { SessionTable } from '../../../src/node/session/session-table.ts';
import { Corroboration } from '../../../src/node/view/corroboration.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';
import { seededRandom } from '../../../src/testing/clock/random.ts';
import { givenParts } from '../given-parts.ts';

it('a node asks three other peers whether they still reach a silent node, and counts only their answers', () => {
  const clock = new TestClock().node();
  const sessions = new SessionTable();
  const asked = new Set<string>();
  const peers = ['b', 'c', 'd', 'e', 'f', 'g'].map((name, index) => {
    // The fields of a session that an inquiry reads.
    const session = {
      number: index,
      peerId: `${name}@10.0.0.1:${index + 1}`,
      peerUid: `uid of ${name}`,
      liveness: { verdict: 'fresh', lastReceivedAt: 0 },
      send: () => asked.add(name),
    } as unknown as Session;
    sessions.add(session);
    return { name, session };
  });
  const corroboration = new Corroboration(
    givenParts<BaseParts>({
      sessions,
      pings: new Pings(clock, 1),
      clock,
      random: seededRandom(1),
      config: { silenceLimitMs: 3_000 },
    }),
  );
  const silent = 'b@10.0.0.1:1' as NodeId;
  corroboration.inquire(silent, 'uid of b');
  expect(asked.size).toBe(3);
  expect(asked).not.toContain('b');
  const chosen = [...asked].sort();
  asked.clear();
  // Each peer gets a new link.
  for (const { session } of peers) corroboration.askAgain(session);
  expect([...asked].sort()).toEqual(chosen);
  for (const { session } of peers) corroboration.answered(session, silent, 'uid of b', 0);
  const witnesses = corroboration.conclude(silent, 'uid of b');
  expect(witnesses.map((id) => id[0])).toEqual([...asked].sort());
});
