/** Prints the results of commands, either as text for people or as lines of JSON. */
import { ActorRefBase } from '../../actors/association/actor-ref-base.ts';
import { inspectValue } from '../../codec/visible.ts';
import { copyOfNested } from '../../errors/nested-copy.ts';
import { fieldsOf } from '../../fields.ts';
import { escapeDirectionMarks } from '../../support/shell.ts';
import { singleLine } from '../../support/single-line.ts';
import { isTemporal } from '../../support/temporal.ts';

export interface Output {
  write(text: string): unknown;
  readonly isTTY?: boolean | undefined;
  readonly columns?: number | undefined;
  /** Aborted when the reader has closed its end. */
  readonly unread?: AbortSignal | undefined;
}

type Columns<T> = Readonly<Record<string, (item: T) => string | number>>;

const MAX_WIDTH = 100;
const GAP = '  ';
/**
 * No column is cut to less than this width. If the table still does not fit, the terminal wraps its
 * lines.
 */
const MIN_COLUMN = 10;

export class Printer {
  readonly #output: Output;
  readonly isJson: boolean;
  /** The width of each column of the table, given the rows printed so far. */
  readonly #widths: number[] = [];

  constructor(output: Output, isJson: boolean) {
    this.#output = output;
    this.isJson = isJson;
  }

  /**
   * A signal that is aborted when the program that reads the output, such as `head`, has closed the
   * pipe. A command that only prints may then stop early, since nobody reads the rest.
   */
  get unread(): AbortSignal | undefined {
    return this.#output.unread;
  }

  /** Prints a value. `undefined` prints nothing, or `null` with `--json`. */
  value(value: unknown): void {
    if (this.isJson) this.#line(jsonText(value));
    else if (value !== undefined)
      this.#line(inspected(value, Math.min(this.#width ?? MAX_WIDTH, MAX_WIDTH)));
  }

  /** Prints a value on a single line, cut to the width of the terminal. */
  change(value: unknown): void {
    if (this.isJson) return this.#line(jsonText(value));
    const text = oneLine(value);
    this.#line(clipped(text, this.#width ?? text.length));
  }

  /** Prints `lines`, or `facts` with `--json`. */
  say(lines: readonly string[], facts: unknown): void {
    if (this.isJson) this.#line(jsonText(facts));
    else for (const line of lines) this.#line(printable(line));
  }

  /**
   * Prints rows of a table. The first call also prints the headings, and later calls continue the
   * same table. The columns in `whole` are never cut, because users copy their values into other
   * commands.
   */
  list<T>(items: readonly T[], columns: Columns<T>, whole: readonly string[] = []): void {
    if (this.isJson) {
      for (const item of items) this.#line(jsonText(item));
      return;
    }
    const cells = Object.values(columns);
    const rows = items.map((item) => cells.map((cell) => printable(String(cell(item)))));
    if (this.#widths.length === 0) rows.unshift(Object.keys(columns));
    for (const row of rows) {
      for (const [at, { length }] of row.entries()) {
        this.#widths[at] = Math.max(this.#widths[at] ?? 0, length);
      }
    }
    const kept = Object.keys(columns).map((name) => whole.includes(name));
    const widths = fitted(this.#widths, kept, this.#width);
    const lines = rows.map((row) =>
      row.map((cell, at) => clipped(cell, widths[at] ?? 0).padEnd(widths[at] ?? 0)).join(GAP),
    );
    if (lines.length > 0) this.#line(lines.map((line) => line.trimEnd()).join('\n'));
  }

  /** Undefined in a pipe or a file, where nothing is shortened. */
  get #width(): number | undefined {
    const { isTTY, columns = MAX_WIDTH } = this.#output;
    return isTTY ? columns || MAX_WIDTH : undefined;
  }

  #line(text: string): void {
    this.#output.write(`${text}\n`);
  }
}

/**
 * Replaces control characters and bidirectional overrides, which could control the terminal or
 * reverse the rest of the line.
 */
export function printable(text: string): string {
  return text.replace(/[\p{Cc}\u202a-\u202e\u2066-\u2069]/gu, '\ufffd');
}

export function oneLine(value: unknown): string {
  // A pattern such as `\s*\n` would take quadratic time for a long run of spaces.
  const lines = inspected(value, Number.POSITIVE_INFINITY).split('\n');
  return lines
    .map((line) => line.trim())
    .filter((line) => line !== '')
    .join(' ');
}

function inspected(value: unknown, breakLength: number): string {
  const whole = { depth: null, maxArrayLength: null, maxStringLength: null };
  const compact = breakLength === Number.POSITIVE_INFINITY ? true : 3;
  // `inspect` does not escape the message of an error, so control characters are replaced
  // afterwards.
  const text = inspectValue(value, { ...whole, breakLength, compact });
  return escapeDirectionMarks(text).replace(/[^\P{Cc}\n]/gu, '\ufffd');
}

/** Shortens the widest columns first. */
function fitted(
  wanted: readonly number[],
  kept: readonly boolean[],
  width = Number.POSITIVE_INFINITY,
): readonly number[] {
  const widths = [...wanted];
  let excess = widths.reduce((sum, each) => sum + each + GAP.length, -GAP.length) - width;
  for (const [at, present] of [...wanted.entries()].sort(([, a], [, b]) => b - a)) {
    const cut = kept[at] ? 0 : Math.max(0, Math.min(excess, present - MIN_COLUMN));
    widths[at] = present - cut;
    excess -= cut;
  }
  return widths;
}

/** Cuts a string to `width` characters, including the ellipsis. */
function clipped(text: string, width: number): string {
  return text.length > width ? `${text.slice(0, width - 1)}…` : text;
}

export function jsonText(value: unknown): string {
  return singleLine(JSON.stringify(plain(value)) ?? 'null');
}

/**
 * Converts values that JSON cannot represent: bytes become base64, and maps become lists of pairs.
 */
function plain(value: unknown): unknown {
  if (typeof value === 'bigint') return String(value);
  if (typeof value === 'number') return Number.isFinite(value) ? value : String(value);
  if (typeof value !== 'object' || value === null || value instanceof Date) return value;
  if (isTemporal(value)) return String(value);
  if (value instanceof ActorRefBase) return value.id;
  if (value instanceof Uint8Array) return Buffer.from(value).toString('base64');
  if (value instanceof Map || value instanceof Set) return [...value].map(plain);
  if (Array.isArray(value)) return value.map(plain);
  const fields = Object.entries(value).map(([name, each]) => [name, plain(each)]);
  if (!(value instanceof Error)) return Object.fromEntries(fields);
  const { name, message, cause } = value;
  const nested = fieldsOf(plain(copyOfNested(value)));
  return { name, message, cause: plain(cause), ...nested, ...Object.fromEntries(fields) };
}
