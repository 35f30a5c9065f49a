/** A command that cannot do what was meant names a way that works. */

import { expect, test } from 'vitest';
import { withSweep } from './remedies.fixtures.ts';

test('`pause` and `resume` with the name of a scheduled kind fail, and suggest the `send` command for its schedule', async () => {
  const { cli } = await withSweep();
  for (const verb of ['pause', 'resume']) {
    const line = `send sweep.schedule/main ${verb}`;
    expect(await cli(`${verb} sweep`)).toMatchObject({
      code: 2,
      stderr: expect.stringContaining(line),
    });
    expect(await cli(line)).toMatchObject({ code: 0, stderr: '' });
  }
});

test('`ls entities --key-prefix` prints "unknown" for deadlines that it has not read', async () => {
  const { cli } = await withSweep();
  expect((await cli('ls entities sweep --key-prefix 2')).stdout).toMatch(/unknown +unknown/);
  expect((await cli('ls entities sweep')).stdout).not.toContain('unknown');
});
