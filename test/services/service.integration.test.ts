import { expect, test } from 'vitest';
import { simulated } from './simulated.ts';

test("Fastify's `params` and `query` can be an input", async () => {
  const { on, outcome, users } = await simulated(1);
  await outcome(on(1).serve('users', { echo: (input) => input }));
  const app = (await import('fastify')).fastify();
  app.get('/:id', ({ params, query }) => outcome(users.ask('echo', [params, query])));
  expect((await app.inject('/u1?page=2')).json()).toEqual([{ id: 'u1' }, { page: '2' }]);
});
