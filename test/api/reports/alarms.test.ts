import { describe, expect, it } from 'vitest';
import { Alarms } from '../../../src/api/reports/log.ts';
import type { ConnectReason } from '../../../src/errors.ts';
import { NodeId } from '../../../src/membership/node-id.ts';

const refused = (reason: ConnectReason, direction: 'inbound' | 'outbound') => ({
  type: 'peer.refused' as const,
  direction,
  reason,
  address: '10.0.0.2:4369',
  nodeId: 'b@10.0.0.2:4369',
  detail: 'the proof was refused',
  suppressed: 0,
});

function alarms() {
  const said: string[] = [];
  return { said, all: new Alarms((message, code) => said.push(`${code} ${message}`)) };
}

describe('the warning about a refused handshake, which may leave the node without peers,', () => {
  it('is printed once for each reason', () => {
    const { all, said } = alarms();
    all.check(refused('auth', 'outbound'));
    all.check(refused('auth', 'outbound'));
    all.check(refused('name_conflict', 'outbound'));
    expect(said).toHaveLength(2);
    expect(said[1]).toContain('give this node another nodeName or port');
    expect(said[0]).toBe(
      'CHARTMESH_REFUSED this node may stay alone: outbound handshake with b@10.0.0.2:4369 ' +
        'at 10.0.0.2:4369 refused (auth): the proof was refused',
    );
  });

  it.each([
    'auth',
    'certificate',
    'plaintext',
    'cluster_name',
    'version',
    'name_conflict',
  ] as const)('is printed for an outbound connection with the reason `%s`', (reason) => {
    const { all, said } = alarms();
    all.check(refused(reason, 'outbound'));
    expect(said).toHaveLength(1);
  });

  it.each([
    ['wrong_peer', 'correct or remove the name in the seed b@h:1'],
    ['protocol', 'if this persists, correct the port of the seed b@h:1'],
  ] as const)('is printed for %s at a seed, with a remedy', (reason, remedy) => {
    const { all, said } = alarms();
    all.check({ ...refused(reason, 'outbound'), seed: 'b@h:1' });
    expect(said).toEqual([expect.stringContaining(remedy)]);
  });

  it('is printed for an inbound connection with a wrong secret only until the first `node.up`', () => {
    const [alone, joined] = [alarms(), alarms()];
    joined.all.check({ type: 'node.up', nodeId: NodeId.parse('c@10.0.0.3:4369') });
    for (const { all } of [alone, joined]) all.check(refused('auth', 'inbound'));
    expect(alone.said).toEqual([expect.stringMatching(/^CHARTMESH_SECRET_MISMATCH/)]);
    expect(joined.said).toEqual([]);
  });

  it.each([
    refused('wrong_peer', 'outbound'),
    refused('protocol', 'outbound'),
    { type: 'timer.late', lagMs: 300 } as const,
  ])('is not printed for $type $reason $direction', (event) => {
    const { all, said } = alarms();
    all.check(event);
    expect(said).toEqual([]);
  });
});
