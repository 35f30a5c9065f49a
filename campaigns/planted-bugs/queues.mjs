// Planted bugs in what a queue promises. The campaign `queues` has to find each.
import { edit } from '../../harness/bundle.mjs';

const KEYED = 'src/durable/keyed';

const bug = (name, rule, ...change) => ({ name, rule, edits: [edit(...change)] });

export const QUEUE_MUTANTS = [
  bug(
    'a read skips an item that has committed late',
    'an item is reordered',
    `${KEYED}/backlog.ts`,
    'for (const item of page) this.#items.set(item.row.id, item);',
    `this.cursor ??= 0;
    const isLate = (item) => item.row.id < this.cursor && !this.seen?.has(item.row.id);
    const sorted = page.toSorted((a, b) => isLate(a) - isLate(b));
    this.seen = new Set(page.map(({ row }) => row.id));
    this.cursor = Math.max(this.cursor, ...this.seen);
    for (const item of sorted) this.#items.set(item.row.id, item);`,
  ),
  bug(
    'a row is deleted before its call has ended',
    'an item is lost',
    `${KEYED}/turn.ts`,
    'tally.claimed = items;',
    "tally.claimed = items; for (const item of items) item.outcome = 'ran';",
  ),
  bug(
    'an item that has failed is passed over',
    'an item is reordered',
    `${KEYED}/backlog.ts`,
    'item.isClaimed = false;',
    '{ item.isClaimed = false; this.#items.delete(item.row.id); }',
  ),
  bug(
    'an open turn ignores a pause',
    'a paused key runs',
    `${KEYED}/key-state.ts`,
    'OPEN.includes(fieldsOf(snapshot).value)',
    "[...OPEN, 'paused'].includes(fieldsOf(snapshot).value)",
  ),
  bug(
    'an item with once leaves no receipt',
    'a once runs twice',
    `${KEYED}/outcomes.ts`,
    "if (once === null || outcome === 'duplicate') continue;",
    'continue;',
  ),
  bug(
    'a call that ends during a hand-over is not stored',
    'an item is repeated',
    `${KEYED}/turn.ts`,
    'if (isAborted) return;',
    'if (isAborted || owner.isStopping()) return;',
  ),
  bug(
    'a throttled key is never woken',
    'a key is stuck',
    `${KEYED}/queue-machine.ts`,
    "after: { window: 'choosing' }",
    'after: {}',
  ),
  bug(
    'a key in memory does not notice new items',
    'a key is stuck',
    'src/durable/entity/entity.ts',
    'backlog.isStale = true;',
    'this.#usedAt = this.#host.clock.now() + 60_000;',
  ),
  bug(
    'a backoff ignores retryAfterMs',
    'retryAfterMs is ignored',
    `${KEYED}/failed-turn.ts`,
    'retryDelayMs(delays, attempt, error,',
    'retryDelayMs(delays, attempt, null,',
  ),
  bug(
    'open turns reserve nothing of keyRate',
    'keyRate is exceeded',
    `${KEYED}/key-rate.ts`,
    'left - reserved',
    'left',
  ),
  bug(
    'a key opens one turn too many',
    'perKey is exceeded',
    `${KEYED}/queue-machine.ts`,
    'rules.perKey ?? 1;',
    '(rules.perKey ?? 1) + 1;',
  ),
  bug(
    'a turn makes many calls with one permit of a rate',
    'the rate of the limit is exceeded',
    `${KEYED}/queue-machine.ts`,
    '|| limitOf(context)?.rate',
    '',
  ),
  bug(
    'a turn goes on for a second',
    'an item is repeated',
    'src/limits/queues.ts',
    'turnMs: 50,',
    'turnMs: 1_000,',
  ),
];
