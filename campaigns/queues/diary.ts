/** What has happened in one seed. The judge reads nothing else. Times are in virtual ms. */
import type { Ending, Plan } from './plan.ts';

/** One process of a node, such as `w1#2` for the second one of `w1`. */
export type Process = string;

export interface Item {
  readonly id: number;
  readonly key: string | null;
  readonly hasOnce: boolean;
  readonly endings: Ending[];
  /** The process or the transaction of the first `add`. Items of one line keep their order. */
  readonly line: string;
  readonly addedAt: number;
  /** When the first `add` was known to be committed. */
  committedAt: number;
  /** True once any `add` of the item was known to be committed. */
  isAcknowledged: boolean;
  hasDuplicates: boolean;
  /** The reasons of all dead letters that the item has been seen as. */
  readonly deaths: Set<string>;
  /** From when `drop` has confirmed the item's removal, until a `resend` was called. */
  dropped: Span | null;
  readonly calls: Call[];
}

export interface Call {
  /** The position among all calls, since many start at one virtual moment. */
  readonly index: number;
  readonly process: Process;
  readonly queueKey: string;
  readonly items: readonly Item[];
  readonly idempotencyKeys: readonly string[];
  readonly attempt: number;
  readonly ending: Ending;
  readonly retryAfterMs: number;
  readonly at: number;
  /** When the call has settled or was aborted, or its process has exited. */
  until: number;
  /** The number of calls that had started by then. */
  untilIndex: number;
  /** Null while the call runs. Otherwise `settled`, `killed`, or the reason of its abort. */
  end: string | null;
}

export interface Span {
  readonly at: number;
  until: number;
}

export interface Fault extends Span {
  /** A `crash` may cost a process its keys without a last write. A `loss` only delays writes. */
  readonly type: 'crash' | 'loss';
  /** Null if it affects all processes. */
  readonly process: Process | null;
}

export interface Control extends Span {
  readonly type: 'pause' | 'resume' | 'configure' | 'drop';
  readonly key: string;
  readonly perKey?: number;
  readonly rateCount?: number;
  isConfirmed: boolean;
}

export class Diary {
  readonly plan: Plan;
  readonly items: Item[] = [];
  readonly calls: Call[] = [];
  readonly faults: Fault[] = [];
  readonly controls: Control[] = [];
  readonly history: string[] = [];
  readonly now: () => number;

  constructor(plan: Plan, now: () => number) {
    this.plan = plan;
    this.now = now;
  }

  note(text: string): void {
    this.history.push(`${this.now().toFixed(1)} ms: ${text}`);
  }

  endCall(call: Call, end: string): void {
    if (call.end !== null) return;
    Object.assign(call, { end, until: this.now(), untilIndex: this.calls.length });
  }

  /** Ends the calls of a process that has exited. */
  exited(process: Process): void {
    for (const call of this.calls) if (call.process === process) this.endCall(call, 'killed');
  }
}

export const hasSucceeded = ({ ending, end }: Call): boolean =>
  ending === 'ok' && end === 'settled';

export function describeCall({ items, process, queueKey, at, until, ending, end }: Call): string {
  const time = `${at.toFixed(1)} to ${until.toFixed(1)} ms`;
  const ids = items.length > 4 ? `${items[0]?.id}..${items.at(-1)?.id}` : items.map(({ id }) => id);
  return `[${ids} of ${queueKey} on ${process}, ${time}, ${ending}, ${end}]`;
}

export function describeItem({
  id,
  key,
  line,
  addedAt,
  committedAt,
  calls,
  ...item
}: Item): string {
  const added = `added by ${line} from ${addedAt.toFixed(1)} to ${committedAt.toFixed(1)} ms`;
  const notes = [...(item.hasDuplicates ? ['duplicated'] : []), ...item.deaths];
  return `item ${id} of ${key} (${[added, ...notes].join(', ')}) ${calls.map(describeCall)}`;
}
