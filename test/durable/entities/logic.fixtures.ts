import { assign } from 'xstate';

export const GO = { type: 'go' };
export const count = assign<{ n: number }, never, undefined, never, never>({
  n: ({ context }) => context.n + 1,
}) as never;
