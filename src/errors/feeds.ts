/** The error class for feeds. */
import { type Cause, preview, ReasonError } from '../errors.ts';
import { textOf } from './short-text.ts';

const AGAIN = 'The entry is retried with backoff, and later entries of its entity wait.';

const FEED_ADVICE = {
  hints: {
    threw: `Correct the handler or its data, or make it skip this entry by returning. ${AGAIN}`,
    timeout: `Do slow work in a machine's step instead of the handler. On PostgreSQL \`timeoutMs\` raises the limit. ${AGAIN}`,
    swallowed: `Avoid the SQL error with \`on conflict\`, or recover from it with a savepoint and \`rollback to\`. ${AGAIN}`,
    commit: `Check why the database refused the commit, for example because of a deferred constraint. ${AGAIN}`,
    unreadable: `${AGAIN} Upgrade chartmesh on this node. If the entry is damaged, delete its row from chartmesh_inbox by its id: the handler then never gets it.`,
    store: 'Check the store. No entry is lost, and the feed resumes automatically.',
    own_transaction:
      'Return from the handler to commit, or throw to roll back. Savepoints are allowed.',
    late_query: 'Await each tx.query() before the handler returns. This statement was not run.',
    would_wait:
      "Read the entry's `context` instead, and send events with post(event, { tx }). The " +
      'handler holds the lock on the database file.',
    guest: 'Call feed() on a node that serves the kind.',
    undeclared: 'Declare the feed in `feeds` and consume it, or remove it with dropFeed().',
    unconsumed:
      'Call feed() on a node that serves the kind. If a node already does, its handler is not keeping up.',
    backlog:
      'Start the consumer with feed(), or fix its handler. Then repeat the backfill, which resumes where it stopped. With `restart`, it starts over and repeats its entries.',
    deploying:
      'Deploy the feed and this release to all nodes of the kind. Then repeat the backfill, which resumes where it stopped. With `restart`, it starts over and repeats its entries.',
  },
  retryable: ['threw', 'timeout', 'swallowed', 'commit', 'store', 'backlog', 'deploying'],
} as const;

export type FeedErrorReason = keyof typeof FEED_ADVICE.hints;

const TEXTS: Record<FeedErrorReason, string> = {
  threw: 'its handler threw',
  timeout: 'its handler timed out',
  swallowed: 'its handler continued after a failed statement',
  commit: 'its transaction has failed',
  unreadable: 'an entry cannot be read',
  store: 'its store fails',
  own_transaction: 'its handler may not begin or end a transaction',
  late_query: 'its handler used `tx` after it returned',
  would_wait: 'on SQLite a call to entities within its handler would deadlock',
  guest: 'a guest has no store, and consumes nothing',
  undeclared: 'it has a backlog, and this node does not declare it',
  unconsumed: 'it has a backlog',
  backlog: 'its backfill has stopped, because its backlog does not shrink',
  deploying: 'its backfill has stopped, because a node does not declare it',
};

export class FeedError extends ReasonError<FeedErrorReason> {
  readonly code = 'FEED_FAILED';
  /** The kind and the feed, like `orders/invoices`. */
  readonly feed: string;

  constructor(feed: string, reason: FeedErrorReason, options: Cause & { detail?: string } = {}) {
    const detail = options.detail === undefined ? '' : ` (${options.detail})`;
    const cause = 'cause' in options ? `: ${textOf(options.cause)}` : '';
    super(
      `The feed ${preview(feed)}: ${TEXTS[reason]}${detail}${cause}`,
      reason,
      FEED_ADVICE,
      options,
    );
    this.feed = feed;
  }
}
