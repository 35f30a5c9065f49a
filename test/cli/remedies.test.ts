/** A command that cannot do what was meant names a way that works. */

import { expect, test } from 'vitest';
import { run } from '../../src/cli/run.ts';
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

test('in a terminal, `ls entities --key-prefix` prints "unknown" for deadlines that it has not read', async () => {
  const { cli, id } = await withSweep();
  const inTerminal = async (line: string) => {
    const texts: string[] = [];
    const stdout = { isTTY: true, write: (text: string) => void texts.push(text) };
    await run([...line.split(' '), '--seed', id], { env: {}, stdout, stderr: stdout });
    return texts.join('');
  };
  expect(await inTerminal('ls entities sweep --key-prefix 2')).toMatch(/unknown +unknown/);
  expect(await inTerminal('ls entities sweep')).not.toContain('unknown');
  expect((await cli('ls entities sweep --key-prefix 2')).stdout).not.toContain('unknown');
});
