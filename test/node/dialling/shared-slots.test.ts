import { expect, it } from 'vitest';
import type { BaseParts } from '../../../src/node/charts/base-parts.ts';
import { DialSlots } from '../../../src/node/dialling/dial-slots.ts';
import { type ReachPorts, reach } from '../../../src/node/dialling/reach.ts';
import { SharedDials } from '../../../src/node/dialling/shared-dials.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';
import { givenParts } from '../given-parts.ts';

it('a caller that waits for a shared dial releases its slot to the next', () => {
  const dialled: string[] = [];
  const parts = givenParts<BaseParts>({ clock: new TestClock().node() });
  const shared = new SharedDials({
    ...parts,
    dial: ({ endpoint }) => {
      dialled.push(endpoint.host);
      return () => {};
    },
  });
  const ports: ReachPorts = {
    resolver: {
      resolve: (host, done) => {
        done({ ok: true, addresses: [host] });
        return () => {};
      },
    },
    dial: (request, done) => shared.dial(request, done),
  };
  const slots = new DialSlots(() => 1);
  const go = (host: string, waitsAt: DialSlots | null) => {
    const target = { host, port: 4369 };
    const expectedPeer = `x@${host}:4369`;
    reach(
      ports,
      { target, expectedPeer, purpose: 'join', slots: waitsAt, isOwn: () => false },
      () => {},
    );
  };
  // The first round of a seed, then the chart of the node behind the seed, then another node.
  go('10.0.0.1', null);
  go('10.0.0.1', slots);
  go('10.0.0.2', slots);
  expect(dialled).toEqual(['10.0.0.1', '10.0.0.2']);
});
