/** The causes of the asks that an overload has refused. */
import { fieldsOf } from '../fields.ts';

const CODE = 'OVERLOAD';

/** All refusals share their cause, because a stack trace is slow to create and to send. */
function sharedCause(message: string): Error {
  return Object.assign(new Error(message), { code: CODE, stack: `Error: ${message}` });
}

export const NODE_OVERLOADED = sharedCause(
  'its node gets more asks than it can answer, so this one was refused before it started',
);

export const SERVER_OVERLOADED = sharedCause(
  'the server gets more asks than it can answer one at a time, so this one was refused before it started',
);

/** Whether the value is one of these causes, or a copy that another node has sent. */
export function isOverloadCause(cause: unknown): boolean {
  return fieldsOf(cause).code === CODE;
}

/** The wording of the error with which the ask of an overloaded room or entity fails. */
export const OVERLOAD_WORDING = {
  text: 'its node is overloaded, and has refused the event before it ran',
  hint: 'Retry after a backoff. If that keeps happening, add nodes, spread the events over more keys, or make the machine faster.',
} as const;
