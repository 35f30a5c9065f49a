import { expect, test } from 'vitest';
import { Troubles } from '../../../src/api/reports/troubles.ts';
import type { ClusterEvent } from '../../../src/inspect/events.ts';
import { NodeId } from '../../../src/membership/node-id.ts';

const refused = (nodeId: string): ClusterEvent => ({
  ...{ type: 'peer.refused', direction: 'inbound', reason: 'auth', address: '10.0.0.7:41000' },
  ...{ nodeId, detail: 'the secrets differ', suppressed: 0 },
});

test("a refused handshake stays in a node's list of problems for two minutes after its last occurrence", () => {
  let now = 0;
  const troubles = new Troubles({ now: () => now });
  troubles.note(refused('web@10.0.0.7:4369'));
  now = 100_000;
  troubles.note(refused('web@10.0.0.7:4369'));
  now = 200_000;
  expect(troubles.list()).toEqual([
    {
      ...{ type: 'peer.refused', reason: 'auth' },
      text: expect.stringContaining('web@10.0.0.7:4369'),
    },
  ]);
  now = 220_001;
  expect(troubles.list()).toEqual([]);
});

test("a failed store stays in a node's list of problems until it recovers", () => {
  let now = 0;
  const troubles = new Troubles({ now: () => now });
  troubles.note({ type: 'store.failed', store: 'postgres', error: new Error('no route') });
  now = 10 ** 9;
  expect(troubles.list().map(({ type }) => type)).toEqual(['store.failed']);
  troubles.note({ type: 'store.recovered', store: 'postgres' });
  expect(troubles.list()).toEqual([]);
});

test("a node's list of problems omits guests with a wrong secret, and ordinary events", () => {
  const troubles = new Troubles({ now: () => 0 });
  troubles.note(refused('guest-0a1b2c3d@10.0.0.7:1'));
  troubles.note({ type: 'node.up', nodeId: NodeId.parse('web@10.0.0.7:4369') });
  expect(troubles.list()).toEqual([]);
});
