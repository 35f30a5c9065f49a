import { expect, test } from 'vitest';
import { typeErrors } from '../../manual/programs/compile-examples.ts';

test('the compiler explains why a first step must not be named like a field of the input', async () => {
  const code = `import { sequence } from 'chartmesh/machine';
sequence<{ order: string }>().step('order', () => 1).done();`;
  const blocks = [{ code, line: 0, language: 'ts' }];
  expect(await typeErrors([{ path: 'clash', blocks }])).toEqual([
    expect.stringContaining('a step must not be named like a field of the input'),
  ]);
});
