/** A record with Temporal values and nested errors, as the first build with them wrote it. */
import { expect } from 'vitest';
import { entities } from '../../../src/durable/index.ts';
import { LocalNode } from '../../support/local-node.ts';
import { spelledOut } from '../../support/values.ts';
import { boxKind, VALUES } from '../store/values-1/machines.ts';
import { testSample } from './sample-rows.ts';

testSample('values-1', async (store) => {
  const { cluster } = await LocalNode.start({ nodeName: 'later', store });
  // A repeated creation fails unless the hash of its input is still the same.
  const box = await entities(cluster, boxKind).create('all', { values: VALUES });
  expect(spelledOut((await box.snapshot())?.context.values)).toEqual(spelledOut(VALUES));
});
