import { expect, test } from 'vitest';
import { changed, inState } from './fitting.fixtures.ts';

test('a downgrade reports which completed work it drops', async () => {
  const newer = inState({ invoke: { src: 'quick' }, after: { 10: {} } });
  const { says, told } = await changed(newer, inState({}), [], { 2: {} });
  expect(says).toEqual(['dropped 10: a', 'dropped quick: a']);
  expect(told.join()).toContain('would repeat it in a later deploy');
});
