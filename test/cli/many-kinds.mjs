/** The kinds of `bookings.mjs`, and four more. */
import { defineKind } from 'chartmesh/durable';
import { createMachine } from 'xstate';

export * from './bookings.mjs';
export const [w, x, y, z] = [...'wxyz'].map((name) =>
  defineKind({ name, machine: createMachine({}) }),
);
