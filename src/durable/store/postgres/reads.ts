/**
 * Reads records in batches, together with their receipts (stored replies) and inbox messages.
 *
 * The size of a result is not known in advance, so the first attempt has a small byte limit, called
 * the budget. If a result exceeds the budget, the server returns only its size. That read is then
 * retried with a larger budget and a timeout to match. Retries have their own queues, one for
 * medium and one for large results.
 */
import { DURABLE } from '../../../limits/durable.ts';
import type { Clock } from '../../../ports.ts';
import { BatchQueue } from '../batch-queue.ts';
import type { InboxRow, ReadRequest, ReadResult, StoredReceipt } from '../entity-store.ts';
import { firstMessages } from '../inbox-pages.ts';
import { timeoutForSizeMs } from '../storable.ts';
import { bytesIn, numberIn, statusIn } from './columns.ts';
import { Parameters, rowsOf } from './parameters.ts';
import { entityOf } from './sql.ts';
import type { Parameter, Row } from './statement.ts';

type Run = (text: string, values: readonly Parameter[], limitMs: number) => Promise<readonly Row[]>;

/** One attempt at a read. `bytes` is the size that the previous attempt reported, or 0 at first. */
interface Attempt {
  readonly request: ReadRequest;
  readonly bytes: number;
}

/** The result of a read, or its size in bytes if it exceeded the budget. */
type Found = ReadResult | number;

const { firstReadBytes, largeReadBytes, maxBatch, maxBatchBytes } = DURABLE;

export class Reads {
  readonly #first: BatchQueue<Attempt, Found>;
  readonly #medium: BatchQueue<Attempt, Found>;
  readonly #large: BatchQueue<Attempt, Found>;

  /**
   * `runSlow` runs the large reads and `run` all others. `runSlow` uses only one connection at a
   * time, so that large reads leave the other connections free.
   */
  constructor(cluster: string, clock: Clock, run: Run, runSlow: Run) {
    const queue = (size: number, by: Run, budgetOf: (attempts: readonly Attempt[]) => number) =>
      new BatchQueue<Attempt, Found>({
        store: 'postgres',
        clock,
        concurrency: 1,
        maxBatch: size,
        run: (attempts) => readRecords(by, cluster, attempts, budgetOf(attempts)),
        bytesOf: () => 0,
      });
    this.#first = queue(maxBatch, run, (attempts) => {
      const pieces = sum(attempts, ({ request }) => 1 + (request.once?.length ?? 0));
      return Math.min(largeReadBytes, Math.ceil(firstReadBytes / pieces));
    });
    this.#medium = queue(maxBatchBytes / largeReadBytes, run, () => largeReadBytes);
    // Allow twice the size that the last attempt reported, so that the read soon succeeds even if
    // the record keeps growing.
    this.#large = queue(1, runSlow, (attempts) => 2 * sum(attempts, ({ bytes }) => bytes));
  }

  /** Reads one entity, and retries with a larger byte budget until it fits. @throws StoreError */
  async read(request: ReadRequest): Promise<ReadResult> {
    let found = await this.#first.add({ request, bytes: 0 });
    while (typeof found === 'number') {
      const queue = found > largeReadBytes ? this.#large : this.#medium;
      found = await queue.add({ request, bytes: found });
    }
    return found;
  }

  async close(): Promise<void> {
    for (const queue of [this.#first, this.#medium, this.#large]) await queue.close();
  }
}

const RECORD = '0';
const RECEIPT = '1';
const MESSAGE = '2';

/**
 * The number of data columns in a result row. Each row holds a record, a receipt (stored reply) or
 * a message. So that `union all` can combine the three types, their data columns are cast to text
 * and padded with nulls to this width.
 *
 * Four columns precede the data: the request's number, the row's type, its size in bytes, and
 * whether it fits the byte limit.
 */
const WIDTH = 5;

function select(part: string, bytes: string, fits: string, columns: readonly string[]): string {
  const texts = columns.map((column) => `(${column})::text`);
  const padding = Array.from({ length: WIDTH - columns.length }, () => 'null');
  return [`select ${part}`, bytes, fits, ...texts, ...padding].join(', ');
}

function recordsOf(requests: readonly ReadRequest[], to: Parameters, budget: string): string {
  const requested = rowsOf('k', {
    kind: to.strings(requests, ({ kind }) => kind),
    key: to.strings(requests, ({ key }) => key),
    shard: to.numbers(requests, ({ shard }) => shard),
    life: to.numbers(requests, ({ life }) => life),
    was: to.numbers(requests, ({ was }) => was),
  });
  const changedColumns = `tag, case when tag is distinct from k.was then body end body,
    case when tag is distinct from k.was then json_build_array(
      state, since, version, halted, status, born, revision, attempts, due, feeds, fields
    ) end as columns`;
  // `octet_length` gets the size without loading the value.
  const bytes = 'octet_length(r.body)';
  const fits = `${bytes} <= ${budget}`;
  const columns = [
    's.life = k.life',
    's.marked is not null',
    'r.tag',
    `case when ${fits} then encode(r.body, 'base64') end`,
    'r.columns',
  ];
  return `${select(`k.n, ${RECORD}`, bytes, fits, columns)} from ${requested}
  left join lateral (
    select life, marked from chartmesh_shard
    where cluster = $1 and kind = k.kind and shard = k.shard limit 1
  ) s on true
  left join lateral (${entityOf(changedColumns, 'k.kind', 'k.key')}) r on true`;
}

function receiptsOf(
  requests: readonly ReadRequest[],
  to: Parameters,
  budget: string,
): string | null {
  const ids = requests.flatMap(({ kind, key, once = [] }, index) =>
    [...new Set(once)].map((id) => ({ kind, key, id, request: index + 1 })),
  );
  if (ids.length === 0) return null;
  const requested = rowsOf('k', {
    request: to.numbers(ids, ({ request }) => request),
    kind: to.strings(ids, ({ kind }) => kind),
    key: to.strings(ids, ({ key }) => key),
    id: to.strings(ids, ({ id }) => id),
  });
  const fits = `octet_length(answer) <= ${budget}`;
  const columns = ['k.id', 'print', 'until', `case when ${fits} then encode(answer, 'base64') end`];
  return `${select(`k.request, ${RECEIPT}`, 'octet_length(answer)', fits, columns)} from ${requested}
  cross join lateral (
    select print, until, answer from chartmesh_once
    where cluster = $1 and kind = k.kind and key = k.key and id between k.id and k.id
    order by id limit 1
  ) o`;
}

/**
 * Builds the part of the statement that reads inbox messages. It selects one row beyond the row
 * limit or the byte limit, so that the caller can detect that more messages exist.
 */
function messagesOf(
  requests: readonly ReadRequest[],
  to: Parameters,
  budget: string,
): string | null {
  const inboxes = requests.flatMap(({ kind, key, inbox = 0 }, index) =>
    inbox > 0 ? [{ kind, key, inbox, request: index + 1 }] : [],
  );
  if (inboxes.length === 0) return null;
  const requested = rowsOf('k', {
    request: to.numbers(inboxes, ({ request }) => request),
    kind: to.strings(inboxes, ({ kind }) => kind),
    key: to.strings(inboxes, ({ key }) => key),
    wanted: to.numbers(inboxes, ({ inbox }) => inbox),
  });
  const fits = `through <= ${budget}`;
  const columns = [
    'id',
    'at',
    'once',
    `case when ${fits} then encode(body, 'base64') end`,
    `case when ${fits} then event end`,
  ];
  return `${select(`k.request, ${MESSAGE}`, 'bytes', fits, columns)} from ${requested}
  cross join lateral (
    select id, at, once, body, event, bytes,
      row_number() over running place, sum(bytes) over running through
    from chartmesh_inbox
    where key <> '' and cluster = $1 and kind = k.kind and key between k.key and k.key
    window running as (order by key, id rows unbounded preceding)
    order by key, id limit k.wanted + 1
  ) i where place <= 2 or through - bytes <= ${DURABLE.maxInboxBytes}`;
}

/**
 * Reads a batch in one statement, and therefore from one snapshot. `budget` is the byte limit for
 * each record, each receipt and each inbox.
 */
async function readRecords(
  run: Run,
  cluster: string,
  attempts: readonly Attempt[],
  budget: number,
): Promise<readonly Found[]> {
  const requests = attempts.map(({ request }) => request);
  const parameters = new Parameters(cluster);
  const limit = parameters.number(budget);
  const parts = [recordsOf, receiptsOf, messagesOf].flatMap(
    (part) => part(requests, parameters, limit) ?? [],
  );
  const limitMs = timeoutForSizeMs(
    sum(attempts, ({ bytes }) => bytes),
    sum(requests, ({ once }) => once?.length ?? 0),
  );
  const own = requests.map((): Row[] => []);
  for (const row of await run(parts.join('\nunion all\n'), parameters.values, limitMs)) {
    own[Number(row[0]) - 1]?.push(row);
  }
  return requests.map((request, index) => foundIn(own[index] ?? [], request));
}

interface Piece {
  readonly bytes: number;
  readonly fits: boolean;
  readonly columns: Row;
}

function piecesIn(rows: readonly Row[], part: string): Piece[] {
  return rows
    .filter((row) => row[1] === part)
    .map((row) => ({ bytes: Number(row[2] ?? 0), fits: row[3] !== 'f', columns: row.slice(4) }));
}

function foundIn(rows: readonly Row[], { inbox = 0 }: ReadRequest): Found {
  const records = piecesIn(rows, RECORD);
  const receipts = piecesIn(rows, RECEIPT);
  const byId = (a: Piece, b: Piece) => Number(a.columns[0]) - Number(b.columns[0]);
  const { rows: messages, hasMore } = firstMessages(piecesIn(rows, MESSAGE).sort(byId), inbox);
  const wanted = records.concat(receipts, messages);
  if (wanted.some(({ fits }) => !fits)) return sum(wanted, ({ bytes }) => bytes);
  const [isMine, isMarked, tag, body, columns] = records[0]?.columns ?? [];
  return {
    isMine: isMine === 'true',
    isMarked: isMarked === 'true',
    tag: numberIn(tag),
    body: bytesIn(body),
    columns: typeof columns === 'string' ? parseColumns(columns) : null,
    once: receipts.map(({ columns }) => parseReceipt(columns)),
    inbox: messages.map(({ columns }) => parseMessage(columns)),
    hasMore,
  };
}

function parseColumns(json: string): ReadResult['columns'] {
  const [state, since, version, halted, status, born, revision, attempts, due, feeds, fields] =
    JSON.parse(json);
  return {
    state,
    since,
    version,
    halted,
    status: statusIn(status),
    born,
    revision,
    attempts,
    due,
    feeds: feeds ?? undefined,
    ...(fields && { fields }),
  };
}

function parseReceipt([id, print, until, answer]: Row): StoredReceipt {
  return {
    id: id ?? '',
    print: print ?? '',
    until: Number(until),
    answer: bytesIn(answer) ?? new Uint8Array(),
  };
}

function parseMessage([id, at, once = null, body, event = null]: Row): InboxRow {
  return { id: Number(id), at: Number(at), once, body: bytesIn(body), event };
}

function sum<Item>(items: readonly Item[], of: (item: Item) => number): number {
  return items.reduce((total, item) => total + of(item), 0);
}
