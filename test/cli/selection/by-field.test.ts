/** `--where` selects by any field of the context, without an index. */
import { expect, test } from 'vitest';
import { mailsWith } from './by-field.fixtures.ts';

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
