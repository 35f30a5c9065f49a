import { expect, test } from 'vitest';
import { freePort } from '../../../harness/free-port.mjs';
import { probedFinding } from '../../../src/cli/inspect/silent-process.ts';
import { ConnectError } from '../../../src/errors.ts';

test('a timeout at an address that accepts no connection does not blame a process', async () => {
  const at = `a@127.0.0.1:${await freePort()}`;
  expect(await probedFinding(at, new ConnectError(at, 'timeout'), 'Start it.')).toMatchObject({
    says: 'nobody answers there',
    remedy: 'Start it.',
  });
});
