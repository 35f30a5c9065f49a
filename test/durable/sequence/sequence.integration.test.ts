import { expect, test } from 'vitest';
import { defineKind } from '../../../src/durable/index.ts';
import { sequence } from '../../../src/machine.ts';
import { explore } from '../../../src/testing/index.ts';

const nothing = () => {};
const refuse = () => Promise.reject(Object.assign(new Error('declined'), { retryable: false }));

test('explore accepts the unknown outcome of an atMostOnce step, but no other lasting halt', async () => {
  const search = (post: () => void, atMostOnce: boolean, output = nothing) => {
    const kind = defineKind({
      name: 'posts',
      machine: sequence().step('post', nothing, { atMostOnce }).done(output),
    });
    return explore(
      {
        kinds: [kind],
        steps: { post },
        start: ({ of }) => of(kind).create('p'),
        atEnd: { finished: ({ state }) => state(kind, 'p')?.value === 'done' },
      },
      { faults: 1 },
    );
  };
  expect((await search(nothing, true)).halts).toEqual([expect.stringContaining('posts/p in post')]);
  await expect(search(nothing, true, () => JSON.parse('{'))).rejects.toThrow(
    'no entity stays halted',
  );
  await expect(search(refuse, false)).rejects.toThrow('no entity stays halted');
});
