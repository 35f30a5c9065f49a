import { expect, it } from 'vitest';
import { nodeUri } from '../../src/transport/tls-names.ts';

const CLAIM = { clusterName: 'default', nodeName: 'a', host: '10.0.0.1' };

it('`nodeUri` builds the certificate URI of a node from the percent-encoded cluster name and the node name', () => {
  expect(nodeUri(CLAIM)).toBe('chartmesh://default/a');
  expect(nodeUri({ ...CLAIM, clusterName: "it's / 100%" })).toBe(
    'chartmesh://it%27s%20%2F%20100%25/a',
  );
});
