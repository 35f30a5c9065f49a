/** `--where` selects by any field of the context, without an index. */
import { expect, test } from 'vitest';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { sequence } from '../../../src/machine.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';

const machine = sequence<{ team?: unknown }>().sleep('due', 3_600_000).done();

/** Creates a job for each key of `inputs`. */
async function mailsWith(inputs: Record<string, Record<string, unknown>>, index = {}) {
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

test('`--where` with a context path matches strings, numbers, booleans, null, dates, array items and Map entries by their text', async () => {
  const { found } = await mailsWith({
    a: { team: 'bolt', size: 17, urgent: true, at: new Date(0), tags: ['x', 'y'] },
    b: { team: 'acme', size: '17', urgent: null, sizes: new Map([['s', 1]]) },
    c: { team: 'a=b', size: 170 },
  });
  expect(await found('context.input.team=bolt')).toEqual(['a']);
  expect(await found('context.input.team=a=b')).toEqual(['c']);
  expect(await found('context.input.size=17')).toEqual(['a', 'b']);
  expect(await found('context.input.urgent=true')).toEqual(['a']);
  expect(await found('context.input.urgent=null')).toEqual(['b']);
  expect(await found('context.input.at=1970-01-01T00:00:00.000Z')).toEqual(['a']);
  expect(await found('context.input.tags.1=y')).toEqual(['a']);
  expect(await found('context.input.sizes.s=1')).toEqual(['b']);
  expect(await found('context.input.size=17', '--where', 'context.input.team=acme')).toEqual(['b']);
});

test('`--where` on a field without an index warns about the scan, and exits with 0 under `--strict` even if nothing matches', async () => {
  const { ls } = await mailsWith({ a: { team: 'bolt' } });
  expect(await ls('--where', 'context.input.team=acme', '--strict')).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('mails has no index "context.input.team", so its entities are'),
  });
});

test('`--where` prefers an index to a context path of the same name, and can combine it with an unindexed path', async () => {
  const index = {
    'context.input.team': ({ context }: { context: { input: { team: string } } }) =>
      context.input.team.toLowerCase(),
  };
  const { found, ls } = await mailsWith(
    { a: { team: 'ACME', n: 1 }, b: { team: 'ACME', n: 2 }, c: { team: 'BOLT', n: 2 } },
    index,
  );
  expect((await ls('--where', 'context.input.team=acme')).stderr).toBe('');
  expect(await found('context.input.team=acme', '--where', 'context.input.n=2')).toEqual(['b']);
});

test.each(['context.input.taem', 'context.input', 'context.input.constructor.name'])(
  '`forget --where` is refused if no entity has a value at the path %s',
  async (field) => {
    const { cli, mails } = await mailsWith({ a: { team: 'bolt' } });
    expect(await cli('forget', 'mails', '--where', `${field}=Object`, '--yes')).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('none of the entities that were scanned (1) has'),
    });
    expect(await mails.count()).toBe(1);
  },
);

test('`--where` with a bare field name that is not an index advises the use of a context path', async () => {
  const { ls } = await mailsWith({ a: { team: 'bolt' } });
  expect(await ls('--where', 'team=bolt')).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/has no index, so none is called "team".*give its path/s),
  });
});

test('`--where` accepts any context path if the kind has no entities', async () => {
  const { ls } = await mailsWith({});
  expect(await ls('--where', 'context.input.team=bolt')).toMatchObject({ code: 0 });
});

test('`--where` can select by secret values only with `--reveal`', async () => {
  const url = 'postgres://app:hunter2@db.test/shop';
  const { found, ls } = await mailsWith({ a: { email: 'ada@example.com', url } });
  expect(await ls('--where', 'context.input.email=ada@example.com')).toMatchObject({
    code: 2,
    stdout: '',
    stderr: expect.stringContaining('To filter by this field, pass --reveal.'),
  });
  expect(await found(`context.input.url=${url}`)).toEqual([]);
  expect(await found(`context.input.url=${url}`, '--reveal')).toEqual(['a']);
  expect(await found('context.input.email=ada@example.com', '--reveal')).toEqual(['a']);
});

test('a bulk `send --where` reaches matching entities that come after whole pages without a match', {
  tags: 'slow',
}, async () => {
  const inputs = Array.from({ length: 1_500 }, (_, n) => [
    `m${10_000 + n}`,
    n < 1_050 ? {} : { team: n % 2 ? 'bolt' : 'acme' },
  ]);
  const { cli, mails } = await mailsWith(Object.fromEntries(inputs));
  const sent = await cli('send', 'mails', 'cancel', '--where', 'context.input.team=bolt', '--yes');
  expect(sent.stdout).toContain('225 of 225 entities done');
  const cancelled = await mails.list({ in: 'cancelled', limit: 1_000 });
  expect(cancelled.map(({ context }) => context.input.team)).toEqual(Array(225).fill('bolt'));
});
