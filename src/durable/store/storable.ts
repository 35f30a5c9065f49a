/** Limits on texts and numbers that hold for all stores, so that a program can change its store. */
import { StoreError, UnstorableTextError } from '../../errors/stores.ts';
import { preview } from '../../errors.ts';
import { DURABLE } from '../../limits.ts';
import type {
  DueEntity,
  EntityName,
  EntityQuery,
  InboxPlace,
  InboxRow,
  ReadRequest,
  RefusedRow,
  RelayBatch,
  SentRow,
  Served,
  ShardName,
  StoredAnswer,
  WaitingQuery,
  WriteRequest,
} from './entity-store.ts';
import type { PostedRow } from './letters.ts';
import type { Search, SinceSearch } from './search.ts';

const { maxBodyBytes, maxKeyBytes, maxKindBytes, maxStateBytes } = DURABLE;
const MAX_WHOLE = Number.MAX_SAFE_INTEGER;
const MAX_INT32 = 2_147_483_647;
/** Askers put a sign before the id that the user gives. */
const maxIdBytes = maxKeyBytes + 1;

/** The state of an entity without a body. The tables of PostgreSQL have an index for it. */
const FORGOTTEN = 'forgotten';

/** Why the value cannot be the key of an entity, or an id of `once`; null if it can. */
export function keyFault(value: unknown): string | null {
  const isText = typeof value === 'string' && value !== '' && value.isWellFormed();
  if (isText && !value.includes('\0') && Buffer.byteLength(value) <= maxKeyBytes) return null;
  const rule = `must be a text of 1 to ${maxKeyBytes} bytes, without NUL and half characters`;
  const advice = typeof value === 'number' ? `: write String(${value})` : '';
  return `${rule}, got ${preview(value)}${advice}`;
}

/** PostgreSQL takes neither NUL nor half of a surrogate pair. @throws UnstorableTextError */
function checkText(field: string, text: string, maxBytes = Number.POSITIVE_INFINITY): void {
  if (text.includes('\0')) throw new UnstorableTextError(field, text, 'holds a NUL');
  if (!text.isWellFormed()) {
    throw new UnstorableTextError(field, text, 'holds half of a surrogate pair');
  }
  // A UTF-16 unit takes at most 3 bytes, so most texts need not be counted.
  if (text.length * 3 <= maxBytes) return;
  const bytes = Buffer.byteLength(text);
  if (bytes > maxBytes) {
    throw new UnstorableTextError(field, text, `has ${bytes} bytes, and at most ${maxBytes} fit`);
  }
}

/** @throws UnstorableTextError */
export function checkCluster(cluster: string): void {
  checkText('cluster name', cluster, maxKindBytes);
}

/** @throws UnstorableTextError */
export function checkLife(name: string, serves: readonly Served[]): void {
  checkText('node name', name);
  for (const { kind } of serves) checkKind(kind);
}

/** @throws UnstorableTextError */
export function checkKind(kind: string): void {
  checkText('kind', kind, maxKindBytes);
}

/** @throws UnstorableTextError */
export function checkName({ kind, key }: Pick<EntityName, 'kind' | 'key'>): void {
  checkKind(kind);
  checkText('key', key, maxKeyBytes);
}

/** @throws UnstorableTextError */
export function checkRead(request: ReadRequest): void {
  checkName(request);
  for (const id of request.once ?? []) checkText('id of once', id, maxIdBytes);
}

/** @throws UnstorableTextError */
export function checkQuery(query: EntityQuery): void {
  const { kind, states = [], except = [], text = '', after } = query;
  checkText('kind', kind);
  for (const state of [...states, ...except]) checkText('state', state);
  checkText('key', text);
  checkText('key', after?.key ?? '');
}

/** @throws UnstorableTextError */
export function checkSearch(search: Search | SinceSearch): void {
  const { kind, fields, skippedStates } = search;
  checkKind(kind);
  for (const state of skippedStates) checkText('state', state);
  if (search.order === 'since') {
    checkText('key', search.text);
    checkText('key', search.after?.key ?? '');
  } else checkText('key', search.after, maxKeyBytes);
  for (const { value } of fields) checkText('value of an index', value);
}

/** @throws UnstorableTextError */
export function checkDue(shards: readonly ShardName[], after: DueEntity | undefined): void {
  for (const { kind } of shards) checkKind(kind);
  if (after !== undefined) checkPlaces(after.kind, [after]);
}

/** @throws UnstorableTextError */
export function checkWaiting({ kind, after }: WaitingQuery): void {
  checkPlaces(kind, after === null ? [] : [after]);
}

/** @throws UnstorableTextError */
export function checkPlaces(kind: string, places: readonly InboxPlace[]): void {
  checkKind(kind);
  for (const { key } of places) checkText('key', key, maxKeyBytes);
}

/** `store` names the store in errors. @throws UnstorableTextError, StoreError */
export function checkBatch(kind: string, source: string, batch: RelayBatch, store: string): void {
  checkKind(kind);
  checkFilled('id of a store', source, maxKindBytes);
  checkWhole('number of a batch', batch.number, store);
  for (const row of batch.rows) {
    checkMessage(row, store);
    if (row.event !== null) checkText('event', row.event);
    else if (row.body === null) throw refusal('a message has neither body nor event', store);
  }
}

/** `store` names the store in errors. @throws UnstorableTextError, StoreError */
export function checkPosted(row: PostedRow, store: string): void {
  checkKind(row.kind);
  checkMessage(row, store);
  checkText('id of a call', row.callId, maxIdBytes);
}

/**
 * The request as it can be stored: with whole numbers of ms, with one answer for each id, and with
 * texts for people that every store holds. `store` names the store in errors.
 *
 * @throws UnstorableTextError, StoreError
 */
export function storableWrite(request: WriteRequest, store: string): WriteRequest {
  checkWrite(request, store);
  const { body, columns, due, once, refused = [] } = request;
  const state = body === null ? FORGOTTEN : listedState(columns.state);
  const isWhole = Number.isSafeInteger(due ?? 0) && Number.isSafeInteger(columns.since);
  const isPlain = !columns.halted && once.length === 0 && refused.length === 0;
  if (isWhole && isPlain && state === columns.state) return request;
  return {
    ...request,
    // Rounded up: an entity must not run before its time.
    due: due === null ? null : timeOf('due time', Math.ceil(due), store),
    columns: {
      ...columns,
      state,
      since: timeOf('start of the state', Math.floor(columns.since), store),
      halted: columns.halted === null ? null : cleanText(columns.halted),
    },
    once: storableAnswers(once, store),
    refused: storableRefusals(refused, store),
  };
}

/** The bytes of the record and of the other parts, nearly as they travel to the store. */
export function bytesOfWrite({
  body,
  once,
  sent = [],
  refused = [],
  history = [],
}: WriteRequest): number {
  let bytes = body?.length ?? 0;
  for (const { id, answer } of once) bytes += id.length + answer.length;
  for (const row of sent) bytes += row.key.length + row.body.length;
  for (const row of history) bytes += row.body.length;
  for (const { error } of refused) bytes += error.length;
  return bytes;
}

/** The rows that the write changes beside its record. */
export function rowsOfWrite({ once, sent, ran, refused, history, index }: WriteRequest): number {
  const fields = index ? index.added.length + index.removed.length : 0;
  const taken = (ran?.length ?? 0) + (refused?.length ?? 0);
  return once.length + (sent?.length ?? 0) + taken + fields + (history?.length ?? 0);
}

/** What a row counts towards `DURABLE.maxInboxBytes`. */
export function bytesOfMessage({ body, event }: Pick<InboxRow, 'body' | 'event'>): number {
  return (body?.length ?? 0) + (event === null ? 0 : Buffer.byteLength(event));
}

/** Until a statement of this size without a reply counts as unknown. */
export function timeLimitMs(bytes: number, rows: number): number {
  const { largeWriteBytes, largeWriteRows, largeWriteMs, statementTimeoutMs } = DURABLE;
  const steps = Math.floor(bytes / largeWriteBytes) + Math.floor(rows / largeWriteRows);
  return statementTimeoutMs + steps * largeWriteMs;
}

/** The time limit of one statement with all these writes. */
export function timeLimitOfWritesMs(requests: readonly WriteRequest[]): number {
  let bytes = 0;
  let rows = 0;
  for (const request of requests) {
    bytes += bytesOfWrite(request);
    rows += rowsOfWrite(request);
  }
  return timeLimitMs(bytes, rows);
}

function checkWrite(request: WriteRequest, store: string): void {
  const { body, columns, once, sent = [], ran = [], erases = 0 } = request;
  checkName(request);
  checkText('state', columns.state);
  checkWhole('shard', request.shard, store, 0, MAX_INT32);
  checkWhole('tag', request.tag, store);
  checkWhole('version', columns.version, store);
  checkWhole('born', columns.born ?? 0, store);
  checkWhole('revision', columns.revision ?? 0, store);
  checkWhole('number of attempts', columns.attempts, store, -MAX_INT32, MAX_INT32);
  checkWhole('erased born', erases, store);
  checkBytes('the record', body?.length ?? 0, store);
  for (const { id, print, answer } of once) {
    checkText('id of once', id, maxIdBytes);
    checkText('print of once', print);
    checkBytes('an answer', answer.length, store);
  }
  for (const row of sent) {
    checkKind(row.kind);
    checkMessage(row, store);
  }
  for (const row of request.history ?? []) {
    checkWhole('number of a step', row.seq, store);
    checkWhole('time of a step', row.at, store);
    checkBytes('a step', row.body.length, store);
  }
  checkText('list of feeds', columns.feeds ?? '');
  for (const id of ran) checkWhole('id of a message', id, store);
  checkBytes('the write', bytesOfWrite(request), store, DURABLE.maxWriteBytes);
}

function checkMessage(row: SentRow | RelayBatch['rows'][number], store: string): void {
  checkFilled('key', row.key, maxKeyBytes);
  checkWhole('shard', row.shard, store, -1, MAX_INT32);
  if (row.once !== null) checkText('id of once', row.once, maxIdBytes);
  checkBytes('a message', row.body?.length ?? 0, store);
}

function checkFilled(field: string, text: string, maxBytes: number): void {
  if (text === '') throw new UnstorableTextError(field, text, 'is empty');
  checkText(field, text, maxBytes);
}

function checkWhole(field: string, value: number, store: string, min = 0, max = MAX_WHOLE): void {
  if (Number.isInteger(value) && value >= min && value <= max) return;
  throw refusal(`the ${field} must be a whole number from ${min} to ${max}, got ${value}`, store);
}

function checkBytes(what: string, bytes: number, store: string, max: number = maxBodyBytes): void {
  if (bytes > max) throw refusal(`${what} has ${bytes} bytes, and at most ${max} fit`, store);
}

function refusal(problem: string, store: string): StoreError {
  return new StoreError(store, 'refused', 'undone', { cause: new RangeError(problem) });
}

/** A time beyond the year 287,000, such as `Infinity`, is stored as that year. */
function timeOf(field: string, wholeMs: number, store: string): number {
  if (Number.isNaN(wholeMs)) throw refusal(`the ${field} is NaN`, store);
  return Math.max(-MAX_WHOLE, Math.min(MAX_WHOLE, wholeMs));
}

/** For the message of some error, of which anything may be part. */
function cleanText(text: string): string {
  return text.toWellFormed().replaceAll('\0', '\uFFFD');
}

/** Many parallel states make a long text. Lists get its beginning; the record has the whole. */
function listedState(state: string): string {
  if (state.length * 3 <= maxStateBytes || Buffer.byteLength(state) <= maxStateBytes) return state;
  return state.slice(0, maxStateBytes / 3).toWellFormed();
}

function storableAnswers(answers: readonly StoredAnswer[], store: string): StoredAnswer[] {
  const last = new Map(answers.map((each) => [each.id, each]));
  return [...last.values()].map((each) => ({
    ...each,
    until: timeOf('end of an answer', Math.ceil(each.until), store),
  }));
}

function storableRefusals(rows: readonly RefusedRow[], store: string): RefusedRow[] {
  const last = new Map(rows.map((each) => [each.id, each]));
  return [...last.values()].map(({ id, at, reason, error }) => {
    checkWhole('id of a message', id, store);
    return {
      id,
      // The index of dead letters in PostgreSQL has no times before 1970.
      at: Math.max(0, timeOf('time of a refusal', Math.floor(at), store)),
      reason: cleanText(reason),
      error: cleanText(error.slice(0, DURABLE.maxErrorLength)),
    };
  });
}
