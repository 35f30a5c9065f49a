import { expect, test } from 'vitest';
import { startParents } from './many-children.fixtures.ts';

test('a node warns once of more than 1,000 children', async () => {
  const { create, warnings } = await startParents();
  await create('a', 'ship', 1_000);
  expect(warnings).toEqual([]);
  for (const key of ['b', 'c']) await create(key, 'ship', 1_001);
  expect(warnings).toEqual([
    expect.stringMatching(/'parents' runs more than 1000 children.*docs\/recipes\/fan-out\.md/),
  ]);
});

test('the warning about over 1,000 children suggests `stopChild` if they have finished but are still in the record', async () => {
  const { create, warnings } = await startParents();
  await create('a', 'finish', 1_001);
  expect(warnings).toEqual([
    expect.stringMatching(/keeps more than 1000 children, including finished ones.*stopChild/),
  ]);
});
