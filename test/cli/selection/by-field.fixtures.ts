import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { sequence } from '../../../src/machine.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';

const machine = sequence<{ team?: unknown }>().sleep('due', 3_600_000).done();

/** Creates a job for each key of `inputs`. */
export async function mailsWith(inputs: Record<string, Record<string, unknown>>, index = {}) {
  const node = await LocalNode.start({
    nodeName: 'a',
    store: memoryStore(),
    guestsMayManage: true,
  });
  const mails = entities(node.cluster, defineKind({ name: 'mails', machine, index }));
  await Promise.all(Object.entries(inputs).map(([key, input]) => mails.create(key, input)));
  const cli = (...args: string[]) => callProgram([...args, '--seed', node.id]);
  const ls = (...args: string[]) => cli('ls', 'entities', 'mails', ...args);
  const found = async (where: string, ...more: string[]) => {
    const { stdout } = await ls('--where', where, ...more);
    return [...stdout.matchAll(/^mails\/(\w+)/gm)].map(([, key]) => key);
  };
  return { mails, cli, ls, found };
}
