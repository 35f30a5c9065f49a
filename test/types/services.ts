import { Cluster, type ServiceCall, validated } from 'chartmesh';
import * as v from 'valibot';

const { actors } = Cluster;

interface Meta {
  user: string;
}

const query = v.object({
  id: v.pipe(v.string(), v.transform(Number)),
  page: v.optional(v.number(), 1),
});

export const methods = {
  count: () => 1,
  get: validated(query, async ({ id, page }) => ({ sum: id + page })),
  own: validated(query, (_, call: ServiceCall<Meta>) => call.meta.user),
  rename: (input: { name: string }, call: ServiceCall<Meta>) => call.meta.user ?? input.name,
};
export const users = actors.service<typeof methods>('users');

export async function calls(call: ServiceCall<Meta>, contract: Contract): Promise<void> {
  await actors.serve('users', methods);
  await actors.serve('contract', contract);
  await actors.serve('inline', {
    time: (_input, { timeoutMs }) => timeoutMs.toFixed(),
    next: validated(query, ({ id }, { signal }) => signal.aborted || id + 1),
  });
  (await users.ask('count')) satisfies number;
  (await users.ask('get', { id: '7' }, call)).sum satisfies number;
  (await users.ask('own', { id: '7' }, { ...call, by: { key: 'k' } })) satisfies string | undefined;
  (await actors.service<Contract>('contract').ask('find', 7)) satisfies string;
  await actors.service('untyped').ask('anything', { at: 'all' });
  await actors.group('plain').ask('message', call);

  // @ts-expect-error: there is no such method
  await users.ask('gte', { id: '7' });
  // @ts-expect-error: there is no such method
  await users.waitFor('gte');
  // @ts-expect-error: the caller passes the schema's input, and not its output
  await users.ask('get', { id: 7 });
  // @ts-expect-error: the field is misspelt
  await users.ask('rename', { nmae: 'Ann' });
  // @ts-expect-error: the input is missing
  await users.ask('rename');
  // @ts-expect-error: the options are in the place of the input
  await users.ask('count', call);
  // @ts-expect-error: the reply has no such field
  (await users.ask('get', { id: '7' })).total;
  // @ts-expect-error: a method must be a function
  await actors.serve('wrong', { size: 1 });
  // @ts-expect-error: a method has only one input
  await actors.serve('wrong', { add: (a: number, b: number) => a + b });
  // @ts-expect-error: this is not a schema
  validated({ id: 'string' }, () => 1);
}

export interface Contract {
  find(id: number): Promise<string>;
}
