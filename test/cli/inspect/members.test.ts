import { expect, test } from 'vitest';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';

const metadata = { role: 'gateway', note: 'two words \u001b[2J\u202e' };

test.each(['members', 'ls nodes'])(
  '`%s` prints the metadata of a node with control characters escaped, and unchanged with `--json`',
  async (words) => {
    const command = words.split(' ');
    const node = await LocalNode.start({ nodeName: 'web', metadata });
    const { stdout } = await callProgram([...command, '--seed', node.id]);
    const [head, row] = stdout.split('\n');
    expect(head).toMatch(/^node +status +actors +uptime +metadata$/);
    expect(row?.split('  ').at(-1)?.trim()).toBe('role=gateway note="two words \\u001b[2J\ufffd"');
    const json = await callProgram([...command, '--json', '--seed', node.id]);
    expect(JSON.parse(json.stdout)).toMatchObject({ name: 'web', metadata });
  },
);

test('the table of `members` has no metadata column if no node has metadata', async () => {
  const node = await LocalNode.start({ nodeName: 'web' });
  const { stdout } = await callProgram(['members', '--seed', node.id]);
  expect(stdout).toMatch(/^node +status +actors +uptime\n/);
});
