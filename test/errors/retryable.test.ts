/** Retry loops of applications depend on which reasons are retryable. */
import { expect, test } from 'vitest';
import { AskError, type AskReason, ConnectError, type ConnectReason } from '../../src/index.ts';
import {
  HandlerTimeoutError,
  RequestTimeoutError,
  ShardOwnerLostError,
} from '../../src/sharding/index.ts';

const entriesOf = <TReason extends string>(table: Record<TReason, boolean>) =>
  Object.entries(table) as [TReason, boolean][];

test.each(
  entriesOf<AskReason>({
    timeout: true,
    node_down: true,
    no_actor: true,
    stopped: true,
    stopping: true,
    busy: true,
    no_transition: true,
    cancelled: false,
    failed: false,
    invalid: false,
    not_an_event: false,
    not_allowed: false,
    not_serializable: false,
    overloaded: false,
  }),
)('an ask that fails with %s has retryable: %s', (reason, retryable) => {
  expect(new AskError('a', reason, 'no').retryable).toBe(retryable);
});

test.each([
  new AskError('a', 'timeout', 'maybe'),
  new AskError('a', 'node_down', 'maybe'),
  new AskError('a', 'stopped', 'yes'),
  new RequestTimeoutError(1, 5_000),
  new HandlerTimeoutError(1, 5_000),
  new ShardOwnerLostError(1, 'a'),
])(
  'the hint of a retryable error mentions idempotency if the work may already have been done: $message',
  (error) => {
    expect(error).toMatchObject({ retryable: true, hint: expect.stringContaining('idempotent') });
  },
);

test.each(
  entriesOf<ConnectReason>({
    timeout: true,
    refused: true,
    unreachable: true,
    leaving: true,
    busy: true,
    stale: true,
    auth: false,
    certificate: false,
    plaintext: false,
    version: false,
    cluster_name: false,
    self: false,
    already_connected: false,
    name_conflict: false,
    wrong_peer: false,
    protocol: false,
  }),
)('a connect that fails with %s has retryable: %s', (reason, retryable) => {
  expect(new ConnectError('a', reason).retryable).toBe(retryable);
});
