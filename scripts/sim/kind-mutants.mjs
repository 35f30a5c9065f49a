// Known mistakes in steps, histories, feeds, indexes and posts, for the model campaign or a test.
import { edit } from './bundle.mjs';

const TABLES = 'src/durable/store/memory/memory-tables.ts';
const FEEDS = 'src/durable/store/memory/memory-feeds.ts';
const INBOX = 'src/durable/store/memory/inbox.ts';
const QUEUE = 'src/durable/entity/queue.ts';
const DEFERRED = 'src/durable/executor/deferred-events.ts';
const INBOX_TESTS = 'test/durable/entities/inbox.test.ts';
const TRANSACTION_TESTS = 'test/durable/store/postgres/user-transaction.test.ts';
const MAY_WRITE = 'if (!this.#owns(request) || tag !== request.was) return false;';

/** A part of a write is stored although the record is refused. */
const untied = (part) =>
  edit(TABLES, MAY_WRITE, MAY_WRITE.replace('return false;', `{ ${part}; return false; }`));

/**
 * `seed`: one that has found the mistake. A mistake has a `test` instead if it needs PostgreSQL, or
 * a race that seeds hardly ever play.
 */
export const KIND_MUTANTS = [
  {
    name: 'a failed statement discards the attempts of steps',
    seed: 8,
    edits: [
      edit(
        'src/durable/entity/stored-entity.ts',
        'return this.retriesFailures ? this.#untilDone(statement) : statement();',
        'return statement();',
      ),
    ],
  },
  {
    name: 'the newest deferred event runs first',
    seed: 1,
    edits: [
      edit(DEFERRED, 'const next = this.#waiting.find(', 'const next = this.#waiting.findLast('),
    ],
  },
  {
    name: 'deferred events are kept only in memory',
    seed: 1,
    edits: [edit(DEFERRED, 'this.#waiting = stored?.waiting ?? [];', 'this.#waiting = [];')],
  },
  {
    name: 'a deadline fires without a read of the inbox',
    seed: 1,
    edits: [edit(QUEUE, 'this.hasRows ? NEVER_READ.at : this.#inboxRead.at', 'Infinity')],
  },
  {
    name: 'the history of a refused write is stored',
    seed: 66,
    edits: [
      untied(
        'for (const row of request.history ?? []) this.#history.add(kind, key, columns.born, row)',
      ),
    ],
  },
  {
    name: 'the index follows a refused write',
    seed: 66,
    edits: [untied('this.#searches.write(request)')],
  },
  {
    name: 'feeds get the steps of a refused write',
    seed: 66,
    edits: [
      untied(`for (const row of sent.filter(({ kind }) => kind.includes('/')))
        this.#inbox.add(row.kind, { ...row, event: null }, this.now)`),
    ],
  },
  {
    name: 'forget removes the steps that wait for feeds',
    seed: 1,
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
    name: 'an owner feeds only the feeds that its own program names',
    seed: 66,
    edits: [edit('src/durable/entity/step-rows.ts', 'if (begun === undefined) return', 'return')],
  },
  {
    name: 'a feed remembers the highest id, and skips lower ones',
    seed: 1,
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
    name: 'consumers skip the steps that a rival holds',
    seed: 29,
    edits: [edit('src/durable/feed/delivery.ts', 'if (!body || failure ||', 'if (failure ||')],
  },
  {
    name: 'steps are removed outside the transaction of the consumer',
    seed: 1,
    edits: [
      edit(FEEDS, 'this.#locks.set(row, holder);', 'this.#inbox.take(queue, key, id);'),
      edit(FEEDS, ' && taken.every(isHeld)', ''),
    ],
  },
  {
    name: 'a post that is repeated after a lost reply is stored again',
    seed: 8,
    edits: [edit(TABLES, 'if (this.#once.get(idOf(kind, key))?.has(id)) return;', '')],
  },
  {
    name: 'only nudges wake the receiver of a post or a message',
    seed: 3,
    edits: [
      edit(
        'src/durable/entity/inbox-poll.ts',
        'else if (!waking.add(key, true)) this.#mustPollAgain = true;',
        '',
      ),
    ],
  },
  {
    name: 'the read of an inbox leaves parked posts and messages out',
    seed: 3,
    edits: [
      edit(
        INBOX,
        'const copies = rows.map(',
        'const copies = rows.filter((row) => !row.isParked).map(',
      ),
    ],
  },
  {
    name: 'the messages of a refused write are sent',
    seed: 7,
    edits: [
      untied(`for (const row of sent.filter(({ kind }) => !kind.includes('/')))
        this.#inbox.add(row.kind, { ...row, event: null }, this.now)`),
    ],
  },
  {
    name: 'a nudge carries the post or message, and the receiver runs that copy',
    seed: 7,
    // A global map stands for the frame. The copy is that of the oldest row, and no row is in the
    // queue twice, so the only harm is a copy that comes after its row has run.
    edits: [
      edit(INBOX, '#lastId = 0;', '#lastId = 0; copies = (globalThis.copies = new Map());'),
      edit(
        INBOX,
        'const id = this.#lastId;',
        `const id = this.#lastId;
         const first = this.rowsOf(kind, key, 1)[0] ?? { id, at, once, body, event };
         globalThis.copies.set(kind + '/' + key, first);`,
      ),
      edit(
        'src/durable/entity/entity-table.ts',
        'if (!this.#wakers.get(kind)?.waking.add(key, true)) this.poll.soon();',
        `const row = globalThis.copies.get(kind + '/' + key);
         if (row) this.entity(kind, key)?.add({ type: 'row', row }, null);
         globalThis.copies.delete(kind + '/' + key);
         if (!this.#wakers.get(kind)?.waking.add(key, true)) this.poll.soon();`,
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
    name: 'a receiver remembers the highest id, and skips lower ones',
    test: {
      file: TRANSACTION_TESTS,
      title: 'is delivered when it commits long after later posts have run',
    },
    edits: [
      edit(
        'src/durable/entity/batch.ts',
        'const content = fromRow(',
        `if (row.id < this.record.cursor) return void this.parts.ran.push(row.id);
         this.record.cursor = row.id;
         const content = fromRow(`,
      ),
      edit(
        'src/durable/entity/batch.ts',
        'this.entity = record.id;',
        'this.entity = record.id; this.record = record;',
      ),
    ],
  },
  {
    name: 'each connection has a cache of ids for the inbox',
    test: {
      file: TRANSACTION_TESTS,
      title: 'runs after those that other connections have committed before it',
    },
    edits: [edit('src/durable/store/postgres/schema.ts', '(cache 1)', '(cache 20)')],
  },
  {
    name: 'rows that were read with an outdated record still run',
    test: {
      file: INBOX_TESTS,
      title: 'messages that the last owner has run after the read of the next one run once',
    },
    edits: [
      edit(QUEUE, 'this.#entries];\n    this.dropRows(true);', 'this.#entries];'),
      edit(
        'src/durable/entity/entity.ts',
        'error instanceof OutdatedError && queue.hasRows',
        'false',
      ),
      // The write's check of its messages would otherwise hide the mistake.
      edit('src/durable/entity/batch.ts', 'this.parts.consumed.push(row);', ''),
    ],
  },
  {
    name: 'a refused write removes its posts and messages from the inbox',
    test: {
      file: 'test/durable/store/postgres/postgres-store.test.ts',
      title: 'a write that is not stored changes no message, beside one that is',
    },
    edits: [
      edit('src/durable/store/postgres/writes.ts', `where \${IS_STORED} and (\n`, 'where (\n'),
    ],
  },
  {
    name: 'a message for no entity becomes a dead letter without a stored write',
    test: {
      file: 'test/durable/store/memory/memory-store.test.ts',
      title: 'a message for no entity is no dead letter when the entity has begun meanwhile',
    },
    edits: [
      untied(`for (const refusal of request.body === null ? refused : []) {
        const row = this.#inbox.take(kind, key, refusal.id);
        if (row !== null) this.#dead.add(row, refusal);
      }`),
    ],
  },
  {
    name: 'no poll looks at parked posts and messages again',
    test: {
      file: INBOX_TESTS,
      title: 'parked messages run without a further call when the node dies right after a retry',
    },
    edits: [
      edit('src/durable/entity/inbox-poll.ts', 'isSweep || !kind.isParked', '!kind.isParked'),
    ],
  },
];
