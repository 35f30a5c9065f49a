import { expect, test } from 'vitest';
import { z } from 'zod';
import * as mini from 'zod/mini';
import { z as z3 } from 'zod/v3';
import { check, validatorOf } from '../../../src/actors/running/standard-schema.ts';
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
  ['zod/mini', mini.object({ id: mini.string() })],
  ['zod 3', z3.object({ id: z3.string() })],
])('a synchronous schema of %s returns its own result at once', (_, schema) => {
  for (const value of [{ id: ' a ' }, { id: 1 }, { id: 'a', more: 1 }, undefined, null]) {
    expect(validatorOf(schema)(value)).toEqual(schema['~standard'].validate(value));
  }
});

test('once a schema of zod/mini has been asynchronous, a check that throws runs once', async () => {
  const { state, isFree } = database();
  const validate = validatorOf(mini.string().check(mini.refine(isFree, 'taken')));
  expect(await validate('bob')).toEqual({ value: 'bob' });
  expect((await validate('ann')).issues).toMatchObject([{ message: 'taken' }]);
  Object.assign(state, { isDown: true, queries: 0 });
  await expect(validate('bob')).rejects.toThrow('the database is down');
  expect(state.queries).toBe(1);
});
