/** A seed is notified of its node only at the next sweep. Until then it must not add dials. */
import { expect, test } from 'vitest';
import type { SeedContext, SeedEvent } from '../../../src/machines/seed.ts';
import { NodeId } from '../../../src/membership/node-id.ts';
import { Seeds } from '../../../src/node/dialling/seeds.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';
import { givenParts } from '../given-parts.ts';

const B = NodeId.parse('b@10.0.0.2:4369');
const SEED = { text: 'b.example:4369', name: null, host: 'b.example', port: 4369 };
const CONTEXT = { seed: SEED.text, nodes: [B], lastFailure: null } as unknown as SeedContext;

function seedsWith(connected: readonly NodeId[]) {
  const clock = new TestClock();
  const all = connected.map((peerId) => ({ peerId }));
  const lookedUp: string[] = [];
  const ports = { resolver: { resolve: (host: string) => void lookedUp.push(host) } };
  const seeds = new Seeds(
    givenParts({
      clock: clock.node(),
      config: {
        seeds: [SEED],
        limits: { maxDials: 8 },
        reconnectBaseDelayMs: 100,
        reconnectMaxDelayMs: 100,
      },
      dialling: {
        retryPorts: ports,
        reachPorts: ports,
        slots: {},
        later: (tell: () => void) => tell(),
      },
      lifecycle: { system: { get: () => ({ getSnapshot: () => ({ context: CONTEXT }) }) } },
      members: { self: { id: 'a@10.0.0.1:4369' } },
      random: { float: () => 0.5 },
      sessions: {
        all,
        ofNodes: all,
        with: (id: NodeId) => all.find(({ peerId }) => peerId === id),
      },
    } as never),
  );
  return { clock, seeds, lookedUp };
}

test('a seed is not dialled if its node has already connected from its side', () => {
  const { seeds, lookedUp } = seedsWith([B]);
  const told: SeedEvent[] = [];
  seeds.tryRound(CONTEXT, (event) => told.push(event));
  expect(told).toEqual([{ type: 'round.met', nodes: [B] }]);
  expect(lookedUp).toEqual([]);
});

test.each([
  ['connected', [B], ['b.example']],
  ['lost', [], []],
])(
  'the search for further nodes behind a seed runs only while its node is connected: node %s (%j), names resolved %j',
  (_, connected, hosts) => {
    const { clock, seeds, lookedUp } = seedsWith(connected);
    seeds.search(SEED.text, () => {});
    clock.advance(100);
    expect(lookedUp).toEqual(hosts);
  },
);
