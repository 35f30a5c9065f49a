import { expect, test } from 'vitest';
import { deferredByType } from '../../../../src/console/browser/parts/deferred.ts';

test('deferred events are counted by type, with those that wait in the store', () => {
  const deferred = ['trip', 'cancel', 'trip'].map((event, at) => ({ event, at }));
  expect(deferredByType({ deferred, overflow: { trip: 200, renew: 3 } })).toEqual([
    { event: 'trip', count: 202, since: 0 },
    { event: 'cancel', count: 1, since: 1 },
    { event: 'renew', count: 3, since: undefined },
  ]);
});
