// Planted bugs in steps, histories, feeds, indexes and posts, for the model campaign or a test.
import { edit } from '../../harness/bundle.mjs';

const TABLES = 'src/durable/store/memory/memory-tables.ts';
const FEEDS = 'src/durable/store/memory/memory-feeds.ts';
const INBOX = 'src/durable/store/memory/inbox.ts';
const QUEUE = 'src/durable/entity/requests/queue.ts';
const DEFERRED = 'src/durable/executor/deferred-events.ts';
const INBOX_TESTS = 'test/durable/entities/inbox.test.ts';
const STORE_TESTS = 'test/durable/store/memory/memory-store.test.ts';
const TRANSACTION_TESTS = 'test/durable/store/postgres/user-transaction.integration.test.ts';
const MAY_WRITE = 'if (!this.#owns(request) || tag !== request.was) return false;';

/** Breaks atomicity: runs `part` of a write although the store rejects the write. */
const untied = (part) =>
  edit(TABLES, MAY_WRITE, MAY_WRITE.replace('return false;', `{ ${part}; return false; }`));

/** A bug has a `test` if it needs PostgreSQL, or a race that random runs rarely produce. */
export const KIND_MUTANTS = [
  {
    name: 'steps: a store error is not retried, so a running attempt is discarded',
    edits: [
      edit(
        'src/durable/entity/storage/stored-entity.ts',
        'return this.retriesFailures ? this.#untilDone(statement) : statement();',
        'return statement();',
      ),
    ],
  },
  {
    name: 'deferred events: the newest is processed first',
    edits: [
      edit(DEFERRED, 'const next = this.#waiting.find(', 'const next = this.#waiting.findLast('),
    ],
  },
  {
    name: 'deferred events: they are not restored when an entity is loaded',
    edits: [edit(DEFERRED, 'this.#waiting = stored?.waiting ?? [];', 'this.#waiting = [];')],
  },
  {
    name: 'deferred events: the record forgets those that wait in the store',
    edits: [edit(DEFERRED, 'stored?.queued ? new DeferredQueues(stored.queued) : null', 'null')],
  },
  {
    name: 'timers: a timer fires without checking the inbox for earlier messages',
    edits: [
      edit(
        QUEUE,
        'this.hasRows ? NEVER_READ.at : notAfter(this.#entries[0], this.#inboxRead.at)',
        'Infinity',
      ),
    ],
  },
  {
    name: 'history: a rejected write still appends its transitions',
    test: { file: STORE_TESTS, title: 'contains only the transitions of stored writes' },
    edits: [
      untied(
        'for (const row of request.history ?? []) this.#history.add(kind, key, columns.born, row)',
      ),
    ],
  },
  {
    name: 'indexes: a rejected write still updates the index',
    test: {
      file: STORE_TESTS,
      title: 'index the fields of stored writes, but not of refused ones',
    },
    edits: [untied('this.#searches.write(request)')],
  },
  {
    name: 'feeds: a rejected write still publishes its transitions',
    test: { file: STORE_TESTS, title: 'are not queued by a write that is refused' },
    edits: [
      untied(`for (const row of sent.filter(({ kind }) => kind.includes('/')))
        this.#inbox.add(row.kind, { ...row, event: null }, this.now)`),
    ],
  },
  {
    name: 'feeds: deleting an entity also deletes its undelivered transitions',
    edits: [
      edit(
        TABLES,
        'if (erases !== undefined) {',
        `if (erases !== undefined) {
           for (const { id } of this.#inbox.rowsOf(kind + '/steady', key, 999))
             this.#inbox.take(kind + '/steady', key, id);`,
      ),
    ],
  },
  {
    name: 'feeds: a shard owner writes only to the feeds that its own code version declares',
    test: {
      file: 'test/durable/entities/history.test.ts',
      title: 'begin when the feed is deployed',
    },
    edits: [
      edit(
        'src/durable/entity/storage/transition-rows.ts',
        'if (begun === undefined && ofPeers.length === 0) return',
        'return',
      ),
    ],
  },
  {
    name: 'feeds: a high-water mark skips undelivered transitions with lower ids',
    edits: [
      edit(
        FEEDS,
        'this.#locks.set(row, holder);',
        `if (id < this[queue]) { this.#inbox.take(queue, key, id); return null; }
         this[queue] = id;
         this.#locks.set(row, holder);`,
      ),
    ],
  },
  {
    name: 'feeds: a consumer overtakes a transition that another consumer has locked',
    edits: [edit('src/durable/feed/delivery.ts', 'if (!body || failure ||', 'if (failure ||')],
  },
  {
    name: 'feeds: transitions are dequeued outside the transaction of the consumer',
    edits: [
      edit(FEEDS, 'this.#locks.set(row, holder);', 'this.#inbox.take(queue, key, id);'),
      edit(FEEDS, ' && taken.every(isHeld)', ''),
    ],
  },
  {
    name: 'inbox: a post that is retried after a lost reply is not deduplicated',
    edits: [edit(TABLES, 'if (this.#once.get(idOf(kind, key))?.has(id)) return;', '')],
  },
  {
    name: 'inbox: the timeout of a queued post restarts although no post has succeeded',
    rule: 'a call outlasted its time limit',
    edits: [
      edit(
        'src/durable/routing/burst-deadline.ts',
        'this.#queue?.progressAt ?? endedAt',
        'this.#queue ? this.calledAt + DURABLE.askMs : endedAt',
      ),
    ],
  },
  {
    name: 'inbox: polling does not wake the receiver, so delivery depends on notifications',
    edits: [
      edit(
        'src/durable/scheduler/inbox-poll.ts',
        "if (!waking.add(key, 'creation')) this.#mustPollAgain = true;",
        '',
      ),
    ],
  },
  {
    name: 'inbox: reads skip messages that were parked while their entity was halted',
    edits: [
      edit(
        INBOX,
        'const copies = rows.map(',
        'const copies = rows.filter((row) => !row.isParked).map(',
      ),
    ],
  },
  {
    name: 'inbox: a rejected write still sends its outgoing messages',
    test: {
      file: STORE_TESTS,
      title: 'a rejected write changes no message',
    },
    edits: [
      untied(`for (const row of sent.filter(({ kind }) => !kind.includes('/')))
        this.#inbox.add(row.kind, { ...row, event: null }, this.now)`),
    ],
  },
  {
    name: 'inbox: the receiver processes a possibly stale copy carried by the notification',
    test: {
      file: INBOX_TESTS,
      title: 'a message does not run again when its notification arrives',
    },
    // A global map simulates the notification's payload: a copy of the oldest inbox row. No row is
    // queued twice, so the only fault is a copy that arrives after its row has been processed.
    // The store refuses a write whose rows are gone, so that check is removed too.
    edits: [
      edit(TABLES, 'request.consumed?.some(', '[].some('),
      edit(INBOX, '#lastId = 0;', '#lastId = 0; copies = (globalThis.copies = new Map());'),
      edit(
        INBOX,
        'const bytes = bytesOfMessage(row);',
        `const bytes = bytesOfMessage(row);
         const first = this.rowsOf(kind, key, 1)[0] ?? { id, at, once, body, event };
         globalThis.copies.set(kind + '/' + key, first);`,
      ),
      edit(
        'src/durable/scheduler/entity-table.ts',
        'this.poll.notify(kind, key, cause, this.#wakers.get(kind)?.waking);',
        `const row = globalThis.copies.get(kind + '/' + key);
         if (row) this.entity(kind, key)?.add({ type: 'row', row }, null);
         globalThis.copies.delete(kind + '/' + key);
         this.poll.notify(kind, key, cause, this.#wakers.get(kind)?.waking);`,
      ),
      edit(
        QUEUE,
        'this.#last += 1;',
        `if (request.row && this.#entries.some((e) => e.request.row?.id === request.row.id)) return;
         this.#last += 1;`,
      ),
      edit(
        QUEUE,
        'const entries = rows.map(',
        `this.#entries = this.#entries.filter((e) => !rows.some(({ id }) => id === e.request.row?.id));
         const entries = rows.map(`,
      ),
    ],
  },
  {
    name: 'inbox: a high-water mark skips messages that commit late with lower ids',
    test: {
      file: TRANSACTION_TESTS,
      title: 'is delivered when it commits long after later posts have run',
    },
    edits: [
      edit(
        'src/durable/entity/batch/batch.ts',
        'const content = fromRow(',
        `if (row.id < this.record.cursor) return void this.parts.ran.push(row.id);
         this.record.cursor = row.id;
         const content = fromRow(`,
      ),
      edit(
        'src/durable/entity/batch/batch.ts',
        'this.entity = record.id;',
        'this.entity = record.id; this.record = record;',
      ),
    ],
  },
  {
    name: 'inbox: each connection caches a range of ids, which breaks message order',
    test: {
      file: TRANSACTION_TESTS,
      title: 'runs after those that other connections have committed before it',
    },
    edits: [edit('src/durable/store/postgres/schema.ts', '(cache 1)', '(cache 20)')],
  },
  {
    name: 'inbox: messages that were read with a stale entity state are still processed',
    test: {
      file: INBOX_TESTS,
      title: 'messages run once even if the previous owner commits them',
    },
    edits: [
      edit(QUEUE, 'this.#entries];\n    this.dropRows(true);', 'this.#entries];'),
      edit(
        'src/durable/entity/entity.ts',
        'error instanceof OutdatedError && queue.hasRows',
        'false',
      ),
      // The write checks that its messages are still in the inbox, which would mask the bug.
      edit('src/durable/entity/batch/batch.ts', 'this.parts.consumed.push(row);', ''),
    ],
  },
  {
    name: 'inbox: a rejected write still deletes the messages that it processed',
    test: {
      file: 'test/durable/store/postgres/postgres-store.integration.test.ts',
      title: 'a rejected write changes no message',
    },
    edits: [
      edit('src/durable/store/postgres/writes.ts', `where \${IS_STORED} and (\n`, 'where (\n'),
    ],
  },
  {
    name: 'inbox: a rejected write still dead-letters a message for a missing entity',
    test: {
      file: 'test/durable/store/memory/memory-store.test.ts',
      title: 'a message that was refused for a missing entity',
    },
    edits: [
      untied(`for (const refusal of request.body === null ? refused : []) {
        const row = this.#inbox.take(kind, key, refusal.id);
        if (row !== null) this.#dead.add(row, refusal);
      }`),
    ],
  },
  {
    name: 'inbox: parked messages are never polled again',
    test: {
      file: INBOX_TESTS,
      title: 'messages that waited for a halted entity run without a further call',
    },
    edits: [
      edit('src/durable/scheduler/inbox-poll.ts', 'isSweep || !kind.isParked', '!kind.isParked'),
    ],
  },
];
