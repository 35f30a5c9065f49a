import { createServer } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { serve } from './serving.ts';

test('the console server fails with PAGE_ADDRESS if an explicitly requested port is in use', async () => {
  const other = createServer();
  const port = await new Promise<number>((resolve) => {
    other.listen(0, '127.0.0.1', () =>
      resolve(Number(Reflect.get(Object(other.address()), 'port'))),
    );
  });
  onTestFinished(() => void other.close());
  await expect(serve({ port })).rejects.toMatchObject({
    ...{ code: 'PAGE_ADDRESS', message: `The page cannot listen at 127.0.0.1, port ${port}` },
  });
});
