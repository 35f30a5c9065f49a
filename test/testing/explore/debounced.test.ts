import { expect, test } from 'vitest';
import { attempts } from './debounced.fixtures.ts';

test('in testEntities, a newer input supersedes a halted job, with fakes only for the steps', async () => {
  expect(await attempts({}, [])).toEqual([1, 2]);
});
