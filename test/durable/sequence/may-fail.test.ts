import { expect, test } from 'vitest';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { limit, sequence, step } from '../../../src/machine.ts';
import { explore } from '../../../src/testing/index.ts';
import { jobOf, ran } from './may-fail.fixtures.ts';

const corrupt = () => Promise.reject(new Error('bad header'));

test.for([
  ['an error', corrupt, 'bad header'],
  ['a timeout', () => new Promise(() => {}), 'timed out'],
] as const)(
  "with `mayFail: 'always'`, %s in the last attempt ends the job as failed, and is reported",
  async ([, run, text]) => {
    const { state, lastErrors } = await ran(jobOf(run));
    const error = expect.stringContaining(text);
    expect((await state()).output).toEqual({ outcome: 'failed', step: 'resize', error });
    expect(lastErrors).toEqual([error]);
  },
);

test.for([
  ['mayFail: true', { mayFail: true }],
  ['a function limit that throws', { limit: () => JSON.parse('{') }],
  ['a key that throws', { key: () => JSON.parse('{') }],
  ['an invalid group', { limit: limit('all', { perNode: 1 }), group: () => 7 }],
] as const)('a job halts instead of ending as failed if its step has %s', async ([, options]) => {
  const { state } = await ran(jobOf(corrupt, options));
  expect(await state()).toMatchObject({ status: 'active', halted: expect.any(String) });
});

test('a failed job is written to its feed, and is deleted after `forgetAfterMs`', async () => {
  const { site, kind } = await ran(jobOf(corrupt));
  const states: unknown[] = [];
  entities(site.sim.node('n1').cluster, kind).feed('ends', ({ to }) => void states.push(to));
  await site.sim.advance(300_000);
  expect(states).toContain('failed');
  expect(await site.run(site.of(kind).count())).toBe(0);
});

test.for(['reopen', 'create'])('%s runs a failed job again', async (way) => {
  let isFixed = false;
  const { site, kind, state } = await ran(jobOf(() => isFixed || corrupt()));
  expect((await state()).value).toBe('failed');
  isFixed = true;
  const back = { from: 'failed', to: 'resize', accept: ['resize'] };
  if (way === 'reopen') await site.run(site.of(kind).reopen('j', back));
  else await site.create(kind, 'j', undefined, { ifExists: 'replaceFinished' });
  expect((await state()).value).toBe('done');
});

test("a step with `atMostOnce` refuses `mayFail: 'always'`", () => {
  const once = step(corrupt, { atMostOnce: true });
  const definitions = [
    () => jobOf(corrupt, { atMostOnce: true }),
    () => sequence().invoke('resize', () => ({}), once, { mayFail: 'always' }),
  ];
  for (const define of definitions) expect(define).toThrow("'resize' has atMostOnce");
});

test("an `atMostOnce` step that is added with `provide` halts on an unknown outcome, despite `mayFail: 'always'`", async () => {
  const resize = step<unknown, undefined>(corrupt, { atMostOnce: true });
  const { state } = await ran(jobOf(corrupt).provide({ actors: { resize } }));
  expect(await state()).toMatchObject({ status: 'active', halted: expect.any(String) });
});

test("`explore` finds no halt in a job with `mayFail: 'always'`", async () => {
  const kind = defineKind({ name: 'jobs', machine: jobOf(corrupt) });
  const { halts } = await explore(
    {
      kinds: [kind],
      steps: { resize: corrupt },
      start: ({ of }) => of(kind).create('j'),
      atEnd: { failed: ({ state }) => state(kind, 'j')?.value === 'failed' },
    },
    { faults: 1 },
  );
  expect(halts).toEqual([]);
});

const unreachable = new AggregateError([new Error('connect ECONNREFUSED ::1:25')]);

test.for([
  ['an `AggregateError`', unreachable, 'connect ECONNREFUSED ::1:25'],
  ['an error without a message', new SyntaxError(), 'SyntaxError'],
  ['an object with a status', { status: 409, body: 'private' }, 'an object with the status 409'],
  ['a `Response`', new Response(null, { status: 502 }), 'an object with the status 502'],
  ['an object with a cause', { cause: new Error('disk full') }, 'disk full'],
  ['any other object', { body: 'private' }, 'an object without a message'],
  ['an error with a message and a cause', new Error('no mail', { cause: unreachable }), 'no mail'],
  ['an array', ['private'], 'an array'],
  ['a number', 7, '7'],
] as const)('the `error` of a job whose step has thrown %s describes it', async (row) => {
  const { state } = await ran(jobOf(() => Promise.reject(row[1])));
  expect((await state()).output).toEqual({ outcome: 'failed', step: 'resize', error: row[2] });
});
