/** The last events of this node, for people who look at the cluster afterwards. */
import type { ClusterEvent } from '../../inspect/events.ts';
import type { NewsItem } from '../../inventory/news.ts';
import { redactedText } from '../../inventory/redacted-text.ts';
import { isSecretName } from '../../inventory/redaction.ts';
import type { Clock } from '../../ports.ts';
import { describe, levelOf } from './log.ts';

interface Kept {
  readonly at: number;
  readonly event: ClusterEvent;
  readonly times: number;
}

const MAX_KEPT = 24;

export class News {
  readonly #clock: Clock;
  /** The newest first. */
  #kept: readonly Kept[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(event: ClusterEvent): void {
    // Each guest asks only to look, and would find itself.
    if (levelOf(event) === 'debug' || event.type.startsWith('guest.')) return;
    const [last] = this.#kept;
    const isSame = last?.event.type === event.type && matterOf(last.event) === matterOf(event);
    const suppressed = 'suppressed' in event ? event.suppressed : 0;
    const times = (isSame ? last.times : 0) + 1 + suppressed;
    const earlier = isSame ? this.#kept.slice(1) : this.#kept.slice(0, MAX_KEPT - 1);
    this.#kept = [{ at: this.#clock.wallNow(), event, times }, ...earlier];
  }

  latest(isSecret: (name: string) => boolean = isSecretName): readonly NewsItem[] {
    return this.#kept.map(({ at, event, times }) => ({
      at,
      type: event.type,
      about: subjectOf(event),
      text: describe(event, (text) => redactedText(text, isSecret)),
      times,
    }));
  }
}

/** Events of a type with an equal result are reported together. */
function matterOf(event: ClusterEvent): string {
  // During an outage the attempts of many entities would push out all other news.
  if (event.type === 'step.failed') return `${event.entity.split('/', 1)[0]} ${event.step}`;
  const subject = subjectOf(event);
  if (subject === null) return describe(event);
  // Each attempt of a stranger comes from another port.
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
