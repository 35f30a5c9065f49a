import { expect, test } from 'vitest';
import { explore } from '../../../src/testing/index.ts';
import { attempts, kindsWith } from './debounced.fixtures.ts';

test('a debounced key continues after an error that matches thousands of secrets in its input', async () => {
  const rows = Array.from({ length: 6_000 }, () => ({ emailStatus: 'failed' }));
  expect(await attempts({ mayFail: 'always' }, rows)).toEqual([1, 2]);
});

test('explore searches a debounced kind in the full simulation', async () => {
  const kinds = kindsWith({ mayFail: 'always' });
  const result = await explore(
    {
      kinds,
      world: () => ({ revision: 0 }),
      steps: {
        index: ({ input }, { world }) => {
          world.revision = input.revision;
        },
      },
      start: async ({ of }) => {
        for (const revision of [1, 2])
          await of(kinds[1]).get('home').post({ type: 'run', input: { revision } });
      },
      atEnd: { latest: ({ world }) => world.revision === 2 },
    },
    { faults: 0 },
  );
  expect(JSON.stringify(result)).toContain("the kind 'index.debounced' is debounced");
});
