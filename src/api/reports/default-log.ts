/**
 * What a node without a `logger` prints: failures of entities that reach no caller, failed actors,
 * exceptions of actors and services, lost and flapping nodes, and the counts of expired data.
 */
import { NotDurableError } from '../../errors/machines.ts';
import { fieldsOf } from '../../fields.ts';
import { isBug, thrownLocationOf } from '../../inspect/bug-location.ts';
import { type DeadLetter, LETTER_EVENTS } from '../../inspect/dead-letter.ts';
import type { ClusterEvent } from '../../inspect/events.ts';
import { ReportLimiter } from '../../inspect/reporter.ts';
import { troubleCodeOf } from '../../inspect/trouble-code.ts';
import type { Clock, Timer } from '../../ports.ts';
import { ErrorRedactor } from '../../redaction/error-redactor.ts';
import type { IsSecret } from '../../redaction/redaction.ts';
import { plural } from '../../support/plurals.ts';
import { singleLine } from '../../support/single-line.ts';
import { describe, withLocation } from './log.ts';

export interface DefaultLogHost {
  readonly clock: Clock;
  /** `limits.reportIntervalMs`. */
  readonly intervalMs: number;
  readonly isSecret: IsSecret;
  /** Whether the node has the option `store`. Others report lost nodes only on `nodeDown$`. */
  readonly hasStore: boolean;
  print(line: string): void;
}

interface Topic {
  readonly code: string;
  /** The kind or the store. Rate limits are per code and scope, so one flood hides no other. */
  readonly scope: string;
  /** What the line is about. Each subject is printed at most once per interval. */
  readonly subject: string;
  /** Appended to the message of an event that has no remedy of its own. */
  readonly remedy?: string;
  /** Set if the events are already limited to the log's rate: how many were suppressed before. */
  readonly suppressed?: number;
}

const LOST_NODE_REMEDY =
  'Check its process and the network. If it has crashed, other nodes take over its entities and repeat their unfinished steps.';

const LOST_MESSAGES = {
  code: 'MESSAGES_LOST',
  scope: 'actors',
  remedy: 'If they must arrive, use `ask` or a job.',
};

export class DefaultLog {
  readonly #host: DefaultLogHost;
  readonly #limiter: ReportLimiter;
  #summaryTimer: Timer = null;
  #isStopped = false;

  constructor(host: DefaultLogHost) {
    this.#host = host;
    this.#limiter = new ReportLimiter(host.clock, host.intervalMs);
  }

  event(event: ClusterEvent, redactor?: ErrorRedactor): void {
    const topic = topicOf(event, this.#host.hasStore);
    if (topic !== null) this.#report(topic, event, () => redactor);
  }

  /**
   * Receives every dead letter directly. The event `letter.dead` is rate-limited, and so could hide
   * a dead letter with a different cause.
   */
  deadLetter(letter: DeadLetter): void {
    if (letter.reason !== 'entity' && letter.reason !== 'lost') return;
    const topic =
      letter.reason === 'lost'
        ? { ...LOST_MESSAGES, subject: letter.target }
        : ofEntity(troubleCodeOf(letter.error), letter.target, letter.message);
    const event = { type: 'letter.dead', suppressed: 0, ...letter } as const;
    const refused = LETTER_EVENTS.get(letter);
    this.#report(topic, event, () => new ErrorRedactor(letter.error, this.#host.isSecret, refused));
  }

  /** Needs no rate limit, because `Flaps` reports each peer only once. */
  flapping(text: string): void {
    this.#host.print(`chartmesh [NODE_FLAPPING] ${text}`);
  }

  /** Prints the pending counts. Later reports set no timer, which would keep the process alive. */
  stop(): void {
    this.#isStopped = true;
    this.#summarize();
  }

  /** Prints one report. `redactorOf` is called only if the report is not suppressed. */
  #report(topic: Topic, event: ClusterEvent, redactorOf: () => ErrorRedactor | undefined): void {
    const { code, scope, subject, remedy } = topic;
    const { clock, intervalMs, print, isSecret } = this.#host;
    const key = `${code} ${scope}`;
    const suppressed = topic.suppressed ?? this.#limiter.admit(key, subject);
    if (suppressed === null) {
      if (this.#isStopped) return;
      this.#summaryTimer ??= clock.setTimeout(() => this.#summarize(), intervalMs);
      return;
    }
    if (suppressed > 0) this.#printSuppressed(key, suppressed);
    const redact = (redactorOf() ?? new ErrorRedactor(fieldsOf(event).error, isSecret)).text;
    const text = `${describe(event, redact)}${remedy ? `. ${remedy}` : ''}`;
    print(`chartmesh [${code}] ${withLocation(text, bugLocationOf(event))}`);
  }

  #summarize(): void {
    this.#host.clock.clearTimeout(this.#summaryTimer);
    this.#summaryTimer = null;
    for (const [key, count] of this.#limiter.takeSuppressed()) this.#printSuppressed(key, count);
  }

  #printSuppressed(key: string, count: number): void {
    const end = key.indexOf(' ');
    const [code, scope] = [key.slice(0, end), singleLine(key.slice(end + 1))];
    const reports = plural(count, 'report');
    this.#host.print(`chartmesh [${code}] ${scope}: ${count} more ${reports} suppressed`);
  }
}

/**
 * Returns the location of the application's bug for the log line, if there is one. A line has
 * room for only one stack frame, whereas a `logger` gets the whole stack with the error.
 */
function bugLocationOf(event: ClusterEvent): string | undefined {
  if (event.type !== 'entity.halted' && event.type !== 'step.failed') return undefined;
  return isBug(event.error) ? thrownLocationOf(event.error) : undefined;
}

/** Null for an event that is not printed. */
function topicOf(event: ClusterEvent, hasStore: boolean): Topic | null {
  switch (event.type) {
    case 'entity.halted':
      return ofEntity('ENTITY_HALTED', event.entity);
    case 'step.failed': {
      // Retries must not hide the attempt with which a step gives up.
      const code = event.retryAt === null ? 'LAST_ATTEMPT_FAILED' : 'ATTEMPT_FAILED';
      return ofEntity(code, event.entity, event.step);
    }
    case 'entity.troubled': {
      const topic = ofEntity(event.code, event.entity);
      // This error is about the machine's code, so print it once for all entities of the kind.
      return NotDurableError.is(event.error) ? { ...topic, subject: event.error.message } : topic;
    }
    case 'actor.failed':
      return { code: 'ACTOR_FAILED', scope: event.behavior, subject: '' };
    case 'actor.threw':
      return {
        code: 'ACTOR_THREW',
        scope: event.behavior,
        subject: '',
        suppressed: event.suppressed,
      };
    case 'service.threw':
      return {
        code: 'SERVICE_THREW',
        scope: event.service,
        subject: '',
        suppressed: event.suppressed,
      };
    case 'store.failed':
      return { code: troubleCodeOf(event.error), scope: event.store, subject: '' };
    case 'store.recovered':
      return { code: 'STORE_RECOVERED', scope: event.store, subject: '' };
    case 'store.rewound':
      return { code: 'STORE_REWOUND', scope: event.store, subject: '' };
    case 'data.expired': {
      const code = event.data === 'deadLetters' ? 'DEAD_LETTERS_EXPIRED' : 'DATA_EXPIRED';
      return { code, scope: event.kind, subject: `${event.data} ${event.count}` };
    }
    case 'limit.paused': {
      const code = event.isLong ? 'LIMIT_PAUSED_LONG' : 'LIMIT_PAUSED';
      return { code, scope: event.limit, subject: '' };
    }
    case 'node.down':
      if (!hasStore || event.reason === 'graceful_shutdown') return null;
      return { code: 'NODE_DOWN', scope: 'nodes', subject: event.nodeId, remedy: LOST_NODE_REMEDY };
    default:
      return null;
  }
}

function ofEntity(code: string, entity: string, detail: string | null = null): Topic {
  const [kind = entity] = entity.split('/', 1);
  return { code, scope: kind, subject: `${entity} ${detail}` };
}
