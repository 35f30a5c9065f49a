/** Limits on texts and numbers that hold for all stores, so that a program can change its store. */
import { UnstorableTextError } from '../../errors/stores.ts';
import { preview } from '../../errors.ts';
import { DURABLE } from '../../limits.ts';
import type { EntityName, EntityQuery, ReadRequest, Served, WriteRequest } from './entity-store.ts';

const { maxKeyBytes, maxKindBytes, maxStateBytes } = DURABLE;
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
  for (const { kind } of serves) checkText('kind', kind, maxKindBytes);
}

function checkName({ kind, key }: EntityName): void {
  checkText('kind', kind, maxKindBytes);
  checkText('key', key, maxKeyBytes);
}

/** @throws UnstorableTextError */
export function checkRead(request: ReadRequest): void {
  checkName(request);
  for (const id of request.once ?? []) checkText('id of once', id, maxIdBytes);
}

/** @throws UnstorableTextError */
export function checkQuery({ kind, states = [], text = '', after }: EntityQuery): void {
  checkText('kind', kind);
  for (const state of states) checkText('state', state);
  checkText('key', text);
  checkText('key', after?.key ?? '');
}

/** Many parallel states make a long text. Lists get its beginning; the record has the whole. */
function listedState(state: string): string {
  if (state.length * 3 <= maxStateBytes || Buffer.byteLength(state) <= maxStateBytes) return state;
  return state.slice(0, maxStateBytes / 3).toWellFormed();
}

/**
 * The request as it can be stored: with whole numbers of ms, and with one answer for each id.
 *
 * @throws UnstorableTextError
 */
export function storableWrite(request: WriteRequest): WriteRequest {
  checkName(request);
  const { body, columns, due, once } = request;
  checkText('state', columns.state);
  for (const { id, print } of once) {
    checkText('id of once', id, maxIdBytes);
    checkText('print of once', print);
  }
  const state = body === null ? FORGOTTEN : listedState(columns.state);
  const isWhole = Number.isInteger(due ?? 0) && Number.isInteger(columns.since);
  if (isWhole && state === columns.state && !columns.halted && once.length === 0) return request;
  return {
    ...request,
    // Rounded up: an entity must not run before its time.
    due: due === null ? null : Math.ceil(due),
    columns: {
      ...columns,
      state,
      since: Math.floor(columns.since),
      // The message of some error, of which anything may be part.
      halted: columns.halted?.toWellFormed().replaceAll('\0', '\uFFFD') ?? null,
    },
    once: lastOfEach(once),
  };
}

function lastOfEach(answers: WriteRequest['once']): WriteRequest['once'] {
  const last = new Map(answers.map((each) => [each.id, each]));
  return [...last.values()].map((each) => ({ ...each, until: Math.ceil(each.until) }));
}
