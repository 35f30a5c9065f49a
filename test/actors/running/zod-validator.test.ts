import { setImmediate } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { z as newest } from 'zod';
import * as mini from 'zod/mini';
import { z as z3 } from 'zod/v3';
import { z as older } from 'zod-older';
import * as olderMini from 'zod-older/mini';
import {
  asyncValidatorOf,
  check,
  validatorOf,
} from '../../../src/actors/running/standard-schema.ts';
import { validated } from '../../../src/index.ts';

/** Vitest fails the run if one of the rejections of this check is unhandled. */
function database() {
  const state = { isDown: false, queries: 0 };
  const isFree = async (name: string) => {
    state.queries += 1;
    if (state.isDown) throw new Error('the database is down');
    return name !== 'ann';
  };
  return { state, isFree };
}

describe.each<[string, typeof newest, typeof mini]>([
  ['4.7', newest, mini],
  ['4.6', older as never, olderMini as never],
])('with zod %s', (_, z, mini) => {
  test('an asynchronous check that throws runs once, and fails only the call', async () => {
    const { state, isFree } = database();
    const add = validated(
      z.object({ name: z.string().refine(isFree, 'taken') }),
      ({ name }) => name,
    );
    const call = (name: string) => add({ name }, undefined as never);
    state.isDown = true;
    await expect(call('bob')).rejects.toThrow('the database is down');
    state.isDown = false;
    const [taken, free] = [call('ann').catch(({ data }) => data), call('bob')];
    expect(await taken).toEqual({ issues: [{ message: 'taken', path: ['name'] }] });
    expect([await free, state.queries]).toEqual(['bob', 3]);
  });

  test('where a schema must be synchronous, a check that rejects only refuses the message', () => {
    const { state, isFree } = database();
    state.isDown = true;
    expect([check(z.string().refine(isFree), 'bob'), state.queries]).toEqual([
      { ok: false, problem: 'the schema must be synchronous, but returned a promise' },
      1,
    ]);
  });

  test('where a schema must be synchronous, a transform of zod/mini inside it runs', () => {
    const length = mini.pipe(
      mini.string(),
      mini.transform((text) => text.length),
    );
    expect(check(z.object({ text: length }), { text: 'abc' })).toEqual({
      ok: true,
      value: { text: 3 },
    });
  });

  test('such a transform inside a lazy part runs if only `~standard` is passed', () => {
    const length = mini.pipe(
      mini.string(),
      mini.transform((text) => text.length),
    );
    const schema = z.object({ text: z.lazy(() => length) });
    const result = check({ '~standard': schema['~standard'] }, { text: 'abc' });
    expect(result).toEqual({ ok: true, value: { text: 3 } });
  });

  test('where a schema must be synchronous, a transform that rejects only refuses the message', async () => {
    const { state, isFree } = database();
    state.isDown = true;
    const schema = z.object({ name: z.string().transform(isFree) });
    // zod compiles an object's parser after a few runs.
    const results = [1, 2, 3, 4].map(() => check(schema, { name: 'bob' }).ok);
    await setImmediate();
    expect([results, state.queries]).toEqual([[false, false, false, false], 4]);
  });

  test.each<[string, (isFree: IsFree) => newest.ZodType, unknown]>([
    [
      'a list',
      (isFree) => z.array(z.object({ a: z.string().refine(isFree).optional() })),
      [{ a: 'bob' }],
    ],
    ['a union', (isFree) => z.union([z.number(), z.string().transform(isFree)]), 'bob'],
    [
      'a record',
      (isFree) =>
        z.record(
          z.string(),
          z.custom((name) => isFree(`${name}`)),
        ),
      { a: 'bob' },
    ],
    ['a lazy part', (isFree) => z.tuple([z.lazy(() => z.string().refine(isFree))]), ['bob']],
    [
      'a codec',
      (isFree) => z.codec(z.string(), z.boolean(), { decode: isFree, encode: String }),
      'bob',
    ],
    [
      '`superRefine`',
      (isFree) => z.string().superRefine(async (name) => void (await isFree(name))),
      'bob',
    ],
    [
      '`check`',
      (isFree) => z.string().check(async ({ value }) => void (await isFree(value))),
      'bob',
    ],
    ['`catchall`', (isFree) => z.object({}).catchall(z.string().refine(isFree)), { a: 'bob' }],
  ])('an asynchronous check in %s runs once', async (_, schemaOf, input) => {
    for (const validator of [validatorOf, asyncValidatorOf]) {
      const { state, isFree } = database();
      const { issues } = await validator(schemaOf(isFree))(input);
      expect([issues, state.queries]).toEqual([undefined, 1]);
    }
  });

  test('a schema without refinements and transforms uses the quick parser everywhere', () => {
    let defaults = 0;
    const tree: newest.ZodType = z.object({
      id: z.email().trim(),
      count: z.number().default(() => ++defaults),
      get children() {
        return z.array(tree);
      },
    });
    // The slow parser is reached through these two methods.
    Object.defineProperties(tree, { transform: { value: fail }, safeParseAsync: { value: fail } });
    const input = { id: 'a@b.example', children: [] };
    expect([validatorOf(tree)(input), asyncValidatorOf(tree)(input), check(tree, input)]).toEqual([
      { value: { ...input, count: 1 } },
      { value: { ...input, count: 2 } },
      { ok: true, value: { ...input, count: 3 } },
    ]);
  });

  test.each([1, 2])(
    'a function may build a recursive schema with %i getters anew for each level',
    async (count) => {
      const tree = (): newest.ZodType =>
        z.object({
          get left() {
            return tree().optional();
          },
          get right() {
            return (count === 2 ? tree() : z.string()).optional();
          },
        });
      const input = { left: { left: {} } };
      expect(await validated(tree(), (value) => value)(input, undefined as never)).toEqual(input);
    },
  );

  test('a recursive schema may be defined after the method that uses it', async () => {
    const outer = z.object({
      get inner() {
        return inner;
      },
    });
    const method = validated(outer, (input) => input.inner);
    const inner = z.string();
    expect(await method({ inner: 'a' }, undefined as never)).toBe('a');
  });
});

function fail(): never {
  throw new Error('the slow parser was used');
}

test.each([
  ['zod', newest.strictObject({ id: newest.string().trim(), count: newest.number().default(1) })],
  ['zod with a default', newest.object({ id: newest.string() }).default({ id: 'none' })],
  ['zod with a union', newest.union([newest.undefined(), newest.object({ id: newest.email() })])],
])('a synchronous schema of %s returns its own result at once', (_, schema) => {
  for (const value of [{ id: ' a ' }, { id: 1 }, { id: 'a', more: 1 }, undefined, null]) {
    expect(validatorOf(schema)(value)).toEqual(schema['~standard'].validate(value));
  }
});

type IsFree = (name: string) => Promise<boolean>;

describe.each([
  ['zod/mini', (isFree: IsFree) => mini.optional(mini.string().check(mini.refine(isFree)))],
  ['zod 3', (isFree: IsFree) => z3.string().refine(isFree).optional()],
])('with %s', (_, schemaOf) => {
  test('with the validator that `expose` uses, a check that throws runs once', async () => {
    const { state, isFree } = database();
    const validate = asyncValidatorOf(schemaOf(isFree));
    state.isDown = true;
    await expect(validate('bob')).rejects.toThrow('the database is down');
    state.isDown = false;
    expect((await validate('ann')).issues).toHaveLength(1);
    expect([await validate('bob'), state.queries]).toEqual([{ value: 'bob' }, 3]);
  });

  test('a check that catches its own errors refuses the call while its database is down', async () => {
    const { state, isFree } = database();
    const schema = schemaOf((name) => isFree(name).catch(() => false));
    const add = validated(schema, (name) => name);
    state.isDown = true;
    await expect(add('bob', undefined as never)).rejects.toMatchObject({ code: 'invalid' });
    state.isDown = false;
    expect(await add('bob', undefined as never)).toBe('bob');
  });

  test('a call that is cancelled while a check waits does not run', async () => {
    const user = new AbortController();
    const isFree = () => setImmediate(true).finally(() => user.abort());
    const add = validated(schemaOf(isFree), (name) => name);
    const call = add('bob', { signal: user.signal } as never);
    await expect(call).rejects.toMatchObject({ name: 'AbortError' });
  });

  test('a cancelled call runs if no check had to wait', async () => {
    const add = validated(schemaOf(database().isFree), () => 'ran');
    expect(await add(undefined, { signal: AbortSignal.abort() } as never)).toBe('ran');
  });

  test('messages that need no asynchronous check are accepted after one that did', async () => {
    const schema = schemaOf(database().isFree);
    expect(check(schema, 'bob').ok).toBe(false);
    await validatorOf(schema)('bob');
    expect(check(schema, undefined)).toEqual({ ok: true, value: undefined });
  });
});

test.each([
  ['zod/mini', mini.union([mini.number(), mini.array(mini.object({ id: mini.number() }))])],
  ['zod 3', z3.optional(z3.union([z3.number(), z3.array(z3.object({ id: z3.number() }))]))],
])('with a synchronous schema of %s, the calls of a method start in order', async (_, schema) => {
  const started: unknown[] = [];
  const method = validated(schema as never, (input: unknown) => started.push(input));
  const inputs = [[{ id: 1 }, { id: 2 }], 3, [], 4];
  await Promise.all(inputs.map((input) => method(input, undefined as never)));
  expect(started).toEqual(inputs);
});
