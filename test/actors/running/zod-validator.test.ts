import { setImmediate } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import * as mini from 'zod/mini';
import { z as z3 } from 'zod/v3';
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

test('an asynchronous check that throws runs once, and fails only the call', async () => {
  const { state, isFree } = database();
  const add = validated(z.object({ name: z.string().refine(isFree, 'taken') }), ({ name }) => name);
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

test.each([
  ['zod', z.strictObject({ id: z.string().trim(), count: z.number().default(1) })],
  ['zod with a default', z.object({ id: z.string() }).default({ id: 'none' })],
  ['zod with a union', z.union([z.undefined(), z.object({ id: z.email() })])],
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
