import { expect, test } from 'vitest';
import { defineQueue, type QueueCall } from '../../../src/durable/index.ts';
import { limit } from '../../../src/machine.ts';
import { testEntities } from '../../../src/testing/index.ts';

test('if a turn that was waiting for a permit retries an item, `attempt` counts the earlier failure', async () => {
  const calls: string[] = [];
  const mails = defineQueue({
    name: 'mails',
    perKey: 2,
    limit: limit('mails', { rate: { count: 1, perMs: 2_000 } }),
    minDelayMs: 100,
    run({ input, attempt }: QueueCall<string>) {
      if (calls.push(`${input} ${attempt}`) === 1) throw new Error('status 503');
    },
  });
  await using node = await testEntities({ kinds: [mails] });
  await Promise.all(['a', 'b'].map((input) => node.queue(mails).add(input, { key: 'k' })));
  await node.skip(8_000);
  expect(calls).toEqual(['a 1', 'a 2', 'b 1']);
});
