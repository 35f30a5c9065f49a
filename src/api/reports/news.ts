/** The recent events of this node, which the command line and its page show. */

import { fieldsOf } from '../../fields.ts';
import type { ClusterEvent } from '../../inspect/events.ts';
import type { NewsItem } from '../../inventory/news.ts';
import type { Clock } from '../../ports.ts';
import { ErrorRedactor } from '../../redaction/error-redactor.ts';
import { describe, levelOf } from './log.ts';

interface RecentEvent {
  readonly at: number;
  readonly event: ClusterEvent;
  readonly redactor: ErrorRedactor;
  readonly times: number;
}

const MAX_EVENTS = 24;

export class News {
  readonly #clock: Clock;
  /** The recent events, newest first. */
  #recent: readonly RecentEvent[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(event: ClusterEvent, redactor = new ErrorRedactor(fieldsOf(event).error)): void {
    // Skip guest events: the command line is a guest, and would mostly see its own connections.
    if (levelOf(event) === 'debug' || event.type.startsWith('guest.')) return;
    const [last] = this.#recent;
    const isSame = last?.event.type === event.type && mergeKeyOf(last.event) === mergeKeyOf(event);
    const suppressed = 'suppressed' in event ? event.suppressed : 0;
    const times = (isSame ? last.times : 0) + 1 + suppressed;
    const earlier = isSame ? this.#recent.slice(1) : this.#recent.slice(0, MAX_EVENTS - 1);
    this.#recent = [{ at: this.#clock.wallNow(), event, redactor, times }, ...earlier];
  }

  latest(): readonly NewsItem[] {
    return this.#recent.map(({ at, event, redactor, times }) => ({
      at,
      type: event.type,
      about: subjectOf(event),
      text: describe(event, redactor.text),
      times,
    }));
  }
}

/** The key by which consecutive events of one type are merged into one item. */
function mergeKeyOf(event: ClusterEvent): string {
  // Merge by kind and step: in an outage, the attempts of many entities would evict all else.
  if (event.type === 'step.failed') return `${event.entity.split('/', 1)[0]} ${event.step}`;
  if (event.type === 'limit.paused') return `${event.limit} ${event.isLong}`;
  const subject = subjectOf(event);
  if (subject === null) return describe(event, (text) => text);
  // Ignore the port, which differs for each connection from the same host.
  return 'address' in event && event.address === subject ? subject.replace(/:\d+$/, '') : subject;
}

/** The node, address, seed, entity or store that the event is about. */
function subjectOf(event: ClusterEvent): string | null {
  if ('nodeId' in event && event.nodeId !== null) return event.nodeId;
  if ('address' in event) return event.address;
  if ('seed' in event && event.seed !== undefined) return event.seed;
  if ('entity' in event) return event.entity;
  if ('store' in event) return event.store;
  return null;
}
