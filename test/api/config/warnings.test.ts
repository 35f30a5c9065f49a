import { describe, expect, it } from 'vitest';
import { warningsOf } from './warnings.fixtures.ts';

const GOOD_SECRET = 'sixteen bytes ok';

describe('warnings at start', () => {
  it.each([
    [{}, []],
    [{ host: '::1' }, []],
    [{ host: undefined }, ['CHARTMESH_NO_SECRET']],
    [{ clusterSecret: '$k7Qw2mZp9Lx4Vb8Tn' }, []],
    [{ host: '0.0.0.0' }, ['CHARTMESH_NO_SECRET']],
    [{ host: '0.0.0.0', clusterSecret: GOOD_SECRET }, []],
    [{ clusterSecret: 'fifteen bytes..' }, ['CHARTMESH_WEAK_SECRET']],
    [{ clusterSecret: [GOOD_SECRET, 'short'] }, ['CHARTMESH_WEAK_SECRET']],
    [{ host: '0.0.0.0', tls: true, clusterSecret: GOOD_SECRET }, []],
    [{ heartbeatMissThreshold: 1 }, ['CHARTMESH_THRESHOLD_ONE']],
    [
      { host: '0.0.0.0', heartbeatMissThreshold: 1 },
      ['CHARTMESH_NO_SECRET', 'CHARTMESH_THRESHOLD_ONE'],
    ],
  ])(
    'for the options %j are %j, and each is both printed and emitted as an event',
    async (config, codes) => {
      expect(await warningsOf(config)).toEqual({ warned: codes, events: codes });
    },
  );
});
