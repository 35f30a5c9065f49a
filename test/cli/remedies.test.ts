/** A command that cannot do what was meant names a way that works. */

import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { run } from '../../src/cli/run.ts';
import { defineKind, entities, memoryStore } from '../../src/durable/index.ts';
import { cron } from '../../src/machine.ts';
import { callProgram } from '../support/call-program.ts';
import { LocalNode } from '../support/local-node.ts';

const machine = createMachine({ initial: 'open', states: { open: { after: { 3600000: {} } } } });
const schedule = cron('0 3 29 2 *', 'UTC');

async function start(store = memoryStore()) {
  const { cluster, id } = await LocalNode.start({ store, guestsMayManage: true });
  const cli = (line: string) => callProgram([...line.split(' '), '--seed', id]);
  return { store, cluster, cli, id };
}

async function withSweep() {
  const node = await start();
  const sweep = entities(node.cluster, defineKind({ name: 'sweep', machine, schedule }));
  await sweep.started;
  await entities(node.cluster, { name: 'sweep.schedule' }).get('main').ask({ type: 'run' });
  await expect.poll(() => sweep.count()).toBe(1);
  return node;
}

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

test('the commands that `doctor` suggests for a cron job that was removed from the code clear its report permanently', {
  tags: 'slow',
}, async () => {
  const { store, cluster } = await withSweep();
  await cluster.stop();
  const diagnosis = async () => {
    const node = await start(store);
    await entities(node.cluster, defineKind({ name: 'other', machine })).started;
    return (await node.cli('doctor').finally(() => node.cluster.stop())).stdout;
  };
  const lines = (await diagnosis()).match(/(?:send|forget) [^`]+/g) ?? [];
  expect(lines).toEqual(['send sweep.schedule/main pause', 'forget sweep --older 0s']);
  const node = await start(store);
  await entities(node.cluster, defineKind({ name: 'sweep', machine, schedule })).started;
  for (const line of [`${lines[0]}`, `${lines[1]} --yes`])
    expect(await node.cli(line)).toMatchObject({ code: 0 });
  await node.cluster.stop();
  expect(await diagnosis()).toMatch(/^no problem/);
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
