import { assign, setup } from 'xstate';
import { SpawnError } from '../../src/errors/actors.ts';

export const counter = setup({
  types: { context: {} as { readonly count: number } },
}).createMachine({
  context: { count: 0 },
  on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
});

export async function refusal(promise: Promise<unknown>): Promise<SpawnError> {
  const error = await promise.then(
    () => null,
    (reason: unknown) => reason,
  );
  if (error instanceof SpawnError) return error;
  throw new Error(`no SpawnError but ${String(error)}`);
}
