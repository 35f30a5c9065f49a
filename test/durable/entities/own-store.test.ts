/** `entities(cluster, kind, { store })`: a kind in its own database has every feature. */
import { describe, expect, test } from 'vitest';
import { entities, sqliteStore } from '../../../src/durable/index.ts';
import { LocalNode } from '../../support/local-node.ts';
import { newFile } from '../../support/sqlite.ts';
import { parcelKind } from './own-store.fixtures.ts';

describe('a kind with its own store', () => {
  test('needs no store on its node', async () => {
    const { cluster } = await LocalNode.start({ nodeName: 'a' });
    const parcels = entities(cluster, parcelKind, { store: sqliteStore(newFile()) });
    await parcels.create('p');
    expect(await parcels.count()).toBe(1);
    expect(() => entities(cluster, parcelKind)).toThrow('with another machine or store');
  });
});
